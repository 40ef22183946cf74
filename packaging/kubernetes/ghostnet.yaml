# A private network of three ghostnet nodes with persistent identities. Build the image from packaging/container, push it
# to a registry that your cluster can reach, and set `image` to its name.
#
#   kubectl create secret generic ghostnet --from-file=network.key   # ghostnet network new-key network.key
#   kubectl apply -f ghostnet.yaml
#
# `tests/lint/helm.sh --write` generates this file from the chart in packaging/helm, which also sets up a space and API tokens.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ghostnet
  labels:
    app: ghostnet
    app.kubernetes.io/instance: ghostnet
    app.kubernetes.io/name: ghostnet
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # Crashing pods must not block a drain.
  selector:
    matchLabels: {app: ghostnet}
---
apiVersion: v1
kind: Service
metadata:
  name: ghostnet
  labels:
    app: ghostnet
    app.kubernetes.io/instance: ghostnet
    app.kubernetes.io/name: ghostnet
    role: peers
spec:
  clusterIP: None # The Service is headless, because each pod is a distinct peer.
  publishNotReadyAddresses: true # Pods must resolve each other before they are ready.
  selector: {app: ghostnet}
  ports:
    - {name: peers, port: 4747, protocol: UDP}
    - {name: api, port: 4780}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ghostnet
  labels:
    app: ghostnet
    app.kubernetes.io/instance: ghostnet
    app.kubernetes.io/name: ghostnet
  annotations:
    volume: 5Gi
spec:
  serviceName: ghostnet
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: ghostnet
  template:
    metadata:
      labels:
        app: ghostnet
        app.kubernetes.io/instance: ghostnet
        app.kubernetes.io/name: ghostnet
      annotations:
        kubectl.kubernetes.io/default-container: node
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app: ghostnet
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 4747
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 4747
        runAsNonRoot: true
        runAsUser: 4747
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 60
      containers:
        - name: node
          image: ghostnet
          env:
            - {name: GHOSTNET_SET_API, value: "0.0.0.0:4780"}
            - {name: GHOSTNET_SET_BOOTSTRAP, value: "ghostnet:4747"}
            - {name: GHOSTNET_SET_NETWORK, value: "team"}
            - {name: GHOSTNET_SET_NETWORK_KEY, value: "/secret/network.key"}
          ports:
            - {containerPort: 4747, protocol: UDP}
            - {name: api, containerPort: 4780}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          startupProbe: {httpGet: {path: /healthz, port: api}, timeoutSeconds: 5, periodSeconds: 1, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /healthz, port: api}, timeoutSeconds: 60, periodSeconds: 60, failureThreshold: 5}
          readinessProbe: {httpGet: {path: /readyz, port: api}, timeoutSeconds: 5, periodSeconds: 2}
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 50m
              memory: 64Mi
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: key, mountPath: /secret, readOnly: true}
      volumes:
        - name: key
          secret:
            secretName: ghostnet
            defaultMode: 0400
            items:
              - {key: network.key, path: network.key}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 5Gi}}
