{{- $name := include "leveret.serviceName" . }}
{{- $management := ternary $name (print $name "-management") (dig "management" true .Values.service) }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ include "leveret.labels" . }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{ include "leveret.labels" . }}
  ports:
    {{- range include "leveret.listeners" . | fromJsonArray }}
    - {name: {{ .protocol }}-{{ .port }}, port: {{ .port }}}
    {{- end }}
{{- if ne $management $name }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $management }}
  labels: {{ include "leveret.labels" . }}
spec:
  selector: {{ include "leveret.labels" . }}
  ports:
{{- end }}
    - {name: management, port: {{ include "leveret.managementPort" . }}}
---
# The names of the pods. No node of a cluster is ready before they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "leveret.name" . }}-nodes
  labels: {{ include "leveret.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "leveret.labels" . }}
  ports:
    - {name: nodes, port: 5680}
    - {name: metrics, port: 15692}
{{- if (.Values.ingress).enabled }}
{{- $host := required "Set ingress.host." .Values.ingress.host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{ include "leveret.labels" . }}
  annotations: {{ toJson .Values.ingress.annotations }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecretName }}
  tls: [{hosts: [{{ quote $host }}], secretName: {{ quote . }}}]
  {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ $management }}, port: {name: management}}
{{- end }}
