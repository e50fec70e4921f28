{{/* What the brokers share with the Job that checks their configuration. */}}

{{- define "leveret.podSpec" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
securityContext: {{ toJson .Values.securityContext }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{- define "leveret.container" -}}
name: leveret
image: {{ required "Set image to the name under which you have pushed the image." .Values.image | quote }}
imagePullPolicy: {{ default "IfNotPresent" .Values.imagePullPolicy }}
envFrom: {{ toJson .Values.envFrom }}
resources: {{ toJson .Values.resources }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: data, mountPath: /var/lib/leveret}
  - {name: configuration, mountPath: /etc/leveret}
  {{- if .Values.tlsSecretName }}
  - {name: tls, mountPath: /etc/leveret-tls}
  {{- end }}
  {{- with .Values.volumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "leveret.env" -}}
{{- $secret := default .Release.Name .Values.secretName -}}
- {name: LEVERET_DEFAULT_USER, value: {{ quote .Values.user }}}
- name: LEVERET_DEFAULT_PASS
  valueFrom:
    secretKeyRef: {name: {{ quote $secret }}, key: password}
{{- if gt (include "leveret.size" . | int) 1 }}
- name: CLUSTER_SECRET
  valueFrom:
    secretKeyRef: {name: {{ quote $secret }}, key: cluster}
{{- end }}
{{- with .Values.env }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}

{{- define "leveret.volumes" -}}
{{- with .Values.tlsSecretName }}
- name: tls
  secret: {secretName: {{ quote . }}, defaultMode: 0440}
{{- end }}
{{- with .Values.volumes }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}
