"""Scores the rule for the replay of a fuzzy snapshot against ZooKeeper's own loader.

`interleavings` runs the scopes that Interleavings.java describes, on each build of `tests.real.jars`. `servers` runs
busy servers of the builds that have all three replay bugs, and keeps in FOLDER the files of each seed with an error.

Without a scope, `interleavings` enumerates all short histories. In `servers`, each remedy must restore the complete
tree, and a restart without it must be `diverged`.
"""

# ruff: noqa: T201

from __future__ import annotations

import argparse
import shutil
import sys
from itertools import product
from pathlib import Path

from tests.real.jars import draw_release, find_builds
from tests.real.loader.campaign import run_seed
from tests.real.loader.interleavings import LARGE_SCOPES, score_interleavings
from tests.real.loader.oracle import Score, get_rule_release
from zabcheck.model.zookeeper.catalog.unmodeled_bugs import UNLINKS_ZNODE
from zabcheck.model.zookeeper.catalog.versions import is_in_ranges

MAX_PRINTED_ERRORS = 3


def run_interleavings(builds, options):
    errors = 0
    for (release, jars), scope in product(builds.items(), options.scopes or LARGE_SCOPES):
        score = score_interleavings(jars, options.rule or get_rule_release(jars), [scope])
        print(
            f"{release}, {scope}: {score}",
            *sorted(score.errors, key=len)[:MAX_PRINTED_ERRORS],
            sep="\n",
            flush=True,
        )
        errors += len(score.errors)
    return errors


def run_servers(builds, options):
    score = Score()
    for seed in range(options.first_seed, options.first_seed + options.count):
        folder, known = options.folder.resolve() / str(seed), len(score.errors)
        shutil.rmtree(folder, ignore_errors=True)
        release, jars = draw_release(builds.items(), seed)
        description = run_seed(folder, jars, get_rule_release(jars), seed, score)
        print(f"{seed}: {release}, {description}", *score.errors[known:], sep="\n", flush=True)
        if len(score.errors) == known:
            shutil.rmtree(folder)
    print(score)
    return len(score.errors)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True)
    interleavings = commands.add_parser("interleavings")
    interleavings.add_argument(
        "scopes", nargs="*", help="such as 'drawn 0 1000'; default: those of the long tier"
    )
    interleavings.add_argument("--release", help="use only this build")
    interleavings.add_argument("--rule", help="the release to predict for, if the jars have backports")
    interleavings.set_defaults(run=run_interleavings, ranges="since 3.4.0")
    servers = commands.add_parser("servers")
    servers.add_argument("folder", type=Path)
    servers.add_argument("first_seed", type=int)
    servers.add_argument("count", type=int)
    servers.set_defaults(run=run_servers, release=None, ranges=UNLINKS_ZNODE.affects)
    options = parser.parse_args()
    builds = {
        release: jars
        for release, jars in find_builds().items()
        if options.release in (None, release) and is_in_ranges(get_rule_release(jars), options.ranges)
    }
    if not builds:
        parser.error("found no suitable release; get one with `make zookeeper-jars`")
    return int(options.run(builds, options) > 0)


if __name__ == "__main__":
    sys.exit(main())
