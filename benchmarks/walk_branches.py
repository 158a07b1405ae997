"""Lists the branches of ``protocol/`` that only the scopes of the standard suite take, or only the random walks.

python benchmarks/walk_branches.py [--seed 0] [--walks 2000]

The scopes take all branches except those in untaken_branches.toml, which a test checks. Requires `coverage`.

`make bench` omits this script, which is about accuracy.
"""

from __future__ import annotations

import argparse
import tomllib
from pathlib import Path

from _suite_coverage import Measurement, exclude_other_callers, list_branches, report_search, start_tracer

UNTAKEN = Path(__file__).parents[1] / "tests/model/zookeeper/untaken_branches.toml"


def main() -> None:
    """Take the walks under `coverage`, and print the differences."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--walks", type=int, default=2000)
    args = parser.parse_args()
    tracer = start_tracer()
    from _walks import prepare_walks  # noqa: PLC0415 - the package is imported after the measurement has started

    exclude_other_callers(tracer)
    _, walks = prepare_walks(args.seed)
    for number in range(1, args.walks + 1):
        walks.take_walk(number)
    tracer.stop()
    measurement = Measurement(states=0, seconds=0, goals=[], searched=report_search(tracer), executed={})
    is_taken = dict(list_branches([measurement]))
    groups = tomllib.loads(UNTAKEN.read_text(encoding="utf-8"))["group"]
    untaken = {name for group in groups for name in group["branches"]}
    for name, taken in is_taken.items():
        if taken == (name in untaken):
            print(f"only the {'walks' if taken else 'scopes'}: {name}")
    print(f"the walks take {sum(is_taken.values())} of {len(is_taken)} branches")


if __name__ == "__main__":
    main()
