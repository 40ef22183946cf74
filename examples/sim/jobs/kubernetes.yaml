# kubernetes.yaml - a sweep as an Indexed Job: twenty pods with fifty seeds each.
#
# Requires the image from packaging/container, and a ReadWriteMany volume claim named `results`.
#
#   kubectl apply -f examples/sim/jobs/kubernetes.yaml
#   ghostnet sim merge results/*.jsonl          # run this on the volume after all pods have finished
apiVersion: batch/v1
kind: Job
metadata:
  name: ghostnet-sim
spec:
  completionMode: Indexed
  completions: 20
  parallelism: 10
  backoffLimit: 3
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, runAsUser: 4747, runAsGroup: 4747, fsGroup: 4747, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: sweep
          image: ghostnet:latest
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          command: ["/bin/sh", "-c"]
          args:
            - |
              first=$((JOB_COMPLETION_INDEX * 50 + 1))
              ghostnet sim sweep churn --seeds "$first..$((first + 49))" -j 4 --json -q --plans /results \
                >"/results/$JOB_COMPLETION_INDEX.jsonl" || [ $? = 1 ]
          resources:
            requests: {cpu: "4", memory: 1Gi}
          volumeMounts:
            - {name: results, mountPath: /results}
      volumes:
        - name: results
          persistentVolumeClaim: {claimName: results}
