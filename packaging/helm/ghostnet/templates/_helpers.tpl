{{/* `helm upgrade --reuse-values` keeps the defaults of the previous chart, so the templates accept missing optional values. */}}

{{- define "ghostnet.name" }}
{{- .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* Prints the port of the Redis protocol, unless the nodes listen only on loopback or on a Unix socket. */}}
{{- define "ghostnet.redisPort" }}
{{- range $key, $address := .Values.settings }}
  {{- if and (regexMatch "^redis([.-]listen)?$" $key) (regexMatch "^[^/].*:[0-9]+$" (toString $address)) }}
    {{- if not (regexMatch `^(127\.|localhost:|\[::1\])` $address) }}{{ splitList ":" $address | last }}{{ break }}{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Prints the labels that all objects and pods have. */}}
{{- define "ghostnet.labels" }}
{{- $labels := dict "app" (include "ghostnet.name" .) "app.kubernetes.io/name" .Chart.Name "app.kubernetes.io/instance" .Release.Name }}
{{- mergeOverwrite $labels (.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{/* Prints an object's metadata. The arguments are `root`, and optionally the name's `suffix`, `labels`, `annotations` and
     `isClusterWide`. Helm reports the namespace `default` if none was given, and `kubectl apply -n` must then be able to choose one. */}}
{{- define "ghostnet.metadata" }}
{{- $helm := dict "app.kubernetes.io/managed-by" .root.Release.Service "helm.sh/chart" (print .root.Chart.Name "-" .root.Chart.Version | replace "+" "_") -}}
metadata:
  name: {{ print (include "ghostnet.name" .root) (.suffix | default "") }}
  {{- if not (or .isClusterWide (eq .root.Release.Namespace "default")) }}
  namespace: {{ quote .root.Release.Namespace }}
  {{- end }}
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
