{{/* These templates compare a workload from nodes.yaml with the running one. Under `helm template`, `lookup` finds nothing, and
     admission.yaml guards the fleet instead. */}}

{{- define "ghostnet.stopAdvice" -}}
Stop the fleet as the page 'Operating a fleet' shows, and repeat this command
{{- end }}

{{- define "ghostnet.departureError" -}}
one update cannot both remove pods and restart the owner, because the owner must receive their last writes. Reduce replicas or move the DaemonSet in a separate update
{{- end }}

{{- define "ghostnet.checkUpdate" }}
{{- $v := .root.Values }}
{{- $running := lookup "apps/v1" .kind .root.Release.Namespace .name }}
{{- if and .root.Release.IsUpgrade (not $running) }}
  {{- range (lookup "apps/v1" .kind .root.Release.Namespace "").items }}
    {{- $labels := .metadata.labels | default dict }}
    {{- $isOurs := and (eq (get $labels "app.kubernetes.io/instance") $.root.Release.Name) (eq (get $labels "app.kubernetes.io/name") $.root.Chart.Name) }}
    {{- if and $isOurs (ne (get $labels "app") (include "ghostnet.name" $.root)) }}
      {{- fail (printf "fullnameOverride cannot rename the fleet %s, because its pods would lose their volumes" $labels.app) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $running }}
  {{- $previous := $running.metadata.annotations | default dict }}
  {{- $advice := include "ghostnet.stopAdvice" . }}

  {{- $image := (first $running.spec.template.spec.containers).image }}
  {{- if and (kindIs "map" $v.image) (eq $v.image.repository "ghostnet") (contains "/" $image) }}
    {{- fail (printf "image.repository is not set, but the fleet runs %s. Set that value, and keep the other values with --reset-then-reuse-values" $image) }}
  {{- end }}

  {{- if ne (empty .storage) (empty $running.spec.volumeClaimTemplates) }}
    {{- fail (print "a rolling update cannot add or remove the pods' volumes. " $advice) }}
  {{- else if and $previous.volume (ne $previous.volume .annotations.volume) }}
    {{- fail (printf "Kubernetes cannot change the volumes of a StatefulSet from %s to %s. Run 'kubectl delete statefulset %s --namespace %s --cascade=orphan', which keeps the pods running, and repeat this command. Enlarge existing volumes with 'kubectl edit pvc'" $previous.volume .annotations.volume .name .root.Release.Namespace) }}
  {{- end }}

  {{- if and $v.space (not .isOwner) }}
    {{- range list "space" "folder" }}
      {{- if and (get $v .) (not (contains (print "GHOSTNET_SET_JOIN_" (upper .)) (toJson $running.spec))) }}
        {{- fail (printf "a rolling update cannot add a %s, because no pod is ready until all pods have joined. %s" . $advice) }}
      {{- end }}
    {{- end }}
    {{- if ne .selector.generation (get $running.spec.selector.matchLabels "generation") }}
      {{- fail (print "a rolling update cannot change network-generation, because the old pods could not deliver their writes. " $advice) }}
    {{- end }}

    {{- $moves := ne (get .annotations "placement") (get $previous "placement") }}
    {{- $restartsOwner := ne (get .annotations "owner-pod") (get $previous "owner-pod") }}
    {{- if and $restartsOwner (or $moves (include "ghostnet.stopsPods" (set . "running" $running))) }}
      {{- fail (include "ghostnet.departureError" .) }}
    {{- end }}
    {{- if and $moves (not (include "ghostnet.isOwnerRunning" .root)) }}
      {{- fail "a DaemonSet can move only while the owner is running, because the owner must receive the last writes. Start the owner first" }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* A surplus pod that has not started, for example because no machine has room for it, has no writes to deliver. */}}
{{- define "ghostnet.stopsPods" }}
{{- range untilStep (int .replicas) (int .running.spec.replicas) 1 }}
  {{- $pod := lookup "v1" "Pod" $.root.Release.Namespace (print $.name "-" .) }}
  {{- if ne (dig "status" "phase" "Pending" $pod) "Pending" }}true{{ break }}{{ end }}
{{- end }}
{{- end }}

{{- define "ghostnet.isOwnerRunning" }}
{{- $pod := lookup "v1" "Pod" .Release.Namespace (print (include "ghostnet.name" .) "-owner-0") }}
{{- range dig "status" "containerStatuses" list $pod }}
  {{- if and (eq .name "node") .started (not $pod.metadata.deletionTimestamp) }}true{{ end }}
{{- end }}
{{- end }}

{{/* The owner reads `founders` when it starts, and needs that number only until it is ready. Scaling therefore changes this
     annotation, and so restarts the owner, only if the owner is not ready. */}}
{{- define "ghostnet.foundersAnnotation" }}
{{- $running := lookup "apps/v1" .kind .root.Release.Namespace .name }}
{{- $founders := lookup "v1" "ConfigMap" .root.Release.Namespace .name | dig "data" "GHOSTNET_SET_FOUNDERS" 0 }}
{{- if and $running (not $running.status.readyReplicas) (ne (int $founders) (int .root.Values.replicas)) }}
  {{- .root.Values.replicas }} since revision {{ .root.Release.Revision }}
{{- else }}
  {{- dig "spec" "template" "metadata" "annotations" "founders" "" $running }}
{{- end }}
{{- end }}
