{{- if (.Values.networkPolicy).enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "ghostnet.metadata" (dict "root" $) }}
spec:
  podSelector:
    matchLabels: {app: {{ include "ghostnet.name" . }}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: {{ include "ghostnet.name" . }}}}}]
      ports: [{port: 4747, protocol: UDP}]
    {{- /* A rule with an empty list would admit every client. */}}
    {{- with .Values.networkPolicy.apiFrom }}
    - from: {{- toYaml . | nindent 8 }}
      ports: [{port: api}{{ if ($.Values.tls).secret }}, {port: https}{{ end }}{{ with include "ghostnet.redisPort" $ }}, {port: {{ . }}}{{ end }}]
    {{- end }}
    {{- with .Values.networkPolicy.extraIngress }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
