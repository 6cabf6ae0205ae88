{{/* The prefix of all names; with its suffix, the name of a CronJob has at most 52 characters. That of a Service has no dot. */}}
{{- define "genomdb.name" -}}
{{ contains "genomdb" .Release.Name | ternary .Release.Name (print .Release.Name "-genomdb") | replace "." "-" | trunc 45 | trimSuffix "-" }}
{{- end }}

{{- define "genomdb.labels" -}}
app.kubernetes.io/name: genomdb
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the nodes, and not the pods of jobs. */}}
{{- define "genomdb.nodeLabels" -}}
{{ include "genomdb.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The address of a node, after the name of its pod. */}}
{{- define "genomdb.addressSuffix" -}}
.{{ include "genomdb.name" . }}-nodes.{{ .Release.Namespace }}.svc:7400
{{- end }}

{{/* The addresses of all nodes, separated by commas. */}}
{{- define "genomdb.members" -}}
{{- range until (int .Values.nodes) -}}
{{ if . }},{{ end }}{{ include "genomdb.name" $ }}-{{ . }}{{ include "genomdb.addressSuffix" $ }}
{{- end }}
{{- end }}

{{- define "genomdb.clientSecret" -}}
{{ .Values.tls.clientSecret | default (print (include "genomdb.name" .) "-client-tls") }}
{{- end }}

{{- define "genomdb.clusterSecret" -}}
{{ .Values.tls.clusterSecret | default (print (include "genomdb.name" .) "-cluster-tls") }}
{{- end }}

{{- define "genomdb.tokenSecret" -}}
{{ .Values.adminTokenSecret | default (print (include "genomdb.name" .) "-admin") }}
{{- end }}
