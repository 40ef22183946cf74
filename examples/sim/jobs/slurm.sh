#!/bin/bash
#SBATCH --job-name=ghostnet-sim
#SBATCH --array=1-20
#SBATCH --cpus-per-task=4
#SBATCH --time=02:00:00
# slurm.sh DIR - runs a sweep as an array job. DIR must be on a file system that all nodes share.
#
#   ghostnet sim sweep churn --seeds 1..1000 --out study --prepare
#   sbatch --wait slurm.sh study
#   ghostnet sim report study
#
# If runs are missing, for example because of the time limit, submit the whole array again.
exec ghostnet sim sweep --out "$1" --shard "$SLURM_ARRAY_TASK_ID/$SLURM_ARRAY_TASK_COUNT" --jobs "$SLURM_CPUS_PER_TASK"
