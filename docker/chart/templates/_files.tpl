{{/* The entries of a section of leveret.yaml as a JSON object, by name. The section may be a list or a mapping. */}}
{{- define "leveret.byName" -}}
  {{- $all := dict }}
  {{- range $key, $item := . }}
    {{- $fields := ternary $item dict (kindIs "map" $item) }}
    {{- $_ := set $all (ternary $key (default $item $fields.name) (kindIs "string" $key) | toString) $fields }}
  {{- end }}
  {{- toJson $all }}
{{- end }}

{{/* "true" if the administrator `user` may exist beside the users of config. An upgrade must not add a login. */}}
{{- define "leveret.keepsUser" -}}
  {{- $old := lookup "v1" "ConfigMap" .Release.Namespace (include "leveret.name" .) }}
  {{- $hadUsers := hasKey (dig "data" "leveret.yaml" "" $old | fromYaml) "users" }}
  {{- dig "metadata" "annotations" "leveret/keeps-user" (not $hadUsers) $old }}
{{- end }}

{{/* Declares `user`, if config would otherwise replace that default user, or names it in a permission. */}}
{{- define "leveret.administrator" -}}
  {{- $config := fromYaml .Values.config }}
  {{- $users := include "leveret.byName" $config.users | fromJson }}
  {{- $vhosts := include "leveret.byName" (default (list "/") $config.vhosts) | fromJson }}
  {{- $isWanted := and (hasKey $config "users") (eq (include "leveret.keepsUser" .) "true") }}
  {{- range $users }}
    {{- if contains "administrator" (toString .tags) }}{{ $isWanted = false }}{{ end }}
  {{- end }}
  {{- range $config.permissions }}
    {{- if and (kindIs "map" .) (eq (toString .user) $.Values.user) }}
      {{- $isWanted = not (or $config.include $config.definitions) }}
      {{- $_ := unset $vhosts (default "/" .vhost | toString) }}
    {{- end }}
  {{- end }}
  {{- if kindIs "bool" .Values.keepUser }}{{ $isWanted = .Values.keepUser }}{{ end }}
  {{- if and $isWanted (not (hasKey $users .Values.user)) }}
    {{- $permissions := list }}
    {{- range $vhost, $_ := $vhosts }}
      {{- $permissions = append $permissions (dict "user" $.Values.user "vhost" $vhost "configure" ".*" "write" ".*" "read" ".*") }}
    {{- end }}
    {{- $user := dict "name" .Values.user "password_env" "LEVERET_DEFAULT_PASS" "tags" (list "administrator") }}
    {{- toYaml (dict "users" (list $user) "permissions" $permissions) }}
  {{- end }}
{{- end }}

{{- define "leveret.checkSections" -}}
  {{- $config := fromYaml .Values.config }}
  {{- range list "tls" "cluster" "data_dir" "data-dir" }}
    {{- if and (hasKey $config .) (ne (get $config . | toString) "/var/lib/leveret") }}
      {{- fail (printf "Remove the key %s from config, because the chart sets it. See values.yaml." .) }}
    {{- end }}
  {{- end }}
  {{- range list "management" "metrics" }}
    {{- $section := dig . dict $config }}
    {{- if or (not (kindIs "map" $section)) $section.port (not (has (toJson $section.listeners) (list "null" `[{"address":"*"}]`))) }}
      {{- fail (printf "Remove the port and the listeners of %s from config, because the chart sets them." .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* The data of the ConfigMap. */}}
{{- define "leveret.files" -}}
  {{- include "leveret.checkSections" . }}
  {{- $sections := include "leveret.sections" . }}
  {{- $replaced := "listeners|management|metrics|data_dir" }}
  {{- $administrator := include "leveret.administrator" . }}
  {{- if $administrator }}
    {{- $files := default list (fromYaml .Values.config).include }}
    {{- $files = append (ternary (list $files) $files (kindIs "string" $files)) "administrator.yaml" }}
    {{- $sections = printf "%s\ninclude: %s" $sections (toJson $files) }}
    {{- $replaced = print $replaced "|include" }}
  {{- end }}
  {{- /* config stays text, because Helm would turn 100.000 into 100 before the broker could refuse it. */}}
  {{- $text := regexReplaceAll (printf `(?m)^(%s):.*(\n([ \r#-].*)?$)*` $replaced) .Values.config "" }}
  {{- $text = printf "%s\n%s" (regexReplaceAll `(?m)^\{\}\s*$` $text "") $sections }}
  {{- if or (fromYaml .Values.config).Error (not (fromYaml $text).metrics) }}
    {{- fail (printf "config must be one YAML document with unindented keys. %s" (default "" (fromYaml .Values.config).Error)) }}
  {{- end -}}
leveret.yaml: |2
  {{- nindent 2 $text }}
  {{- with $administrator }}
administrator.yaml: |
  {{- nindent 2 . }}
  {{- end }}
{{- end }}
