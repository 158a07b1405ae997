"""Performs a plan that leaves all servers stopped, and saves their files together with the clients' writes.

`run_plans` runs this module as a process, which reads a pickled `Job` from its standard input.
"""

from __future__ import annotations

import json
import pickle
import sys
from dataclasses import dataclass
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import HarnessError
from tests.real.diagnosis.observe import save_observation
from tests.real.diagnosis.random_operator.plan import Kind
from tests.real.diagnosis.random_operator.run import Runner
from tests.real.diagnosis.random_operator.truth import EVIDENCE_NAME
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.diagnosis.views import cut_to_last_start

if TYPE_CHECKING:
    from pathlib import Path

    from tests.real.diagnosis.observe import Job


@dataclass
class Znode:
    """A create that some disk still has. Paths are unique, whereas a restore can reuse zxids."""

    zxid: int
    copies: list[str]
    """the files of the evidence that contain it"""
    is_acknowledged: bool
    was_lost: bool
    """whether an epoch that was established after its creation, and before the outage, lacked it"""


@dataclass
class Outage:
    release: str
    voters: list[int]
    snap_count: int
    actions: list[str]
    has_restore: bool
    znodes: dict[str, Znode]


def load_outage(folder: Path) -> Outage:
    fields = json.loads((folder / OBSERVATION_NAME).read_text())
    return Outage(**fields | {"znodes": {path: Znode(**znode) for path, znode in fields["znodes"].items()}})


class OutageRunner(Runner):
    def finish(self, evidence: Path) -> Outage:
        acknowledged: dict[str, int] = {}
        for client in self.clients.values():
            client.is_closed = True
        for client in self.clients.values():
            client.join()
            if client.error:
                raise HarnessError(f"the client of server {client.server.sid} failed: {client.error!r}")
            acknowledged |= client.acknowledged
        self.read_logs()
        for path, zxid in acknowledged.items():
            if path not in self.transactions or self.transactions[path].zxid != zxid:
                raise HarnessError(f"{path} was acknowledged as {zxid:#x}, but no log showed it so")
        for sid in self.plan.final_members:
            self.copy_evidence(self.servers[sid], evidence / f"s{sid}")
            if self.plan.seed % 2:
                cut_to_last_start(evidence / f"s{sid}", self.servers[sid])
        epochs = [epoch for epoch in self.list_epochs() if epoch.state is not None]
        znodes = {
            path: Znode(
                txn.zxid,
                txn.copies,
                is_acknowledged=path in acknowledged,
                was_lost=any(e.established > txn.proposed and path not in e.state for e in epochs),
            )
            for path, txn in self.transactions.items()
            if path.startswith("/") and txn.copies
        }
        return Outage(
            self.release.version,
            list(self.plan.final_members),
            self.plan.snap_count,
            [f"{index}. {action}" for index, action in enumerate(self.plan.actions)],
            any(action.kind is Kind.RESTORE for action in self.plan.actions),
            znodes,
        )


def main(job: Job) -> None:
    job.prepare_loopback()
    save_observation(OutageRunner(job).run(job.target / EVIDENCE_NAME), job.target)


if __name__ == "__main__":
    main(pickle.load(sys.stdin.buffer))  # noqa: S301 - written by the parent process
