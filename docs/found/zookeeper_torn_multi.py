"""Reproduce a multi that an older release applies only in part. See zookeeper-torn-multi.md.

python docs/found/zookeeper_torn_multi.py SCENARIO --jars DIR [--old-jars /usr/share/java]
"""

from __future__ import annotations

import argparse
import sys
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError
from zookeeper_setup import build_classpath

# isort: split
# After zookeeper_servers, which reports a missing kazoo.
from kazoo.protocol.serialization import Create2, MultiHeader, Transaction

if TYPE_CHECKING:
    from collections.abc import Callable

    from zookeeper_servers import Ensemble

SERVERS = (1, 2, 3)


class Multi(Transaction):  # type: ignore[misc]  # kazoo has no types
    """A multi that may contain a create2, whose result kazoo cannot parse."""

    @classmethod
    def deserialize(cls, data: bytes, offset: int) -> list[bool]:
        """Return whether the multi succeeded."""
        return [MultiHeader.deserialize(data, offset)[0].type != -1]


def roll_back(ensemble: Ensemble, old_jars: Path, *, uses_create2: bool = True) -> Verdict:
    """Commit a multi, stop all servers, and start them with the old release."""
    old_classpath = build_classpath(old_jars)
    ensemble.bootstrap()
    commit_multi(ensemble, uses_create2=uses_create2)
    for sid in SERVERS:
        ensemble.await_logged(sid, b"/second")
    for sid in SERVERS:
        ensemble.stop(sid)
    ensemble.classpath = old_classpath
    ensemble.start(*SERVERS)
    ensemble.await_serving(*SERVERS)
    return read_multi(ensemble)


def mix(ensemble: Ensemble, old_jars: Path) -> Verdict:
    """Commit a multi while follower 1 runs the old release, as during a rolling upgrade."""
    old_classpath = build_classpath(old_jars)
    ensemble.bootstrap(voters=(2, 3))
    ensemble.classpath = old_classpath
    ensemble.start(1)
    ensemble.await_serving(1)
    commit_multi(ensemble)
    return read_multi(ensemble)


def resync(ensemble: Ensemble, old_jars: Path) -> Verdict:
    """Commit a multi, and roll back one server at a time without its files, as the page advises."""
    old_classpath = build_classpath(old_jars)
    ensemble.bootstrap()
    commit_multi(ensemble)
    ensemble.classpath = old_classpath
    for sid in SERVERS:
        ensemble.stop(sid)
        ensemble.await_leader()
        ensemble.move_files_aside(sid)
        ensemble.start(sid)
        ensemble.await_serving(*SERVERS)
    return read_multi(ensemble)


def upgrade(ensemble: Ensemble, old_jars: Path) -> Verdict:
    """Commit a multi with the old release, and upgrade one server at a time without clients, as the page advises."""
    new_classpath, ensemble.classpath = ensemble.classpath, build_classpath(old_jars)
    ensemble.bootstrap()
    commit_multi(ensemble)
    ensemble.classpath = new_classpath
    for sid in reversed(SERVERS):  # the leader first, so that a new leader can have an old follower
        ensemble.stop(sid)
        ensemble.start(sid)
        ensemble.await_serving(*SERVERS)
    return read_multi(ensemble)


def commit_multi(ensemble: Ensemble, *, uses_create2: bool = True) -> None:
    """Create /first with create and /second with create2, in one multi."""
    client = ensemble.connect(3)
    transaction = client.transaction()
    transaction.create("/first", b"acknowledged")
    transaction.create("/second", b"acknowledged")
    first, second = transaction.operations
    request = client.handler.async_result()
    client._call(Multi([first, Create2(*second) if uses_create2 else second]), request)  # noqa: SLF001
    if (reply := ensemble.await_reply(request)) != [True]:
        raise UndecidedError(f"the multi failed with {reply}; --jars needs the newer release")
    print(f"multi(create /first, {'create2' if uses_create2 else 'create'} /second) -> ok", flush=True)
    ensemble.disconnect_clients()


def read_multi(ensemble: Ensemble) -> Verdict:
    """Print each server's release, and judge its copy of the multi."""
    print("releases:", *map(ensemble.query_version, SERVERS), flush=True)
    return judge(ensemble.find_holders("/first"), ensemble.find_holders("/second"))


def judge(first: list[int], second: list[int]) -> Verdict:
    """Judge the servers that have /first, and those that have /second."""
    if first != list(SERVERS):
        raise UndecidedError(f"only servers {first} have the first half of the multi")
    if torn := [sid for sid in SERVERS if sid not in second]:
        return Outcome.REPRODUCED, f"servers {torn} have only half of an acknowledged multi"
    return Outcome.NOT_REPRODUCED, "every server has the whole multi"


SCENARIOS: dict[str, Callable[..., Verdict]] = {
    "rollback": roll_back,
    "mixed": mix,
    "control": partial(roll_back, uses_create2=False),
    "resync": resync,
    "upgrade": upgrade,
}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument(
        "--old-jars",
        type=Path,
        default=Path("/usr/share/java"),
        metavar="DIR",
        help="directory with the jars of the older release (default: %(default)s)",
    )
    jars = parser.parse_known_args()[0].old_jars
    scenarios = {name: partial(scenario, old_jars=jars) for name, scenario in SCENARIOS.items()}
    sys.exit(run_script("Reproduce a multi torn by an older release.", scenarios, parents=[parser]))
