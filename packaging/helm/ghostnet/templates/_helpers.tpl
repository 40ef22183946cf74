{{/* `helm upgrade --reuse-values` keeps the defaults of the previous chart, so the templates accept missing optional values. */}}

{{/* Prints the labels that all objects and pods have. */}}
{{- define "ghostnet.labels" }}
{{- $labels := dict "app" .Release.Name "app.kubernetes.io/name" .Chart.Name "app.kubernetes.io/instance" .Release.Name }}
{{- mergeOverwrite $labels (.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{/* Prints an object's metadata. The arguments are `root`, and optionally the name's `suffix`, `labels` and `annotations`. */}}
{{- define "ghostnet.metadata" }}
{{- $helm := dict "app.kubernetes.io/managed-by" .root.Release.Service "helm.sh/chart" (print .root.Chart.Name "-" .root.Chart.Version | replace "+" "_") -}}
metadata:
  name: {{ print .root.Release.Name (.suffix | default "") }}
  labels: {{- mergeOverwrite $helm (include "ghostnet.labels" .root | fromYaml) (.labels | default dict) | toYaml | nindent 4 }}
  {{- with merge (dict) (.annotations | default dict) (.root.Values.commonAnnotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{- define "ghostnet.image" }}
{{- if kindIs "string" .Values.image }}
  {{- .Values.image }}
{{- else }}
  {{- .Values.image.repository }}{{ with dig "tag" "" .Values.image | toJson | trimAll "\"" }}:{{ . }}{{ end }}
{{- end }}
{{- end }}
