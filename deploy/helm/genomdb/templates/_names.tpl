{{/* The prefix of all names; with its suffix, the name of a CronJob has at most 52 characters. That of a Service has no dot,
and most versions of Kubernetes refuse one that begins with a digit. An installed release keeps its name. */}}
{{- define "genomdb.name" -}}
{{- $name := contains "genomdb" .Release.Name | ternary .Release.Name (print .Release.Name "-genomdb") | replace "." "-" | trunc 45 | trimSuffix "-" }}
{{- if and (regexMatch "^[0-9]" $name) (not (lookup "v1" "Service" .Release.Namespace $name)) }}
{{- $name = print "genomdb-" .Release.Name | replace "." "-" | trunc 45 | trimSuffix "-" }}
{{- end }}
{{- $name }}
{{- end }}

{{- define "genomdb.releaseLabels" -}}
app.kubernetes.io/name: genomdb
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the nodes, and not the pods of jobs. */}}
{{- define "genomdb.nodeLabels" -}}
{{ include "genomdb.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The user's labels, without those by which the chart selects pods. */}}
{{- define "genomdb.otherLabels" -}}
{{- range $key, $value := omit . "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" }}
{{ quote $key }}: {{ quote $value }}
{{- end }}
{{- end }}

{{- define "genomdb.labels" -}}
{{ include "genomdb.releaseLabels" . }}
{{- include "genomdb.otherLabels" (.Values.commonLabels | default dict) }}
{{- end }}

{{- define "genomdb.podLabels" -}}
{{ include "genomdb.releaseLabels" . }}
{{- include "genomdb.otherLabels" (merge dict (.Values.podLabels | default dict) (.Values.commonLabels | default dict)) }}
{{- end }}

{{- define "genomdb.isIPv6" -}}
{{ if eq (toString .Values.ipFamily) "IPv6" }}true{{ end }}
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
