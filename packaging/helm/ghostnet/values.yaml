# The manual's recipe "Deploy a fleet" shows how to use this chart.

image: ghostnet # Build packaging/container/Dockerfile, and push the image to your registry.
imagePullPolicy: ""

kind: StatefulSet # A DaemonSet runs a node without a volume on each machine.
replicas: 3 # The number of nodes, including the owner. For a DaemonSet, give the number of machines plus one.
storage: 5Gi # The size of each new volume. With "", only the owner has a volume.
storageClass: ""
ownerStorage: 5Gi

secret: ghostnet # The existing Secret with the files from `ghostnet secrets`. Each pod mounts only the files that it uses.
space: true # The pod RELEASE-owner-0 gets owner.ticket and identity.key, and the other pods get `ticket`.
ticket: write.ticket
folder: "" # A directory below /data that all nodes sync, with the tickets from `ghostnet secrets DIR folder`. The path cannot change later.
tokens: true # All nodes accept read.token. All but the owner accept api.token, and the Service RELEASE-api leads to the ready ones.
podMonitor: false # Lets the Prometheus Operator scrape /metrics with read.token.

settings: # Any key of `ghostnet config set`, with a value or a list of values. Keep the spelling of these two keys.
  network: team
  api: 0.0.0.0:4780 # In an IPv6 cluster, use "[::]:4780".

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 4747
  runAsGroup: 4747
  fsGroup: 4747
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 1Gi}
podSpec: {} # Further fields of each pod, such as nodeSelector, tolerations, affinity or imagePullSecrets.
ownerPodSpec: {} # Further fields of the owner. With a DaemonSet, the owner does not inherit nodeSelector, nodeName, affinity or tolerations.
