#!/bin/bash
# Submit from a directory that all nodes share:  sbatch search.sbatch zab --timeouts 4 --symmetry
# The result goes to the job's output and to result-JOB.json. A job that loses a rank is requeued up to three times.
#SBATCH --job-name=zabcheck
#SBATCH --nodes=4
#SBATCH --ntasks-per-node=8
#SBATCH --mem-per-cpu=4G
#SBATCH --requeue
#SBATCH --open-mode=append

checkpoint=search-$SLURM_JOB_ID.checkpoint result=result-$SLURM_JOB_ID.json
[ -e "$checkpoint" ] && set -- "$@" --resume "$checkpoint"
TERM=dumb mpirun -q "$(command -v zabcheck)" check "$@" \
    --no-liveness --max-memory "$((SLURM_MEM_PER_CPU * 9 / 10))M" --checkpoint "$checkpoint" --json "$result"
status=$?
if [ ! -e "$result" ] && [ $status != 2 ]; then
    [ "${SLURM_RESTART_COUNT:-0}" -lt 3 ] && scontrol requeue "$SLURM_JOB_ID"
    exit 3
fi
exit $status
