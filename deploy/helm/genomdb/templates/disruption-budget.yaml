{{- if gt (int .Values.nodes) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "genomdb.name" . }}
  labels: {{- include "genomdb.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "genomdb.nodeLabels" . | nindent 6 }}
{{- end }}
