{{- if .Values.space -}}
apiVersion: v1
kind: ConfigMap
{{ include "ghostnet.metadata" (dict "root" $ "suffix" "-owner") }}
data:
  GHOSTNET_SET_FOUNDERS: {{ .Values.replicas | quote }}
{{- end }}
