{{- define "genomdb.hook" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "genomdb.name" .root }}-{{ .name }}
  labels: {{- include "genomdb.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {{- include "genomdb.labels" .root | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "genomdb.pod" .root | nindent 6 }}
{{- end }}
{{- $timeout := print "--timeout=" (int .Values.resizeTimeoutSeconds) }}
{{- $resize := list "cluster" "resize" (include "genomdb.members" .) $timeout }}
---
# Waits for the new cluster, and registers its first token.
{{ include "genomdb.hook" (dict "root" . "name" "setup" "events" "post-install") }}
        - name: admin
          secret: {secretName: {{ include "genomdb.tokenSecret" . }}, defaultMode: 0440}
      initContainers:
        - name: wait
          args: [cluster, status, --wait={{ int .Values.resizeTimeoutSeconds }}]
          {{- include "genomdb.jobContainer" . | nindent 10 }}
      containers:
        - name: token
          args: [token, import, admin, --role=admin, --file=/etc/genomdb/admin/token]
          {{- include "genomdb.jobContainer" . | nindent 10 }}
            - {name: admin, mountPath: /etc/genomdb/admin, readOnly: true}
---
# Drains the nodes that the new revision lacks, while they still run. If this fails, no pod is stopped.
{{ include "genomdb.hook" (dict "root" . "name" "drain" "events" "pre-upgrade,pre-rollback") }}
      containers:
        - name: drain
          args: {{ append $resize "--drain-only" | toJson }}
          {{- include "genomdb.jobContainer" . | nindent 10 }}
---
# Waits for new nodes, removes the drained ones, and applies the replication factor.
{{ include "genomdb.hook" (dict "root" . "name" "resize" "events" "post-upgrade,post-rollback") }}
      initContainers:
        - name: resize
          args: {{ toJson $resize }}
          {{- include "genomdb.jobContainer" . | nindent 10 }}
      containers:
        - name: replicas
          args: [cluster, settings, --replicas={{ .Values.replicationFactor }}]
          {{- include "genomdb.jobContainer" . | nindent 10 }}
