# A private network of three ghostnet nodes with persistent identities. Build the image from packaging/container, push it
# to a registry that your cluster can reach, and set `image` to its name.
#
#   kubectl create secret generic ghostnet --from-file=network.key   # ghostnet network new-key network.key
#   kubectl apply -f ghostnet.yaml
#
# Each pod has a stable DNS name, and a volume that stores its identity. The pods bootstrap through the Service's name,
# which has all of their addresses. A pod that cannot join is not ready, so a rollout stops there. The API listens on port 4780
# for the readiness probe, and needs a token for access to the node. In an IPv6 cluster, use --api [::]:4780.
# To accept peers from outside the cluster, give each pod its own public UDP port and pass that address with --announce.
#
# This manifest was tested on a single-machine Kubernetes 1.34 cluster with the "restricted" pod security level. Nodes kept
# their identities when pods were deleted, and during a rolling upgrade. Larger clusters were not tested. The bootstrap name and
# the readiness probe were tested only with nodes in network namespaces.
apiVersion: v1
kind: Service
metadata:
  name: ghostnet
spec:
  clusterIP: None # The service is headless, because each pod is a distinct peer.
  publishNotReadyAddresses: true # Pods must resolve each other before they are ready.
  selector: {app: ghostnet}
  ports: [{name: peers, port: 4747, protocol: UDP}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ghostnet
spec:
  serviceName: ghostnet
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: ghostnet}
  template:
    metadata:
      labels: {app: ghostnet}
    spec:
      terminationGracePeriodSeconds: 10 # A node shuts down within 5 s.
      securityContext:
        {runAsNonRoot: true, runAsUser: 4747, runAsGroup: 4747, fsGroup: 4747, seccompProfile: {type: RuntimeDefault},
         fsGroupChangePolicy: OnRootMismatch} # The default policy makes the identity group-readable, and the node then refuses to start.
      containers:
        - name: node
          image: ghostnet
          args: [--network, team, --network-key, /secret/network.key, --bootstrap, "ghostnet:4747", --api, "0.0.0.0:4780"]
          ports: [{containerPort: 4747, protocol: UDP}, {name: api, containerPort: 4780}]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          startupProbe: {exec: {command: [ghostnet, status, -q]}, timeoutSeconds: 5, failureThreshold: 30}
          livenessProbe: {exec: {command: [ghostnet, status, -q]}, timeoutSeconds: 5, periodSeconds: 60}
          readinessProbe: {httpGet: {path: /readyz, port: api}, timeoutSeconds: 5, periodSeconds: 5}
          resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 1Gi}}
          volumeMounts: [{name: data, mountPath: /data}, {name: key, mountPath: /secret, readOnly: true}]
      volumes: [{name: key, secret: {secretName: ghostnet, defaultMode: 0400}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
