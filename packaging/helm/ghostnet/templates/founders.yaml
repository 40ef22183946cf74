{{- if .Values.space -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-owner
data:
  GHOSTNET_SET_FOUNDERS: {{ .Values.replicas | quote }}
{{- end }}
