apiVersion: v1
kind: Pod
metadata:
  name: {{ include "eco.fullname" . }}-test-0
  labels:
    {{ include "eco.fullname" . }}-client: "true"
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  # It makes itself a certificate, as a member could: root's, the one user that is sure to be there when etcd's users are on.
  serviceAccountName: {{ include "eco.account" . }}
  enableServiceLinks: false
  securityContext: {{- toYaml (omit .Values.podSecurityContext "sysctls") | nindent 4 }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: write-and-read
      image: {{ include "eco.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      env:
        - {name: ETCDCTL_ENDPOINTS, value: "{{ include "eco.clients" . }}://{{ include "eco.fullname" . }}:{{ .Values.service.port }}"}
        {{- include "eco.env" . | nindent 8 }}
      {{- with .Values.extraEnvFrom }}
      envFrom: {{- toYaml . | nindent 8 }}
      {{- end }}
      command: [sh, -ec]
      args:
        - |
          {{- if include "eco.own" . }}
          eco tls issue --user root --days 0.1 --out /tmp
          export ETCDCTL_CACERT=/tmp/ca.crt ETCDCTL_CERT=/tmp/root.crt ETCDCTL_KEY=/tmp/root.key
          {{- else if .Values.certificates.client }}
          export ETCDCTL_CACERT=/etc/eco-client/ca.crt ETCDCTL_CERT=/etc/eco-client/tls.crt ETCDCTL_KEY=/etc/eco-client/tls.key
          {{- end }}
          {{- $acl := dig "etcd" "init-acl" dict .Values.config | default dict }}
          {{- $written := ternary "rootPassword" "root-password" (hasKey $acl "rootPassword") }}
          {{- if get $acl "root-password-env" }}
          export ETCDCTL_USER="root:$(printenv {{ get $acl "root-password-env" | squote }})"
          {{- else if get $acl "root-password-file" }}
          export ETCDCTL_USER="root:$(cd /etc/eco && cat {{ get $acl "root-password-file" | squote }})"
          {{- else if and (get $acl $written) (not (include "eco.own" .)) }}
          # Read there, so that it stands in no pod's description.
          export ETCDCTL_USER="root:$(python -c 'import sys, yaml
          print(yaml.safe_load(sys.stdin)["eco"]["etcd"]["init-acl"]["{{ $written }}"])' </etc/eco/eco.yaml)"
          {{- end }}
          key="eco/helm-test/$HOSTNAME"
          etcdctl put "$key" written
          test "$(etcdctl get "$key" --print-value-only)" = written
          etcdctl del "$key"
      volumeMounts: {{- include "eco.mounts" . | nindent 8 }}
  volumes: {{- include "eco.volumes" . | nindent 4 }}
