"""Runs the reference server in the simulation, and exits with 1 if a run fails.

python -m tests.simulation [--runs N] [--seed FIRST]
python -m tests.simulation --plan FILE

The unchanged server runs on virtual time, an in-memory network, and a disk that forgets what was not fsynced. Each seed
determines three or five voters, perhaps an observer, and up to 16 faults:

- Processes: SIGKILL, SIGTERM and pauses, at any system call.
- Disks: slow fsyncs, a full disk, and power loss, which any subset of the unsynced sectors, sizes and names may
  survive.
- Network: partitions in one or both directions, delays, stalls, resets and small buffers.
- Clients: sessions that move, pause, close or are abandoned; pipelined and racing requests.

A run passes if all of these hold:

- A server's ACKs and epochs are durable when it sends them, and a create is durable on a quorum when a client can see
  it.
- All servers apply the same transactions in the same order, from which a sequential specification derives every reply,
  watch event and data tree.
- A server stops serving if it no longer hears from its leader, or from a quorum. It exits only for a full disk or a
  torn log.
- After the last fault, the ensemble serves again, and keeps its data through a final power loss.
- `validate` finds that the recording conforms and that committed proposals survive. It may report an outage after many
  restarts, and may be inconclusive about `ReadsExplained`.

The first run that fails is shrunk, and kept in .simulation/SEED/. To test the simulation itself, `--mutant NAME`
injects a bug from mutants.toml into the server. A test requires that each of these is caught.

The simulation has no standalone server, reconfiguration, quotas, clock steps, lost disks or corruption of fsynced data.
Unlike on Linux, the fsync after a failed one always writes the data, and the servers' event files always survive a
power loss.

The score in docs/accuracy.md is that of `--seed 47489730137`. Nearly all of its runs have a failover, and in about
half, a quorum loses power. Each bug of blind_mutants.toml got up to 200 fresh seeds. The language model that wrote
those bugs judged their harm from the code.

That page has the score of the first attempt on those bugs. The current simulation misses three, and catches a fourth
only with some seeds.
"""

import argparse
import secrets
import sys
from pathlib import Path

import msgspec

from tests.simulation.mutants import MUTANTS_FILE, apply_mutant, read_mutants
from zabcheck.checker import UsageError
from zabcheck.model.zookeeper.catalog.versions import FIXED, resolve_release


def main():
    parser = argparse.ArgumentParser(
        prog="python -m tests.simulation", description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument(
        "--runs", type=int, metavar="N", default=200, help="the number of seeds (default: 200)"
    )
    parser.add_argument("--seed", type=int, metavar="FIRST", help="the first seed (default: a fresh one)")
    parser.add_argument("--plan", type=Path, metavar="FILE", help="repeat the run of this plan.json")
    parser.add_argument("--jobs", type=int, metavar="N", help="parallel runs (default: one per CPU)")
    parser.add_argument("--keep-going", action="store_true", help="list all failures, and shrink none")
    parser.add_argument("--no-shrink", action="store_true", help="stop at the first failure")
    parser.add_argument(
        "--output", type=Path, metavar="DIR", default=Path(".simulation"), help="for failed runs"
    )
    parser.add_argument("--release", default=FIXED, help="give the server the protocol bugs of this release")
    parser.add_argument("--mutant", metavar="NAME", help="run this mutant of the server")
    parser.add_argument(
        "--mutants", type=Path, metavar="FILE", default=MUTANTS_FILE, help="where it is defined"
    )
    options = parser.parse_args()
    if options.runs < 1 or (options.jobs is not None and options.jobs < 1):
        parser.error("--runs and --jobs must be at least 1")
    try:
        options.output.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"--output: cannot create the directory {options.output}: {error.strerror}")
    if options.seed is None:
        options.seed = secrets.randbelow(10**12)
    if options.mutant:
        try:
            mutants = read_mutants(options.mutants)
            if options.mutant not in mutants:
                parser.error(f"{options.mutants} has no mutant {options.mutant!r}")
            apply_mutant(mutants[options.mutant])
        except (OSError, ValueError, msgspec.DecodeError) as error:
            parser.error(f"{options.mutants}: {error}")
    # These import the server, so a mutant must be applied first.
    from tests.simulation.campaign import run_saved_plan, run_seeds  # noqa: PLC0415
    from tests.simulation.plans import Plan  # noqa: PLC0415

    try:
        options.release, _ = resolve_release(options.release)
    except UsageError as error:
        parser.error(str(error))
    if not options.plan:
        return run_seeds(options)
    try:
        plan = Plan.from_json(options.plan.read_text(encoding="utf-8-sig"))
    except (OSError, ValueError, msgspec.DecodeError) as error:
        parser.error(f"cannot read the plan {options.plan}: {error}")
    return run_saved_plan(plan, options)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
