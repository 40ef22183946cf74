# shellcheck shell=bash
# study-kubernetes.sh - runs the job file for Kubernetes with three small pods, and kills a pod, which the Job replaces.
# shellcheck source=libstudy.sh
. /run/source/tests/cluster/libstudy.sh

prepare_study
chown -R 4747 study
claim_volume results "$PWD"
sed -e 's/\b20\b/3/' -e 's/cpu: "4", memory: 1Gi/cpu: 100m/' -e 's/"4"/"1"/' /run/source/examples/sim/jobs/kubernetes.yaml |
    kubectl apply -f - &
kill_one_task results/study
expect_missing_runs
remember_results
kubectl wait --for=condition=Complete --timeout=10m job/ghostnet-sim
[ "$(kubectl get job/ghostnet-sim -o 'jsonpath={.status.failed}')" = 1 ] || fail "expected exactly one failed pod"
expect_reference_report
