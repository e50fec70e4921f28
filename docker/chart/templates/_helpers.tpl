{{- define "leveret.name" -}}
{{ default (compact (list .Release.Name .Values.nameOverride) | join "-") .Values.fullnameOverride }}
{{- end }}

{{/* A chart of `helm create` names its own Service after the release, if that name contains the chart's. */}}
{{- define "leveret.serviceName" -}}
  {{- $name := include "leveret.name" . }}
  {{- $path := splitList "/" .Template.BasePath }}
  {{- $owner := lookup "v1" "Service" .Release.Namespace $name | dig "metadata" "labels" "app.kubernetes.io/name" "" }}
  {{- if and (has "charts" $path) (eq $name .Release.Name) (contains (first $path) $name) (ne $owner "leveret") }}
    {{- $name = printf "%s-%s" $name .Chart.Name }}
  {{- end }}
  {{- default $name .Values.service.name }}
{{- end }}

{{- define "leveret.serviceAccountName" -}}
  {{- with .Values.serviceAccount }}
    {{- if .name }}{{ .name }}{{ else if .create }}{{ include "leveret.serviceName" $ }}{{ end }}
  {{- end }}
{{- end }}

{{/* The number of nodes that the release had when it last ran, or 0. */}}
{{- define "leveret.installedSize" -}}
  {{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "leveret.name" .) }}
  {{- default (dig "metadata" "annotations" "leveret/size" 0 $set) (dig "spec" "replicas" 0 $set) }}
{{- end }}

{{- define "leveret.size" -}}
{{ default (include "leveret.installedSize" .) .Values.replicas }}
{{- end }}

{{- define "leveret.labels" -}}
{app.kubernetes.io/name: leveret, app.kubernetes.io/instance: {{ include "leveret.name" . | quote }}}
{{- end }}

{{- define "leveret.managementPort" -}}
{{ if .Values.tlsSecretName }}15671{{ else }}15672{{ end }}
{{- end }}

{{/* The seconds that a pod needs to stop. If a variable sets shutdown.drain, the longest allowed drain counts. */}}
{{- define "leveret.gracePeriod" -}}
  {{- $section := (fromYaml .Values.config).shutdown }}
  {{- $drain := get (ternary $section dict (kindIs "map" $section)) "drain" | toString | lower | replace "_" "" }}
  {{- $drain = regexReplaceAll "ms|milli" $drain "k" | nospace }}
  {{- $units := dict "k" 0.001 "s" 1 "m" 60 "h" 3600 "d" 86400 }}
  {{- $seconds := 0 }}
  {{- range regexFindAll "[0-9.]+[ksmhd]" $drain -1 }}
    {{- $seconds = addf $seconds (mulf (regexFind "[0-9.]+" .) (get $units (trunc -1 .))) }}
  {{- end }}
  {{- ternary 300 (ceil $seconds) (contains "$" $drain) | add 25 | max 30 }}
{{- end }}

{{/* The listeners as a JSON array, with their defaults filled in. */}}
{{- define "leveret.listeners" -}}
  {{- /* Plain, TLS, WebSocket, and WebSocket with TLS. */}}
  {{- $ports := dict "amqp" (list 5672 5671 15678 15677) "mqtt" (list 1883 8883 15675 15676) "stomp" (list 61613 61614 15674 15673) }}
  {{- $all := list }}
  {{- $hasAmqp := false }}
  {{- $given := .Values.listeners }}
  {{- with (fromYaml .Values.config).listeners }}
    {{- if $given }}{{ fail "Set listeners either as a value or in config." }}{{ end }}
    {{- $given = . }}
    {{- $isMissing := true }}
    {{- range . }}
      {{- if not (kindIs "map" .) }}{{ fail "Write each listener of config as a mapping, such as {port: 5672}." }}{{ end }}
      {{- if and (eq (default "amqp" .protocol) "amqp") (not .websocket) }}{{ $isMissing = false }}{{ end }}
    {{- end }}
    {{- if $isMissing }}{{ $given = append $given dict }}{{ end }}
  {{- end }}
  {{- range default (list dict) $given }}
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
  {{- $name := include "leveret.name" . }}
  {{- $size := include "leveret.size" . | int }}
  {{- $config := fromYaml .Values.config }}
  {{- $management := dict "address" "*" "port" (include "leveret.managementPort" . | int) "tls" $hasTls }}
  {{- $sections := dict
        "listeners" (include "leveret.listeners" . | fromJsonArray)
        "management" (merge (dict "listeners" (list $management)) .Values.management (default dict $config.management))
        "metrics" (merge (dict "listeners" (list (dict "address" "*" "port" 15692))) (default dict $config.metrics)) }}
  {{- if $hasTls }}
    {{- $files := dict "certificate" "../leveret-tls/tls.crt" "key" "../leveret-tls/tls.key" }}
    {{- $_ := set $sections "tls" (mergeOverwrite $files .Values.tls) }}
  {{- else if .Values.tls }}
    {{- fail "The value tls needs tlsSecretName." }}
  {{- end }}
  {{- if gt $size 1 }}
    {{- $nodes := dict }}
    {{- range until $size }}
      {{- $pod := printf "%s-%d" $name . }}
      {{- $_ := set $nodes $pod (printf "%s.%s-nodes:5680" $pod $name) }}
    {{- end }}
    {{- $cluster := dict "name" $name "node" "${NODE}" "nodes" $nodes "listen" "*:5680" "secret" "${CLUSTER_SECRET}" }}
    {{- $_ := set $sections "cluster" (mergeOverwrite $cluster .Values.cluster) }}
  {{- else if and .Values.cluster $size }}
    {{- fail "The value cluster needs at least 3 replicas." }}
  {{- end }}
  {{- toYaml $sections }}
{{- end }}
