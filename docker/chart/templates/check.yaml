{{- if and (ne (toString .Values.checkConfig) "false") .Values.replicas }}
{{- $name := printf "%s-check" (include "leveret.name" .) }}
# If the new configuration would stop a start, the upgrade fails before it replaces anything.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  {{- include "leveret.files" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  template:
    # It must not have the brokers' labels, or the Services would select it.
    metadata:
      labels: {app.kubernetes.io/name: leveret-check}
    spec:
      {{- include "leveret.podSpec" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - {{ include "leveret.container" . | indent 10 | trim }}
          args: {{ concat (list "--check-config") (default list .Values.extraArgs) | toJson }}
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - {name: NODE, value: {{ include "leveret.name" . }}-0}
            {{- include "leveret.env" . | nindent 12 }}
      volumes:
        - {name: data, emptyDir: {}}
        - name: configuration
          configMap: {name: {{ $name }}}
        {{- include "leveret.volumes" . | indent 8 }}
{{- end }}
