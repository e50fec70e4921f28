apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "leveret.labels" . }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ include "leveret.labels" . }}
  ports:
    {{- range include "leveret.listeners" . | fromJsonArray }}
    - {name: {{ .protocol }}-{{ .port }}, port: {{ .port }}}
    {{- end }}
    - {name: management, port: {{ include "leveret.managementPort" . }}}
---
# The names of the pods. No node of a cluster is ready before they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{ include "leveret.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "leveret.labels" . }}
  ports:
    - {name: nodes, port: 5680}
    - {name: metrics, port: 15692}
