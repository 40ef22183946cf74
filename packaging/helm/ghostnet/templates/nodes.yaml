{{- $v := .Values }}
{{- $isStateful := eq $v.kind "StatefulSet" }}
{{- $podSpec := $v.podSpec | default dict }}
{{- $members := dict "root" $ "isOwner" false "name" (include "ghostnet.name" .) "kind" $v.kind "replicas" (sub $v.replicas (ternary 1 0 $v.space))
      "storage" (and $isStateful $v.storage) "selector" (dict "app" (include "ghostnet.name" .)) "podSpec" $podSpec "servesClients" $v.tokens }}
{{- $workloads := list $members }}
{{- $ownerChecksum := "" }}

{{- if $v.space }}
  {{- /* Kubernetes refuses to change a selector, so no tool can move a running fleet to another network pod by pod. */}}
  {{- $_ := set $members.selector "generation" (dig "network-generation" 1 $v.settings | int | toString) }}

  {{- /* The owner has its own StatefulSet, because all pods of one workload mount the same files. It does not move with a DaemonSet,
         because it must receive the last writes of those pods. */}}
  {{- $inherited := ternary $podSpec (omit $podSpec "nodeSelector" "nodeName" "affinity" "tolerations") $isStateful }}
  {{- $owner := dict "root" $ "isOwner" true "name" (print (include "ghostnet.name" .) "-owner") "kind" "StatefulSet" "replicas" 1
        "storage" $v.ownerStorage "selector" (merge (dict "role" "owner") $members.selector)
        "podSpec" (mergeOverwrite (deepCopy $inherited) ($v.ownerPodSpec | default dict)) }}

  {{- /* A change of ownerPodSpec leaves the remaining pods of a StatefulSet running, and those pods receive the last writes. */}}
  {{- $compared := set (omit $owner "podSpec") "podSpec" (ternary $podSpec $owner.podSpec $isStateful) }}
  {{- $ownerChecksum = include "ghostnet.pod" $compared | sha256sum }}

  {{- /* With api.token, every pod and client could request the owner's ticket, so only a lone owner accepts that token. */}}
  {{- $_ = set $owner "servesClients" (and $v.tokens $isStateful (eq (int $v.replicas) 1)) }}
  {{- $_ = set $owner "founders" (include "ghostnet.foundersAnnotation" $owner) }}
  {{- $workloads = append $workloads $owner }}
{{- end }}

{{- range $workloads }}
{{- /* The guards compare these annotations with those of the running workload. */}}
{{- $annotations := dict }}
{{- if $v.space }}{{ $_ := set $annotations "owner-pod" $ownerChecksum }}{{ end }}
{{- if .storage }}{{ $_ := set $annotations "volume" (cat .storage $v.storageClass | trim) }}{{ end }}
{{- if eq .kind "DaemonSet" }}
  {{- $_ := set $annotations "placement" (pick $podSpec "nodeSelector" "nodeName" "affinity" "tolerations" | toJson | sha256sum) }}
{{- end }}
{{- include "ghostnet.checkUpdate" (set . "annotations" $annotations) }}
---
apiVersion: apps/v1
kind: {{ .kind }}
{{ include "ghostnet.metadata" (dict "root" $ "suffix" (ternary "-owner" "" .isOwner) "annotations" $annotations) }}
spec:
  {{- if eq .kind "StatefulSet" }}
  serviceName: {{ include "ghostnet.name" $ }}
  replicas: {{ .replicas }}
  podManagementPolicy: Parallel
  {{- end }}
  selector:
    matchLabels: {{- toYaml .selector | nindent 6 }}
  template: {{- include "ghostnet.pod" . | nindent 4 }}
  {{- if .storage }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .storage }}}}
        {{- with $v.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
  {{- end }}
{{- end }}
