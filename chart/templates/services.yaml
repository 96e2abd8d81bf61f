# The members' own: each pod has a name here from its first moment, as members have to meet before any is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "eco.fullname" . }}-members
  labels: {{- include "eco.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "eco.selector" . | nindent 4 }}
  ports:
    - {name: status, port: 2378}
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
---
# For clients: the members that serve.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "eco.fullname" . }}
  labels: {{- include "eco.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "eco.selector" . | nindent 4 }}
  ports:
    - {name: client, port: {{ .Values.service.port }}, targetPort: client}
