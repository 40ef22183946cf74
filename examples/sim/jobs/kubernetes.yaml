# kubernetes.yaml - runs a sweep as an indexed Job, on Kubernetes 1.29 or later.
#
# Requires the image from packaging/container, and a ReadWriteMany volume claim named `results` that user 4747 can write to.
# Run the two ghostnet commands in the root of that volume.
#
#   ghostnet sim sweep churn --seeds 1..1000 --out study --prepare
#   kubectl apply -f kubernetes.yaml
#   ghostnet sim report study
#
# A pod that is killed is replaced, and the new pod does the missing runs.
apiVersion: batch/v1
kind: Job
metadata:
  name: ghostnet-sim
spec:
  completionMode: Indexed
  completions: 20 # The number after --shard must be the same.
  parallelism: 10
  backoffLimitPerIndex: 3
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, runAsUser: 4747, runAsGroup: 4747, fsGroup: 4747, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: sweep
          image: ghostnet:latest
          imagePullPolicy: IfNotPresent
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          command: [ghostnet, sim, sweep, --out, /results/study, --shard, "$(JOB_COMPLETION_INDEX)/20", --jobs, "4"]
          resources:
            requests: {cpu: "4", memory: 1Gi}
          volumeMounts:
            - {name: results, mountPath: /results}
      volumes:
        - name: results
          persistentVolumeClaim: {claimName: results}
