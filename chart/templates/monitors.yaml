{{- if and .Values.podMonitor.enabled .Values.serviceMonitor.enabled }}
{{- fail "podMonitor and serviceMonitor: enable one of them, or every member is counted twice" }}
{{- end }}
{{- range $name, $endpoints := dict "podMonitor" "podMetricsEndpoints" "serviceMonitor" "endpoints" }}
{{- $monitor := get $.Values $name }}
{{- if $monitor.enabled }}
{{- $secret := $monitor.tlsSecret }}
{{- $speaksTls := or (eq (include "eco.scheme" $) "HTTPS") (eq (include "eco.clients" $) "https") }}
{{- if and $speaksTls (not $secret) }}
{{- fail (print $name ".tlsSecret: the members show their metrics to those alone who have a certificate; values.yaml says how to make one") }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: {{ title $name }}
metadata:
  name: {{ include "eco.fullname" $ }}
  labels: {{- merge (dict) $monitor.labels (include "eco.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  # Of the Services, the members' own alone has these ports. It names those who are not ready, too.
  selector:
    matchLabels: {{- include "eco.selector" $ | nindent 6 }}
  {{ $endpoints }}:
    {{- range $port, $scheme := dict "status" (include "eco.scheme" $ | lower) "metrics" (include "eco.clients" $) }}
    - port: {{ $port }}
      interval: {{ $monitor.interval }}
      scheme: {{ $scheme }}
      {{- if eq $scheme "https" }}
      tlsConfig:
        # Pods are asked at their addresses, for which no certificate is made; this name stands in each.
        serverName: {{ include "eco.fullname" $ }}.{{ $.Release.Namespace }}.svc
        ca: {secret: {name: {{ $secret }}, key: ca.crt}}
        cert: {secret: {name: {{ $secret }}, key: tls.crt}}
        keySecret: {name: {{ $secret }}, key: tls.key}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
