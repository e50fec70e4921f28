{{- range list "listeners" "tls" "management" "metrics" "cluster" "data_dir" "data-dir" }}
  {{- if hasKey (fromYaml $.Values.config) . }}
    {{- fail (printf "Remove the key %s from config, because the chart sets it. See values.yaml." .) }}
  {{- end }}
{{- end }}
{{- /* config stays text, because Helm would turn 100.000 into 100 before the broker could refuse it. */}}
{{- $text := printf "%s\n%s" .Values.config (include "leveret.sections" .) }}
{{- if not (fromYaml $text).metrics }}
  {{- fail (printf "config must be one YAML document with unindented keys. %s" (default "" (fromYaml $text).Error)) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "leveret.labels" . }}
data:
  leveret.yaml: |2
    {{- nindent 4 $text }}
