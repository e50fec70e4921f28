{{- $size := include "leveret.size" . | int }}
{{- $isCluster := gt $size 1 }}
{{- $running := include "leveret.installedSize" . | int }}
{{- if and (gt $running 1) (ne $running $size) (not .Values.allowResize) }}
  {{- fail (printf "This release has %d replicas. Keep that number, or set allowResize." $running) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "leveret.name" . }}
  labels: {{ include "leveret.labels" . }}
  annotations: {leveret/size: {{ quote $size }}}
spec:
  serviceName: {{ include "leveret.name" . }}-nodes
  replicas: {{ .Values.replicas }}
  # The first start of a cluster needs all nodes.
  podManagementPolicy: Parallel
  {{- if $isCluster }}
  # In an update, a node gets this long to catch up before the next one stops.
  minReadySeconds: 30
  {{- end }}
  selector:
    matchLabels: {{ include "leveret.labels" . }}
  template:
    # There is no checksum of the configuration, because the brokers apply it without a restart.
    metadata:
      labels: {{ merge (include "leveret.labels" . | fromYaml) (default dict .Values.podLabels) | toJson }}
      {{- $scrape := ternary dict (dict "prometheus.io/scrape" "true" "prometheus.io/port" "15692") .Values.monitoring.operator }}
      annotations: {{ mergeOverwrite $scrape (default dict .Values.podAnnotations) | toJson }}
    spec:
      {{- include "leveret.podSpec" . | nindent 6 }}
      {{- with include "leveret.serviceAccountName" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- range $key, $value := pick .Values "priorityClassName" "topologySpreadConstraints" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      terminationGracePeriodSeconds: {{ default (include "leveret.gracePeriod" .) .Values.terminationGracePeriodSeconds | int }}
      affinity:
        {{- with .Values.affinity }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if not (hasKey .Values.affinity "podAntiAffinity") }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "leveret.labels" . }}
        {{- end }}
      containers:
        - {{ include "leveret.container" . | indent 10 | trim }}
          args: {{ concat (ternary (list "--watch-config") list .Values.watchConfig) (default list .Values.extraArgs) | default list | toJson }}
          env:
            - name: NODE
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- include "leveret.env" . | nindent 12 }}
          # The client ports are not listed, so that adding a listener restarts no pod.
          ports:
            - {name: metrics, containerPort: 15692}
          # No probe checks alarms, because consumers must be able to connect and end them.
          startupProbe:
            exec: {command: [leveretctl, -q, ping]}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          readinessProbe:
            {{- if $isCluster }}
            # When a single broker grows into a cluster, its pod restarts only after the new ones are ready.
            httpGet: {path: "/health/serving?or_founding=true", port: metrics}
            periodSeconds: 2
            {{- else }}
            exec: {command: [leveretctl, -q, check_running]}
            {{- end }}
            timeoutSeconds: 5
          # This also passes on a node without a leader, which a restart would not help.
          livenessProbe:
            exec: {command: [leveretctl, -q, ping]}
            periodSeconds: 30
            timeoutSeconds: 10
      volumes:
        - name: configuration
          configMap: {name: {{ include "leveret.name" . }}}
        {{- include "leveret.volumes" . | indent 8 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
{{- if $isCluster }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "leveret.name" . }}
  labels: {{ include "leveret.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "leveret.labels" . }}
{{- end }}
