apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "leveret.name" . }}
  labels: {{ include "leveret.labels" . }}
  annotations: {leveret/keeps-user: {{ include "leveret.keepsUser" . | quote }}}
data:
  {{- include "leveret.files" . | nindent 2 }}
