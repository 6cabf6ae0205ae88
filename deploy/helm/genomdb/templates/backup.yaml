{{- $backup := .Values.backup }}
{{- if $backup.schedule }}
{{- if eq (empty $backup.url) (empty $backup.claim) }}
{{- fail "backup.schedule needs either backup.url or backup.claim" }}
{{- end }}
{{- $target := $backup.url | default (print "/backup/" (include "genomdb.name" .)) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "genomdb.name" . }}-backup
  labels: {{- include "genomdb.labels" . | nindent 4 }}
spec:
  schedule: {{ quote $backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {{- include "genomdb.podLabels" . | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "genomdb.pod" . | nindent 10 }}
            {{- with $backup.claim }}
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote . }}}
            {{- end }}
          # Old backups are pruned only after the new one is complete.
          initContainers:
            - name: backup
              args: [backup, {{ quote $target }}]
              {{- include "genomdb.jobContainer" . | nindent 14 }}
                {{- if $backup.claim }}
                - {name: backup, mountPath: /backup}
                {{- end }}
          containers:
            - name: prune
              args: [backup, prune, {{ quote $target }}, --keep={{ int $backup.keep }}]
              {{- include "genomdb.jobContainer" . | nindent 14 }}
                {{- if $backup.claim }}
                - {name: backup, mountPath: /backup}
                {{- end }}
{{- end }}
