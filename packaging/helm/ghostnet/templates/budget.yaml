{{- if eq .Values.kind "StatefulSet" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "ghostnet.metadata" (dict "root" $) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ .Release.Name }}}
{{- end }}
