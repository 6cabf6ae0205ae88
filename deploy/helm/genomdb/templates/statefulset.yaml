{{- $isIPv6 := not (empty (include "genomdb.isIPv6" .)) }}
{{- $any := ternary "[::]" "0.0.0.0" $isIPv6 -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "genomdb.name" . }}
  labels: {{- include "genomdb.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.nodes }}
  serviceName: {{ include "genomdb.name" . }}-nodes
  # No node is ready without a quorum, so they cannot start one after the other.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "genomdb.nodeLabels" . | nindent 6 }}
  # The template does not depend on the number of nodes, so scaling restarts no pod.
  template:
    metadata:
      labels: {{- include "genomdb.podLabels" . | nindent 8 }}
        app.kubernetes.io/component: node
      annotations:
        checksum/config: {{ toJson .Values.config | sha256sum | quote }}
        {{- range $key, $value := .Values.podAnnotations }}
        {{ $key }}: {{ quote $value }}
        {{- end }}
    spec:
      {{- include "genomdb.pod" . | nindent 6 }}
        - name: config
          configMap: {name: {{ include "genomdb.name" . }}}
        - name: client-tls
          secret: {secretName: {{ include "genomdb.clientSecret" . }}, defaultMode: 0440}
      terminationGracePeriodSeconds: {{ add .Values.shutdownDelaySeconds 60 }}
      {{- if .Values.separateHosts }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "genomdb.nodeLabels" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "genomdb.nodeLabels" . | nindent 14 }}
      containers:
        - name: genomdb
          args:
            - serve
            - --config=/etc/genomdb/config/genomdb.yaml
            - --data=/data/node
            - --listen={{ $any }}:7400
            - --advertise=$(POD_NAME){{ include "genomdb.addressSuffix" . }}
            - --label=zone=$(POD_ZONE)
            - --http={{ $any }}:7480
            - --auth=on
            {{- if .Values.production }}
            {{- $_ := required "production needs encryptionKeySecret" .Values.encryptionKeySecret }}
            - --production
            {{- end }}
            - --tls-cert=/etc/genomdb/client-tls/tls.crt
            - --tls-key=/etc/genomdb/client-tls/tls.key
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # For commands under `kubectl exec`.
            - {name: GENOMDB_CONNECT, value: "{{ ternary "[::1]" "127.0.0.1" $isIPv6 }}:7400"}
            {{- include "genomdb.env" . | nindent 12 }}
          {{- include "genomdb.container" . | nindent 10 }}
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/genomdb/config, readOnly: true}
            - {name: client-tls, mountPath: /etc/genomdb/client-tls, readOnly: true}
          ports:
            - {name: cluster, containerPort: 7400}
            - {name: https, containerPort: 7480}
          resources: {{ toJson .Values.resources }}
          # Recovery of a large directory after a crash takes time; this allows an hour.
          startupProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            timeoutSeconds: 10
            failureThreshold: 12
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec: {command: [sleep, {{ quote .Values.shutdownDelaySeconds }}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
