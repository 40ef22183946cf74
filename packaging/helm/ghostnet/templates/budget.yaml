{{- if eq .Values.kind "StatefulSet" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "ghostnet.metadata" (dict "root" $) }}
spec:
  maxUnavailable: 1
  {{- if semverCompare ">=1.27-0" .Capabilities.KubeVersion.Version }}
  unhealthyPodEvictionPolicy: AlwaysAllow # Crashing pods must not block a drain.
  {{- end }}
  selector:
    matchLabels: {app: {{ include "ghostnet.name" . }}}
{{- end }}
