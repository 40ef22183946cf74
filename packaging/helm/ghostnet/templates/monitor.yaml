{{- range $kind, $monitor := dict "PodMonitor" .Values.podMonitor "ServiceMonitor" .Values.serviceMonitor }}
{{- if not (kindIs "map" $monitor) }}{{ $monitor = dict "enabled" $monitor }}{{ end }}
{{- if $monitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: {{ $kind }}
{{ include "ghostnet.metadata" (dict "root" $ "labels" $monitor.labels) }}
spec:
  jobLabel: app
  {{- if eq $kind "PodMonitor" }}
  selector:
    matchLabels: {app: {{ include "ghostnet.name" $ }}}
  podMetricsEndpoints:
  {{- else }}
  selector:
    matchLabels: {app: {{ include "ghostnet.name" $ }}, role: peers} # Only the headless Service lists the owner.
  endpoints:
  {{- end }}
    - port: api
      authorization:
        credentials: {name: {{ $.Values.secret }}, key: {{ if $.Values.tokenList }}metrics.token{{ else }}read.token{{ end }}}
      {{- with $monitor.interval }}
      interval: {{ . }}
      {{- end }}
{{- end }}
{{- end }}
