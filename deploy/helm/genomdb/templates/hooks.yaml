{{- define "genomdb.job" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "genomdb.name" .root }}-{{ .name }}
  labels: {{- include "genomdb.labels" .root | nindent 4 }}
  {{- with .events }}
  annotations:
    helm.sh/hook: {{ . }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  {{- end }}
spec:
  backoffLimit: 3
  {{- if not .events }}
  ttlSecondsAfterFinished: 600
  {{- end }}
  template:
    metadata:
      labels: {{- include "genomdb.podLabels" .root | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "genomdb.pod" (dict "Values" .root.Values "Release" .root.Release "mayBeFirst" .mayBeFirst) | nindent 6 }}
{{- end }}
{{- define "genomdb.step" -}}
- name: {{ .name }}
  args: {{ toJson .args }}
  {{- include "genomdb.jobContainer" .root | nindent 2 }}
{{- end }}
{{- $name := include "genomdb.name" . }}
{{- $hooks := ne (toString .Values.hooks) "false" }}
{{- $seconds := int .Values.resizeTimeoutSeconds }}
{{- $resize := list "cluster" "resize" (include "genomdb.members" .) (print "--timeout=" $seconds) }}
{{- $replicas := list "cluster" "settings" (print "--replicas=" .Values.replicationFactor) }}
---
{{- if $hooks }}
# Waits for the new cluster, and registers its first token.
{{ include "genomdb.job" (dict "root" . "name" "setup" "events" "post-install") }}
{{- else }}
# Waits for the nodes, applies the replication factor, and registers the first token. A job cannot be changed, so other
# values give it another name.
{{ include "genomdb.job" (dict "root" . "name" (print "setup-" (list .Values .Chart.Version | toJson | sha256sum | trunc 8))) }}
{{- end }}
        - name: admin
          secret: {secretName: {{ include "genomdb.tokenSecret" . }}, defaultMode: 0440}
      initContainers:
        {{- include "genomdb.step" (dict "root" . "name" "wait" "args" (list "cluster" "status" (print "--wait=" $seconds))) | nindent 8 }}
        {{- if not $hooks }}
        {{- include "genomdb.step" (dict "root" . "name" "resize" "args" $resize) | nindent 8 }}
        {{- include "genomdb.step" (dict "root" . "name" "replicas" "args" $replicas) | nindent 8 }}
        {{- end }}
      containers:
        - name: token
          args: [token, import, admin, --role=admin, --file=/etc/genomdb/admin/token]
          {{- include "genomdb.jobContainer" . | nindent 10 }}
            - {name: admin, mountPath: /etc/genomdb/admin, readOnly: true}
{{- if $hooks }}
---
# Drains the nodes that the new revision lacks, while they still run. If this fails, no pod is stopped.
# Argo CD runs this job also before the first sync, so it does nothing unless the installed members include such a node.
{{ include "genomdb.job" (dict "root" . "name" "drain" "events" "pre-upgrade,pre-rollback" "mayBeFirst" true) }}
        - name: installed
          configMap: {name: {{ $name }}, optional: true}
      containers:
        - name: drain
          command:
            - sh
            - -c
            - if grep -qsF '"{{ $name }}-{{ .Values.nodes }}{{ include "genomdb.addressSuffix" . }}"' /etc/genomdb/installed/genomdb.yaml; then exec genomdb "$@"; fi
            - drain
          args: {{ append $resize "--drain-only" | toJson }}
          {{- include "genomdb.jobContainer" . | nindent 10 }}
            - {name: installed, mountPath: /etc/genomdb/installed, readOnly: true}
---
# Waits for new nodes, removes the drained ones, and applies the replication factor.
{{ include "genomdb.job" (dict "root" . "name" "resize" "events" "post-upgrade,post-rollback") }}
      initContainers:
        {{- include "genomdb.step" (dict "root" . "name" "resize" "args" $resize) | nindent 8 }}
      containers:
        {{- include "genomdb.step" (dict "root" . "name" "replicas" "args" $replicas) | nindent 8 }}
{{- end }}
