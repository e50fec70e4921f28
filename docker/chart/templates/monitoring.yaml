{{- if .Values.monitoring.operator }}
{{- $labels := merge (include "leveret.labels" . | fromYaml) .Values.monitoring.labels }}
{{- $job := printf "%s/%s" .Release.Namespace (include "leveret.name" .) }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "leveret.name" . }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ include "leveret.labels" . }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
    {{- if .Values.monitoring.queues }}
    - port: metrics
      path: /metrics/detailed
      params: {family: [queue_coarse_metrics, queue_consumer_count]}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ print $job "-queues" | quote }}}
    {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "leveret.name" . }}
  labels: {{ toJson $labels }}
spec:
  {{- .Files.Get "alerts.yaml" | replace `job="leveret"` (printf "job=%q" $job) | nindent 2 }}
{{- end }}
