"""The preset ``disks``: the servers start from every combination of generated data directories.

Servers 1 and 3 are a quorum with the whole committed history, and server 2 may lag. By default, server 1 never starts.
With ``--absent 0`` it does, and has one more proposal. The first steps choose the directories, so a trace shows them.

The directories may be unreachable, so the preset accepts no real release, and ``replay`` takes its traces on the model
only.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker import UsageError, choose, narrate, option, override_default, require
from zabcheck.checker.dsl.report_data import Remark, RemarkKind
from zabcheck.checker.dsl.scope import format_flag
from zabcheck.model import DISKS, UNREACHABLE
from zabcheck.model.formatting import format_count, format_log
from zabcheck.model.zookeeper import directories
from zabcheck.model.zookeeper import model as zookeeper
from zabcheck.model.zookeeper.bounds import describe_bounds
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.model.zookeeper.directories import LATEST_EPOCH
from zabcheck.model.zookeeper.ensemble import State, initial
from zabcheck.model.zookeeper.scope import Scope, describe_release
from zabcheck.model.zookeeper.state.log import make_log
from zabcheck.model.zookeeper.state.storage import Files
from zabcheck.model.zookeeper.transitions import faults

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import ViolationContext

AHEAD, LAGGING, COMPLETE = 1, 2, 3
# The options whose defaults the generated directories depend on.
_CONSTANT_OPTIONS = (
    *("servers", "observers", "reconfigurations", "history", "counter"),
    *("election", "storage", "phases", "start"),
)


@dataclass(frozen=True)
class DiskScope(Scope):
    """The bounds of ``disks``."""

    absent: int = override_default(Scope, "absent", 1)
    history: int = override_default(Scope, "history", 0)
    transactions: int = override_default(Scope, "transactions", 0)
    epochs: int = option(
        LATEST_EPOCH + 3, "highest epoch that a leader may propose", minimum=LATEST_EPOCH + 1
    )
    crashes: int = override_default(Scope, "crashes", 0)
    window: int = override_default(Scope, "window", 3)
    grain: str = override_default(Scope, "grain", "coarse")
    storage: str = override_default(Scope, "storage", "fine")
    release: str = override_default(Scope, "release", FIXED)
    commits: int = option(3, "maximum number of committed transactions in the generated directories")

    @property
    def first_epoch(self) -> int:
        """The epoch after those of the generated directories."""
        return LATEST_EPOCH + 1

    @property
    def overwrites_snapshots(self) -> bool:
        """False, because a generated directory has no older snapshot to fall back to."""
        return False


@dataclass
class DiskState(State):
    """The ensemble, and the server that gets its directory next."""

    scope: DiskScope
    loading: int | None = COMPLETE


model = zookeeper.make_preset(DISKS, "synchronization from generated data directories", DiskScope)
model.transitions = dict(model.transitions)
model.properties["CommittedLogCurrent"] = replace(model.properties["CommittedLogCurrent"], opt_in=False)
# The usual coverage goals need a write. Here the directories have the commits and the discarded proposals.
for _name, _goal in (("P1s", "Diff"), ("P2", "Trunc")):
    model.properties[_name] = replace(model.properties[_name], exercised_by=_goal)
model.properties["SequenceDelivered"] = replace(
    model.properties["SequenceDelivered"], reached_with={"transactions": 1}
)
# The bounds that expose a variant in `zookeeper` do not apply here.
model.variants = {name: replace(each, needs={}, caught_by=()) for name, each in model.variants.items()}
# Neither abstract Zab nor a server can start from these directories.
model.base, model.expects_unfired_transitions = model, True


@model.called("release")
def describe_subject(scope: DiskScope) -> str:
    """Put the caveat in the verdict, which also titles the diagrams, a replay and a written test."""
    return describe_release(scope).replace(
        "ZooKeeper", "ZooKeeper (on generated, possibly unreachable disks)"
    )


@model.initial
def build_stopped_ensemble(scope: DiskScope) -> DiskState:
    """Build the state in which all servers are down, with empty disks."""
    if scope.release != FIXED:
        raise UsageError(
            f"generated directories may be unreachable, so they are no evidence against ZooKeeper {scope.release}",
            hint=f"omit --release, or run `zabcheck check --release {scope.release}`",
        )
    changed = [name for name in _CONSTANT_OPTIONS if getattr(scope, name) != getattr(DiskScope, name)]
    if scope.quorum_system or changed:
        flag = "--quorum" if scope.quorum_system else format_flag(changed[0])
        raise UsageError(f"{flag} does not apply to the model '{DISKS}'", hint=f"omit {flag}")
    state = DiskState(**vars(initial(scope)))
    for sid in scope.sids:
        faults.halt(state, sid)
    return state


@model.transition(over=lambda _scope: (COMPLETE,))
def generate_history(state: DiskState, server: int) -> None:
    """A server gets a generated directory that has a whole committed history."""
    require(state.loading == server)
    history, ghosts = choose(directories.list_histories(state.scope.commits)), state.ghosts
    ghosts.established_epoch, ghosts.initial_history = LATEST_EPOCH, make_log(*history)
    ghosts.led.value = frozenset(range(1, LATEST_EPOCH + 1))
    ghosts.set_committed(ghosts.initial_history)
    ghosts.proposed.value = directories.collect_proposals(history)
    narrate(lambda: f"epoch {LATEST_EPOCH} was established with {format_log(history)}")
    _install(state, AHEAD, Files(ghosts.initial_history), LATEST_EPOCH)
    _install_generated(state, server, choose(directories.list_complete_directories(history)), LATEST_EPOCH)
    state.loading = LAGGING


@model.transition(over=lambda _scope: (LAGGING,))
def generate_lag(state: DiskState, server: int) -> None:
    """A server gets a generated directory that may lack commits, or have discarded proposals."""
    require(state.loading == server)
    files = choose(directories.list_lagging_directories(state.ghosts.initial_history.txns))
    _install_generated(state, server, files, max(files.records.zxid, files.snapshot_zxid).epoch)
    state.loading = None if AHEAD in state.scope.missing else AHEAD


@model.transition(over=lambda _scope: (AHEAD,))
def generate_proposal(state: DiskState, server: int) -> None:
    """A server gets a generated directory with the committed history, and a proposal that no other has."""
    require(state.loading == server)
    files = choose(directories.list_leading_directories(state.ghosts.initial_history.txns))
    _install_generated(state, server, files, LATEST_EPOCH)
    state.ghosts.proposed.add(directories.UNDECIDED_PROPOSAL)
    state.loading = None


def _install(state: DiskState, server: int, files: Files, epoch: int) -> None:
    me = state.servers[server]
    me.accepted_epoch, me.current_epoch, me.disk.value = epoch, epoch, files.restore()


def _install_generated(state: DiskState, server: int, files: Files, epoch: int) -> None:
    narrate(
        lambda: (
            f"server {server} gets a generated directory of epoch {epoch}: log {format_log(files.records)}, "
            f"snapshot {format_log(files.snapshot)} at {files.snapshot_zxid}"
        )
    )
    _install(state, server, files, epoch)


def restart(state: DiskState, server: int) -> None:
    """A stopped server starts, once all have their directories."""
    require(state.loading is None)
    faults.restart(state, server)


model.transitions["restart"] = replace(model.transitions["restart"], function=restart)
if _lifecycle := model.lifecycle_spec:
    model.lifecycle_spec = replace(
        _lifecycle, always_shown=frozenset(model.transitions.keys() - zookeeper.transitions.keys())
    )


@model.remarks
def warn_of_generated_start(_scope: DiskScope, violated: ViolationContext[Any] | None) -> Iterator[Remark]:
    """Qualify a counterexample. It names no known bug, which would count against the releases that have the bug."""
    if violated:
        yield Remark(RemarkKind.WARNING, UNREACHABLE)


@model.pass_remarks
def describe_directories(scope: DiskScope, _selected: tuple[str, ...]) -> Iterator[Remark]:
    """Yield the bounds of a pass."""
    committed = format_count(scope.commits, "committed transaction")
    yield Remark(RemarkKind.BOUNDS, f"generated directories with up to {committed}; {describe_bounds(scope)}")
