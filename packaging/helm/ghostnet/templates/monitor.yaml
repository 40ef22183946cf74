{{- if .Values.podMonitor -}}
{{- if not .Values.tokens }}{{ fail "podMonitor requires tokens" }}{{ end -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
spec:
  jobLabel: app
  selector:
    matchLabels: {app: {{ .Release.Name }}}
  podMetricsEndpoints:
    - port: api
      authorization:
        credentials: {name: {{ .Values.secret }}, key: read.token}
{{- end }}
