{{- /* A secret is generated only if it does not exist, so upgrades keep it. `helm template` cannot see that, and
generates another. Those that the nodes depend on are immutable, so that such a change is refused. */}}
{{- $name := include "genomdb.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $certificates := dict }}
{{- if not .Values.tls.clusterSecret }}
{{- $_ := set $certificates (include "genomdb.clusterSecret" .) (list "genomdb-cluster") }}
{{- end }}
{{- if not .Values.tls.clientSecret }}
{{- $service := print $name "." $namespace }}
{{- $hosts := list $name $service (print $service ".svc") (print $service ".svc.cluster.local") "localhost" }}
{{- $_ := set $certificates (include "genomdb.clientSecret" .) (concat $hosts .Values.tls.extraNames) }}
{{- end }}
{{- range $secret, $hosts := $certificates }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $secret }}
  labels: {{- include "genomdb.labels" $ | nindent 4 }}
{{- if eq $secret (include "genomdb.clusterSecret" $) }}
immutable: true
{{- end }}
data:
  {{- with lookup "v1" "Secret" $namespace $secret }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- $authority := genCA $secret 3650 }}
  {{- $certificate := genSignedCert (first $hosts) nil $hosts 3650 $authority }}
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
  {{- end }}
{{- end }}
{{- if not .Values.adminTokenSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "genomdb.tokenSecret" . }}
  labels: {{- include "genomdb.labels" . | nindent 4 }}
  annotations:
    # The volumes, on which the token is registered, also outlive the release.
    helm.sh/resource-policy: keep
immutable: true
data:
  {{- with lookup "v1" "Secret" $namespace (include "genomdb.tokenSecret" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- /* The format of engine/src/identity/token.rs. */}}
  {{- $random := print "gdb_" (randBytes 32 | sha256sum) }}
  token: {{ print $random (print "check" $random | sha256sum | trunc 8) | b64enc }}
  {{- end }}
{{- end }}
