{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "leveret.serviceAccountName" . }}
  labels: {{ include "leveret.labels" . }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
{{- end }}
