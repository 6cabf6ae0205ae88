{{- $replicas := int .Values.replicationFactor }}
{{- if or (not (has $replicas (list 1 3 5 7 9))) (gt $replicas (int .Values.nodes)) }}
{{- fail "replicationFactor must be 1, 3, 5, 7 or 9, and at most `nodes`" }}
{{- end }}
{{- range list "data" "listen" "http" "advertise" "node_id" "join" "members" "replicas" "tls" "cluster_tls" }}
{{- if hasKey $.Values.config . }}
{{- fail (printf "config.%s is set by the chart" .) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "genomdb.name" . }}
  labels: {{- include "genomdb.labels" . | nindent 4 }}
data:
  genomdb.yaml: |
    members: {{ include "genomdb.members" . | splitList "," | toJson }}
    replicas: {{ $replicas }}
    {{- range $field, $value := .Values.config }}
    {{ $field }}: {{ toJson $value }}
    {{- end }}
