apiVersion: v1
kind: Service
metadata:
  name: {{ include "genomdb.name" . }}
  labels: {{- include "genomdb.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  # Stored results, downloads and Flight sessions belong to one node.
  sessionAffinity: {{ .Values.service.sessionAffinity | default "ClientIP" }}
  {{- if include "genomdb.isIPv6" . }}
  ipFamilies: [IPv6]
  {{- end }}
  selector: {{- include "genomdb.nodeLabels" . | nindent 4 }}
  ports:
    - {name: https, port: 7480, targetPort: https}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "genomdb.name" . }}-nodes
  labels: {{- include "genomdb.labels" . | nindent 4 }}
spec:
  clusterIP: None
  {{- if include "genomdb.isIPv6" . }}
  ipFamilies: [IPv6]
  {{- end }}
  # Nodes must find each other to become ready.
  publishNotReadyAddresses: true
  selector: {{- include "genomdb.nodeLabels" . | nindent 4 }}
  ports:
    - {name: cluster, port: 7400, targetPort: cluster}
    - {name: https, port: 7480, targetPort: https}
