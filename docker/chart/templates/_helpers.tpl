{{- define "leveret.labels" -}}
{app.kubernetes.io/name: leveret, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{- define "leveret.managementPort" -}}
{{ if .Values.tlsSecretName }}15671{{ else }}15672{{ end }}
{{- end }}

{{/* The listeners as a JSON array, with their defaults filled in. */}}
{{- define "leveret.listeners" -}}
  {{- /* Plain, TLS, WebSocket, and WebSocket with TLS. */}}
  {{- $ports := dict "amqp" (list 5672 5671 15678 15677) "mqtt" (list 1883 8883 15675 15676) "stomp" (list 61613 61614 15674 15673) }}
  {{- $all := list }}
  {{- $hasAmqp := false }}
  {{- range .Values.listeners }}
    {{- $protocol := default "amqp" .protocol }}
    {{- $tls := dig "tls" (not (empty $.Values.tlsSecretName)) . }}
    {{- if and $tls (not $.Values.tlsSecretName) }}{{ fail "A listener with TLS needs tlsSecretName." }}{{ end }}
    {{- $port := index $ports $protocol (add (ternary 1 0 $tls) (ternary 0 2 (empty .websocket))) }}
    {{- $all = append $all (merge (deepCopy .) (dict "address" "*" "protocol" $protocol "port" $port "tls" $tls)) }}
    {{- $hasAmqp = or $hasAmqp (and (eq $protocol "amqp") (not .websocket)) }}
  {{- end }}
  {{- if not $hasAmqp }}{{ fail "listeners needs {protocol: amqp}, because the broker always opens an AMQP port." }}{{ end }}
  {{- toJson $all }}
{{- end }}

{{/* The sections of leveret.yaml that must match the Services and the pod. */}}
{{- define "leveret.sections" -}}
  {{- $hasTls := not (empty .Values.tlsSecretName) }}
  {{- $management := dict "address" "*" "port" (include "leveret.managementPort" . | int) "tls" $hasTls }}
  {{- $sections := dict
        "listeners" (include "leveret.listeners" . | fromJsonArray)
        "management" (merge (dict "listeners" (list $management)) .Values.management)
        "metrics" (dict "listeners" (list (dict "address" "*" "port" 15692))) }}
  {{- if $hasTls }}
    {{- $files := dict "certificate" "../leveret-tls/tls.crt" "key" "../leveret-tls/tls.key" }}
    {{- $_ := set $sections "tls" (mergeOverwrite $files .Values.tls) }}
  {{- else if .Values.tls }}
    {{- fail "The value tls needs tlsSecretName." }}
  {{- end }}
  {{- if gt (int .Values.replicas) 1 }}
    {{- $nodes := dict }}
    {{- range until (int .Values.replicas) }}
      {{- $pod := printf "%s-%d" $.Release.Name . }}
      {{- $_ := set $nodes $pod (printf "%s.%s-nodes:5680" $pod $.Release.Name) }}
    {{- end }}
    {{- $cluster := dict "name" .Release.Name "node" "${NODE}" "nodes" $nodes "listen" "*:5680" "secret" "${CLUSTER_SECRET}" }}
    {{- $_ := set $sections "cluster" (mergeOverwrite $cluster .Values.cluster) }}
  {{- else if .Values.cluster }}
    {{- fail "The value cluster needs at least 3 replicas." }}
  {{- end }}
  {{- toYaml $sections }}
{{- end }}
