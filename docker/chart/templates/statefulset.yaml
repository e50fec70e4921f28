{{- $isCluster := gt (int .Values.replicas) 1 }}
{{- $secret := default .Release.Name .Values.secretName }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "replicas" 0 | int }}
{{- if and $running (ne $running (int .Values.replicas)) (not .Values.allowResize) }}
  {{- fail (printf "This release has %d replicas. Keep that number, or set allowResize." $running) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "leveret.labels" . }}
spec:
  serviceName: {{ .Release.Name }}-nodes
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
    # There is no checksum of the configuration, because a restart applies it even if that drops messages.
    metadata:
      labels: {{ include "leveret.labels" . }}
      {{- if not .Values.monitoring.operator }}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "15692"}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      securityContext: {{ toJson .Values.securityContext }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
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
        - name: leveret
          image: {{ required "Set image to the name under which you have pushed the image." .Values.image | quote }}
          imagePullPolicy: IfNotPresent
          args: [{{ if .Values.watchConfig }}--watch-config{{ end }}]
          envFrom: {{ toJson .Values.envFrom }}
          env:
            - name: NODE
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: LEVERET_DEFAULT_USER, value: {{ quote .Values.user }}}
            - name: LEVERET_DEFAULT_PASS
              valueFrom:
                secretKeyRef: {name: {{ quote $secret }}, key: password}
            {{- if $isCluster }}
            - name: CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: {{ quote $secret }}, key: cluster}
            {{- end }}
          # The client ports are not listed, so that adding a listener restarts no pod.
          ports:
            - {name: metrics, containerPort: 15692}
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # No probe checks alarms, because consumers must be able to connect and end them.
          startupProbe:
            exec: {command: [leveretctl, -q, ping]}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          readinessProbe:
            {{- if $isCluster }}
            httpGet: {path: /health/serving, port: metrics}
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
          volumeMounts:
            - {name: data, mountPath: /var/lib/leveret}
            - {name: configuration, mountPath: /etc/leveret}
            {{- if .Values.tlsSecretName }}
            - {name: tls, mountPath: /etc/leveret-tls}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: configuration
          configMap: {name: {{ .Release.Name }}}
        {{- with .Values.tlsSecretName }}
        - name: tls
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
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
  name: {{ .Release.Name }}
  labels: {{ include "leveret.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "leveret.labels" . }}
{{- end }}
