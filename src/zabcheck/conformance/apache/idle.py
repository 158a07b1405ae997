"""Ends a replay by running the servers until they are idle.

A step that changes no compared value agrees at once, even if the server rejected it. The later steps expose that.
After the last step, the model and the servers therefore deliver all packets and finish all queued work, without a new
election, and are still compared. A server that then has work left differs from the model.
"""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from zabcheck.conformance.divergence import Divergence, DivergenceKind

if TYPE_CHECKING:
    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.model.zookeeper.ensemble import State

# The work that a server does without a new election, request or fault. The first enabled transition is taken.
IDLE_TRANSITIONS = (
    "learner_continue_sync",
    "orphaned_log_thread_write",
    "log_thread_write",
    "commit_thread_apply",
    "learner_notice_end",
    "leader_notice_end",
    "learner_find_no_leader",
    "connect",
    "leader_process_followerinfo",
    "learner_process_leaderinfo",
    "leader_process_ackepoch",
    "leader_send_newleader",
    "learner_process_diff",
    "learner_process_trunc",
    "learner_process_snap",
    "learner_process_proposal",
    "learner_process_commit",
    "observer_process_inform",
    "learner_process_newleader",
    "learner_process_uptodate",
    "leader_process_ack",
)
# Breakpoints of a server's own threads, and of a leader's threads for one learner.
SERVER_WORK = ("leave", "restore", "save", "epoch", "acknowledge", "serve", "log", "orphan", "apply")
HANDLER_WORK = ("received", "written", "newleader", "send")


def list_unfinished_work(state: State, servers: Mapping[int, DebuggedServer]) -> Iterator[Divergence]:
    """Yield a divergence for each thread that is suspended before more work, although ``state`` is idle."""
    for sid, server in servers.items():
        hits = [server.find_hit(name) for name in SERVER_WORK]
        if state.servers[sid].is_leading:
            connected = [learner for learner, link in state.links[sid].items() if link.is_open]
            hits += [server.find_hit(name, learner) for name in HANDLER_WORK for learner in connected]
        for hit in filter(None, hits):
            yield Divergence(
                DivergenceKind.NOT_IDLE,
                f"server {sid} has work left, but the model has none ({server.suspended_summary})",
                hit.breakpoint.method,
            )
