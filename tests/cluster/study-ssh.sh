# shellcheck shell=bash
# study-ssh.sh - runs the job file for GNU parallel on two hosts, kills a task, and runs the file again.
# shellcheck source=libstudy.sh
. /run/source/tests/cluster/libstudy.sh

submit() { bash /run/source/examples/sim/jobs/parallel.sh study host1,host2 3; }

prepare_study
submit &
kill_one_task .
! wait $! || fail "the job passes although a task was killed"
expect_missing_runs
remember_results
submit
expect_reference_report
