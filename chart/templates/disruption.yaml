{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "eco.fullname" . }}
  labels: {{- include "eco.labels" . | nindent 4 }}
spec:
  {{- if or .Values.podDisruptionBudget.oneAtATime (lt (int .Values.replicaCount) 3) }}
  maxUnavailable: 1
  {{- else }}
  # Rounded up, this is the quorum of whatever size the StatefulSet has, also after `kubectl scale`.
  minAvailable: 51%
  {{- end }}
  selector:
    matchLabels: {{- include "eco.selector" . | nindent 6 }}
{{- end }}
