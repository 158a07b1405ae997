"""Reproduce a discarded write that TRUNC leaves in the log. See zookeeper-trunc-after-snap.md.

python docs/found/zookeeper_trunc_after_snap.py bug|control [--jars /usr/share/java]
"""

from __future__ import annotations

import sys
from functools import partial
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from zookeeper_servers import Ensemble

DATA = b"never committed"


def run_scenario(ensemble: Ensemble, *, joins_late: bool) -> Verdict:
    """Let only server 1 log /t, and start an epoch without it. If ``joins_late``, it got the previous write by SNAP."""
    ensemble.bootstrap(disk_faults=True, voters=(2, 3) if joins_late else (1, 2, 3))
    client = ensemble.connect(3)
    ensemble.create(client, "/base")
    if joins_late:
        ensemble.start(1)
        ensemble.await_serving(1)
        if ensemble.has_logged(1, b"/base"):
            raise UndecidedError("server 1 received /base by DIFF, not by SNAP")

    for sid in (2, 3):
        ensemble.await_logged(sid, b"/base")
        ensemble.stall_log(sid)
    request = client.create_async("/t", DATA)
    ensemble.await_logged(1, DATA)
    ensemble.kill(1, 2, 3)
    print(f"create /t -> {ensemble.await_reply(request)}", flush=True)
    ensemble.disconnect_clients()
    ensemble.clear_disk_faults()

    ensemble.start(2, 3)
    ensemble.await_serving(2, 3)
    ensemble.start(1)
    ensemble.await_serving(1)
    is_logged = ensemble.has_logged(1, DATA)
    print(f"the log of server 1 {'still has' if is_logged else 'no longer has'} /t", flush=True)
    return judge(ensemble.find_holders("/t"), is_logged=is_logged)


def judge(holders: list[int], *, is_logged: bool) -> Verdict:
    """Judge the servers that have /t after recovery, and whether the log of server 1 still has it."""
    if holders != ([1] if is_logged else []):
        raise UndecidedError(f"servers {holders} have /t, which the log of server 1 does not explain")
    if holders:
        return Outcome.REPRODUCED, "only server 1 has /t, which was never committed"
    return Outcome.NOT_REPRODUCED, "every server discarded /t"


SCENARIOS = {
    "bug": partial(run_scenario, joins_late=True),
    "control": partial(run_scenario, joins_late=False),
}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce a discarded write that TRUNC after SNAP leaves in the log.", SCENARIOS))
