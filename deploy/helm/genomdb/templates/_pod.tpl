{{/* The fields of every pod. `volumes` comes last, so that the caller can append to it.
With `mayBeFirst`, the pod starts although the secrets do not exist yet. */}}
{{- define "genomdb.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- /* `helm upgrade --reuse-values` does not add the defaults of new values. */}}
  {{- $user := .Values.userId | default 7400 }}
  {{- if ne (toString $user) "auto" }}
  runAsUser: {{ int64 $user }}
  runAsGroup: {{ int64 $user }}
  fsGroup: {{ int64 $user }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $field, $value := pick .Values "imagePullSecrets" "serviceAccountName" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  - name: cluster-tls
    secret:
      secretName: {{ include "genomdb.clusterSecret" . }}
      defaultMode: 0440
      {{- if .mayBeFirst }}
      optional: true
      {{- end }}
      items:
        - {key: ca.crt, path: ca.pem}
        - {key: tls.crt, path: cert.pem}
        - {key: tls.key, path: key.pem}
  {{- with .Values.encryptionKeySecret }}
  - name: encryption
    secret: {secretName: {{ quote . }}, defaultMode: 0440{{ if $.mayBeFirst }}, optional: true{{ end }}}
  {{- end }}
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The fields of every container. `volumeMounts` comes last, so that the caller can append to it. */}}
{{- define "genomdb.container" -}}
image: {{ quote .Values.image }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with .Values.extraEnvFrom }}
envFrom: {{ toJson . }}
{{- end }}
volumeMounts:
  - {name: tmp, mountPath: /tmp}
  - {name: cluster-tls, mountPath: /etc/genomdb/cluster-tls, readOnly: true}
  {{- if .Values.encryptionKeySecret }}
  - {name: encryption, mountPath: /etc/genomdb/encryption, readOnly: true}
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The environment variables of every container. */}}
{{- define "genomdb.env" -}}
- {name: XDG_STATE_HOME, value: /tmp/state}
- {name: GENOMDB_CLUSTER_TLS, value: /etc/genomdb/cluster-tls}
{{- if .Values.encryptionKeySecret }}
- {name: GENOMDB_ENCRYPTION_KEY_FILE, value: /etc/genomdb/encryption/key}
{{- end }}
{{- range .Values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* As genomdb.container, for a client of the cluster. */}}
{{- define "genomdb.jobContainer" -}}
resources: {{ toJson .Values.jobResources }}
env:
  - {name: GENOMDB_CONNECT, value: {{ include "genomdb.members" . | quote }}}
  {{- include "genomdb.env" . | nindent 2 }}
{{ include "genomdb.container" . }}
{{- end }}
