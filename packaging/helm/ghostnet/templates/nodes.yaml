{{- $v := .Values }}
{{- $known := list "image" "imagePullPolicy" "kind" "replicas" "storage" "storageClass" "ownerStorage" "secret" "space" "ticket" "folder" "tokens" "podMonitor" "settings" "podSecurityContext" "resources" "podSpec" "ownerPodSpec" "global" "enabled" }}
{{- range keys $v }}{{ if not (has . $known) }}{{ fail (printf "%s: unknown value. See the chart's values.yaml" .) }}{{ end }}{{ end }}
{{- if not (has $v.kind (list "StatefulSet" "DaemonSet")) }}{{ fail "kind: expected StatefulSet or DaemonSet" }}{{ end }}
{{- if lt (int $v.replicas) 1 }}{{ fail "replicas: expected at least 1" }}{{ end }}
{{- if eq $v.ticket "owner.ticket" }}{{ fail "ticket: expected a write or read ticket, because only one pod may own the space" }}{{ end }}
{{- if and $v.space (not $v.ownerStorage) }}{{ fail "ownerStorage: expected a size, because a space needs at least one volume" }}{{ end }}
{{- with $v.settings.listen }}{{ if not (contains "4747" (toJson .)) }}{{ fail "settings.listen: expected port 4747" }}{{ end }}{{ end }}
{{- /* The owner has its own StatefulSet, because all pods of one workload mount the same files. */}}
{{- range $isOwner := ternary (list false true) (list false) $v.space }}
{{- $kind := ternary "StatefulSet" $v.kind $isOwner }}
{{- $storage := and (eq $kind "StatefulSet") (ternary $v.ownerStorage $v.storage $isOwner) }}
{{- /* Kubernetes refuses to change a selector, so no tool can move a running fleet to another network pod by pod. */}}
{{- $generation := dig "network-generation" 1 $v.settings | int | toString }}
{{- $labels := printf "{app: %s%s%s}" $.Release.Name (ternary ", role: owner" "" $isOwner) (ternary (print ", generation: " (quote $generation)) "" $v.space) }}
{{- $settings := dict "bootstrap" (printf "%s:4747" $.Release.Name) }}
{{- $files := dict "network-key" "network.key" }}
{{- /* With api.token, every pod and client could request the owner's ticket from the owner. */}}
{{- $servesClients := and $v.tokens (or (not $isOwner) (and (eq $v.kind "StatefulSet") (eq (int $v.replicas) 1))) }}
{{- if $servesClients }}{{ $files = set $files "api-token" "api.token" }}{{ end }}
{{- if $v.tokens }}{{ $files = set $files "api-read-token" "read.token" }}{{ end }}
{{- if $isOwner }}
{{- $files = merge $files (dict "identity" "identity.key" "join-space" "owner.ticket") }}
{{- else if $v.space }}{{ $files = set $files "join-space" $v.ticket }}{{ end }}
{{- with $v.folder }}
{{- if not (hasPrefix "/data/" (clean .)) }}{{ fail "folder: expected a directory below /data" }}{{ end }}
{{- if hasPrefix "/data/ghostnet/" (print (clean .) "/") }}{{ fail "folder: expected a directory outside of /data/ghostnet" }}{{ end }}
{{- if not $v.space }}{{ fail "folder requires space" }}{{ end }}
{{- $files = set $files "join-folder" (print "folder-" (ternary "owner.ticket" $v.ticket $isOwner)) }}
{{- $settings = set $settings "folder-path" . }}
{{- end }}
{{- if not $storage }}{{ $settings = set $settings "ephemeral" "yes" }}{{ end }}
{{- /* The owner stays in its network, so new pods in another network never become ready. */}}
{{- if $v.space }}{{ $settings = set $settings "network-generation" 1 }}{{ end }}
{{- $running := and (not $isOwner) (lookup "apps/v1" $kind $.Release.Namespace $.Release.Name) }}
{{- $advice := "Stop the fleet as the recipe 'Deploy a fleet' shows, and repeat this command" }}
{{- range list "space" "folder" }}
{{- if and $running (get $v .) (not (contains (print "GHOSTNET_SET_JOIN_" (upper .)) (toJson $running.spec))) }}
{{- fail (printf "a rolling update cannot add a %s, because no pod is ready until all pods have joined. %s" . $advice) }}
{{- end }}
{{- end }}
{{- if and $running $v.space (ne $generation (dig "generation" "" $running.spec.selector.matchLabels)) }}
{{- fail (print "a rolling update cannot change network-generation, because the old pods could not deliver their writes. " $advice) }}
{{- end }}
{{- /* The pods of a DaemonSet stop together if it moves, so the owner must keep running to receive their last writes. */}}
{{- $podSpec := deepCopy ($v.podSpec | default dict) }}
{{- $placement := pick $podSpec "nodeSelector" "nodeName" "affinity" "tolerations" }}
{{- if and $isOwner (eq $v.kind "DaemonSet") }}{{ range keys $placement }}{{ $podSpec = unset $podSpec . }}{{ end }}{{ end }}
{{- if $isOwner }}{{ $podSpec = mergeOverwrite $podSpec ($v.ownerPodSpec | default dict) }}{{ end }}
{{- $placement = toJson $placement | sha256sum }}
{{- if and $running $v.space (eq $kind "DaemonSet") (ne $placement (dig "metadata" "annotations" "placement" "" $running)) }}
{{- $owner := lookup "v1" "Pod" $.Release.Namespace (print $.Release.Name "-owner-0") }}
{{- $container := dig "status" "containerStatuses" (list dict) $owner | first }}
{{- if or (not $container.started) (ne $v.image (first $owner.spec.containers).image) }}
{{- fail "podSpec: a DaemonSet can move only while the owner keeps running, because the owner must receive the last writes. Start the owner or change the image first, in an update that keeps the pods on their machines" }}
{{- end }}
{{- end }}
{{- if and $running $v.space (eq $kind "StatefulSet") }}
{{- if and (le (int $v.replicas) (int $running.spec.replicas)) (ne $v.image (first $running.spec.template.spec.containers).image) }}
{{- fail "one update cannot both reduce replicas and change the image, because the surplus pods could stop while the others restart, and keep the last writes. Use two updates" }}
{{- end }}
{{- end }}
{{- range $key, $file := $files }}{{ $settings = set $settings $key (print "/secret/" $file) }}{{ end }}
---
apiVersion: apps/v1
kind: {{ $kind }}
metadata:
  name: {{ $.Release.Name }}{{ if $isOwner }}-owner{{ end }}
  {{- if eq $kind "DaemonSet" }}
  annotations: {placement: {{ quote $placement }}}
  {{- end }}
spec:
  {{- if eq $kind "StatefulSet" }}
  serviceName: {{ $.Release.Name }}
  replicas: {{ ternary 1 (sub $v.replicas (ternary 1 0 $v.space)) $isOwner }}
  podManagementPolicy: Parallel
  {{- end }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ if $servesClients }}{{ trimSuffix "}" $labels }}, api: clients}{{ else }}{{ $labels }}{{ end }}
      {{- if $isOwner }}
      {{- /* Scaling restarts only an owner that is not ready. A ready owner must run to receive the departures. */}}
      {{- $owner := lookup "apps/v1" $kind $.Release.Namespace (print $.Release.Name "-owner") }}
      {{- $kept := and (dig "status" "readyReplicas" 0 $owner) (dig "spec" "template" "metadata" "annotations" "founders" "" $owner) }}
      annotations: {founders: {{ $kept | default $v.replicas | quote }}}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60 # A node without a volume needs up to 55 s to deliver its data.
      securityContext: {{- toYaml $v.podSecurityContext | nindent 8 }}
      {{- with $podSpec }}{{ toYaml . | nindent 6 }}{{ end }}
      containers:
        - name: node
          image: {{ $v.image }}
          {{- with $v.imagePullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          {{- if $isOwner }}
          envFrom: [{configMapRef: {name: {{ $.Release.Name }}-owner}}]
          {{- end }}
          env:
            {{- range $key, $value := mergeOverwrite $settings $v.settings }}
            {{- if kindIs "invalid" $value }}{{ continue }}{{ end }}
            {{- if kindIs "float64" $value }}{{ $value = toJson $value }}{{ end }}
            {{- if kindIs "bool" $value }}{{ $value = ternary "on" "off" $value }}{{ end }}{{/* YAML reads off as false. */}}
            - {name: GHOSTNET_SET_{{ regexReplaceAll "[.-]" $key "_" | upper }}, value: {{ join "\n" $value | quote }}}
            {{- end }}
          ports: [{containerPort: 4747, protocol: UDP}, {name: api, containerPort: {{ splitList ":" $v.settings.api | last }}}]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          startupProbe: {httpGet: {path: /healthz, port: api}, timeoutSeconds: 5, periodSeconds: 1, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /healthz, port: api}, timeoutSeconds: 5, periodSeconds: 60}
          readinessProbe: {httpGet: {path: /readyz, port: api}, timeoutSeconds: 5, periodSeconds: 2}
          resources: {{- toYaml $v.resources | nindent 12 }}
          volumeMounts: [{name: data, mountPath: /data}, {name: key, mountPath: /secret, readOnly: true}]
      volumes:
        - name: key
          secret:
            secretName: {{ $v.secret }}
            defaultMode: 0400
            items:
              {{- range $files }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
  {{- if not $storage }}
        - {name: data, emptyDir: {}}
  {{- else }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ $storage }}}}
        {{- with $v.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
  {{- end }}
{{- end }}
