{{- if .Values.monitoring.operator }}
{{- $labels := merge (include "leveret.labels" . | fromYaml) .Values.monitoring.labels }}
{{- $job := printf "%s/%s" .Release.Namespace .Release.Name }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ include "leveret.labels" . }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson $labels }}
spec:
  {{- .Files.Get "alerts.yaml" | replace `job="leveret"` (printf "job=%q" $job) | nindent 2 }}
{{- end }}
