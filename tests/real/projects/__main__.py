"""Check the ZooKeeper code of eight projects, unchanged: python -m tests.real.projects PACKAGES [HARNESS...].

PACKAGES is the directory into which requirements/projects.txt was installed; ``make test-projects`` does both. Each
harness is checked with two clients and one fault of each kind in turn.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

FOLDER = Path(__file__).parent
MAX_CPU_SECONDS = 120
FAULTS = {
    "loss": ("--losses=1", "--expiries=0", "--request-timeouts=0"),
    "expiry": ("--losses=0", "--expiries=1", "--request-timeouts=0"),
}

# By harness and fault: "holds" or the violated properties. Only the bugs in
# docs/found/patroni.md were confirmed on a server; the other violations are results of the model.
EXPECTED = {
    "patroni_config": {"loss": "AsExpected", "expiry": "AsExpected"},
    "patroni_leader": {"loss": "holds", "expiry": "MutualExclusion"},
    "tooz_lock": {"loss": "Deadlock", "expiry": "holds"},
    "salt_semaphore": {"loss": "Deadlock", "expiry": "MutualExclusion, Deadlock"},
    "zuul_lock": {"loss": "Deadlock", "expiry": "holds"},
    "service_registry_lock": {"loss": "holds", "expiry": "MutualExclusion"},
    "taskflow_claim": {"loss": "holds", "expiry": "holds"},
    "nodepool_lock": {"loss": "Deadlock", "expiry": "MutualExclusion"},
    "pykafka_balance": {"loss": "holds", "expiry": "holds"},
}


def limit_cpu_time() -> None:
    resource.setrlimit(resource.RLIMIT_CPU, (MAX_CPU_SECONDS, MAX_CPU_SECONDS))


def get_child_cpu_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system


def check(harness: str, fault: str, packages: Path) -> tuple[str, float]:
    """Return the violated property, the verdict or the error, and the CPU seconds."""
    # Only the subprocess sees the projects, because Zuul installs a package named "tests".
    path = os.pathsep.join(filter(None, (os.environ.get("PYTHONPATH"), str(packages))))
    command = [
        "zabcheck",
        "check",
        str(FOLDER / f"{harness}.py"),
        *FAULTS[fault],
        "--workers=1",
        "--no-cache",
    ]
    started = get_child_cpu_seconds()
    process = subprocess.run(
        [sys.executable, "-m", *command, "--json", "-"],
        env={**os.environ, "PYTHONPATH": path},
        capture_output=True,
        text=True,
        check=False,
        preexec_fn=limit_cpu_time,
    )
    seconds = get_child_cpu_seconds() - started
    if process.returncode not in (0, 1):
        return f"no verdict (status {process.returncode}): {process.stderr[-400:]}", seconds
    result = json.loads(process.stdout)
    violated = [name for name, verdict in result["properties"].items() if verdict == "violated"]
    return ", ".join(violated) or result["verdict"], seconds


def count_failures(harnesses: list[str], packages: Path) -> int:
    """Check each harness with each fault, print the answers, and return the number of unexpected ones."""
    failures = 0
    for harness in harnesses:
        for fault, expected in EXPECTED[harness].items():
            answer, seconds = check(harness, fault, packages)
            failures += answer != expected
            remark = "" if answer == expected else f"; expected {expected}"
            sys.stdout.write(f"{harness}, one {fault}: {answer} in {seconds:.0f} CPU seconds{remark}\n")
            sys.stdout.flush()
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("packages", type=Path)
    parser.add_argument("harnesses", nargs="*", default=list(EXPECTED))
    args = parser.parse_args()
    with TemporaryDirectory() as folder:
        # The checker recognizes installed packages by this name, and reports the harness's lines instead of theirs.
        packages = Path(folder, "site-packages")
        packages.symlink_to(args.packages.absolute())
        return int(count_failures(args.harnesses, packages) > 0)


if __name__ == "__main__":
    sys.exit(main())
