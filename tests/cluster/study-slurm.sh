# shellcheck shell=bash
# study-slurm.sh - runs the job file for Slurm, kills a task, and submits the job again.
# shellcheck source=libstudy.sh
. /run/source/tests/cluster/libstudy.sh

submit() { sbatch --wait --array=1-3 --cpus-per-task=2 --output=/var/log/task-%A-%a.log /run/source/examples/sim/jobs/slurm.sh study; }

prepare_study
submit &
kill_one_task study
! wait $! || fail "the job passes although a task was killed"
expect_missing_runs
remember_results
submit
expect_reference_report
