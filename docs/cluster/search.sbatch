#!/bin/bash
# From a folder that all nodes share:  sbatch search.sbatch zab --timeouts 4 --symmetry
#SBATCH --job-name=zabcheck
#SBATCH --nodes=4
#SBATCH --ntasks-per-node=8
#SBATCH --mem-per-cpu=4G
#SBATCH --requeue

checkpoint=search-$SLURM_JOB_ID.checkpoint
[ -e "$checkpoint" ] && set -- "$@" --resume "$checkpoint"
TERM=dumb exec mpirun -q "$(command -v zabcheck)" check "$@" \
    --no-liveness --max-memory 3G --checkpoint "$checkpoint" --json "result-$SLURM_JOB_ID.json"
