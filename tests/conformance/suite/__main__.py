"""Replays the stored suites on Apache's releases, and records in agreed.csv which traces agreed.

The releases must be in the cache of `make zookeeper-jars`.
"""

import argparse
import json
import subprocess
import sys

from tests.conformance.suite.agreement import compute_digest, load_digests, store_digests
from tests.conformance.suite.stored import list_traces, load_run
from tests.real.jars import CACHE
from zabcheck.conformance.apache.cds_archive import ensure_archive
from zabcheck.model.zookeeper.catalog.versions import TESTED_RELEASES


def replay(file, release, jars):
    """Return why the servers did not agree with a trace, or "" if they did."""
    command = [sys.executable, "-m", "zabcheck", "replay", file, "--on", "apache", "--release", release]
    command += ["--jars", jars, "--json", "-"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    report = json.loads(done.stdout or "{}")
    if done.returncode == 0 and report["runs"] == 1:
        return ""
    reasons = [
        *(difference["said"] for difference in report.get("differences", ())),
        *report.get("failed", ()),
    ]
    return "; ".join(reasons) or f"exit code {done.returncode}: {done.stderr.strip()}"


def replay_suite(release, *, only_outdated):
    """Replay the traces of a release, record each outcome at once, and return how many did not agree."""
    traces, failures = list_traces(release), 0
    ensure_archive(CACHE / release)
    for name, file in traces.items():
        digest = compute_digest(load_run(file, release))
        if only_outdated and load_digests().get((release, name)) == digest:
            continue
        problem = replay(file, release, CACHE / release)
        digests = load_digests() | {(release, name): digest}
        if problem:
            del digests[release, name]
            failures += 1
        store_digests(digests)
        print(f"{release} {name}: {problem or 'agrees'}", flush=True)  # noqa: T201
    store_digests(
        {key: each for key, each in load_digests().items() if key[0] != release or key[1] in traces}
    )
    return failures


def main(arguments=None):
    parser = argparse.ArgumentParser(prog="python -m tests.conformance.suite", description=__doc__)
    parser.add_argument(
        "--release", nargs="+", choices=TESTED_RELEASES, default=TESTED_RELEASES, help="default: all"
    )
    parser.add_argument("--outdated", action="store_true", help="skip the traces whose record is current")
    options = parser.parse_args(arguments)
    if missing := [release for release in options.release if not (CACHE / release).is_dir()]:
        parser.error(f'ZooKeeper is not installed: make zookeeper-jars RELEASES="{" ".join(missing)}"')
    try:
        failures = sum(replay_suite(release, only_outdated=options.outdated) for release in options.release)
    except KeyboardInterrupt:
        return 130
    return f"error: replays that did not agree: {failures}" if failures else 0


if __name__ == "__main__":
    sys.exit(main())
