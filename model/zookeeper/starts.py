"""The initial states for each value of ``--start``.

A `Start` is a disk for each server and a sequence of ordinary transitions. A serving initial state is therefore
reachable by construction, and real servers can be driven into the same state.

``divergent`` adds the states in which one voter has one transaction more or fewer, or has missed an epoch. ``serving``
has a state for each voter, in which it leads and no message is in transit. With ``--history 0``, server 1 is never that
leader, because all logs are empty and the higher id wins a tie.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.checker.dsl.primitives import try_step
from zabcheck.model.zookeeper.ensemble import Disk, boot, make_cold_disks, make_initial_log
from zabcheck.model.zookeeper.properties.liveness import is_election_complete, is_recovered
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.scope import Scope, model
from zabcheck.model.zookeeper.state.log import make_log
from zabcheck.model.zookeeper.state.vote_history import CastVotes

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.model.zookeeper.ensemble import State

# Client writes, and timeouts that a prompt start-up does not reach.
NOT_AT_STARTUP = frozenset({"leader_process_request", "leader_lose_quorum", "learner_find_no_leader"})
# The prefixes of the steps that deliver a packet.
DELIVERIES = ("leader_process_", "learner_process_")
# Ends a start-up in which a mutant resends votes forever; a correct one needs fewer than 20.
MAX_SWEEPS = 50


@dataclass(frozen=True)
class Start:
    """The disks that the servers boot from, and the steps from there to an initial state."""

    disks: Mapping[int, Disk]
    steps: tuple[Instance, ...] = ()

    def build_state(self, scope: Scope) -> State:
        """Boot the servers and take the steps."""
        state = boot(scope, self.disks)
        for step in self.steps:
            if not try_step(step.function, state, *step.arguments):
                raise UsageError(
                    f"--start {scope.start} needs the step {step}, which is not enabled",
                    hint="use --start cold",
                )
        if state.ghosts.votes is not None and scope.start == "serving":
            # No vote is in transit, but the followers' replies can elect their leader again after its restart.
            leaders = frozenset(sid for sid, me in state.servers.items() if me.is_leading)
            state.ghosts.votes.value = CastVotes(leaders)
        return state


@model.initial
def build_initial_states(scope: Scope) -> list[State]:
    """Build one state for each start."""
    return [start.build_state(scope) for start in list_starts(scope)]


def list_starts(scope: Scope) -> list[Start]:
    """List the starts of a scope, in the order of its initial states."""
    if scope.start == "divergent":
        return [Start(disks) for disks in (make_cold_disks(scope), *_list_divergent_disks(scope))]
    if scope.start == "serving":
        starts = [start for sid in scope.voters if (start := _find_serving_start(scope, sid))]
        if not starts:
            raise UsageError(
                "--start serving has no initial state, because no leader can serve with these bounds and variants",
                hint="raise --epochs, or use --start cold",
            )
        return starts
    return [Start(make_cold_disks(scope))]


def _make_disks(scope: Scope, sid: int, own: Disk, others: Disk) -> dict[int, Disk]:
    """Give server ``sid`` the disk ``own``, and every other server the disk ``others``."""
    return dict.fromkeys(scope.sids, others) | {sid: own}


def _split_history(scope: Scope) -> tuple[Disk, Disk]:
    """Return two disks of epoch 1: one with the whole initial log, and one without its last transaction."""
    log = make_initial_log(scope)
    return Disk(1, log), Disk(1, make_log(*log.txns[:-1]))


def _list_divergent_disks(scope: Scope) -> Iterator[dict[int, Disk]]:
    """Yield, for each voter, the ways in which its last transaction or its epoch can differ from all others."""
    if not scope.history:
        raise UsageError("--start divergent needs a non-empty initial log", hint="use --history 1 or more")
    whole, short = _split_history(scope)
    for sid in scope.voters:
        yield _make_disks(scope, sid, whole, short)  # an uncommitted proposal
        if scope.is_quorum(frozenset(scope.voters) - {sid}):
            yield _make_disks(scope, sid, short, whole)  # a missed commit
            if scope.epochs > 1:
                for others in (whole, short):  # a missed epoch, which kept or discarded the transaction
                    yield _make_disks(scope, sid, whole, others._replace(epoch=2))


def _find_serving_start(scope: Scope, leader: int) -> Start | None:
    """Find a start-up that ``leader`` wins.

    Equal logs are ordered by server id, so the lowest ids win only with a longer log.
    """
    candidates = [make_cold_disks(scope)]
    if scope.history:
        candidates.append(_make_disks(scope, leader, *_split_history(scope)))
    for disks in candidates:
        state = boot(scope, disks)
        steps = _run_startup(state, leader)
        if _has_started(state, leader):
            return Start(disks, tuple(steps))
    return None


def _run_startup(state: State, leader: int) -> list[Instance]:
    """Run the servers that prefer ``leader`` until they are idle, then all servers; return the steps taken."""
    scope, vote = state.scope, state.servers[leader].vote
    supporters = {
        sid for sid, me in state.servers.items() if sid == leader or election.prefers_vote(me, vote, me.vote)
    }
    instances = [
        instance
        for transition in model.transitions.values()
        if transition.fair
        and not (transition.fault or transition.environment or transition.name in NOT_AT_STARTUP)
        for instance in transition.instantiate(scope)
        if instance.name != "elect" or instance.arguments[0] == leader
        if instance.name != "join" or instance.arguments[1] == leader
    ]
    steps: list[Instance] = []
    if scope.is_quorum(frozenset(supporters).intersection(scope.voters)):
        for group in ([step for step in instances if _list_servers(step) <= supporters], instances):
            for _ in range(MAX_SWEEPS):
                taken = [step for step in group if _try_startup_step(state, step)]
                steps += taken
                if not taken:
                    break
    return steps


def _try_startup_step(state: State, step: Instance) -> bool:
    """Take a step if it is enabled. `try_step` undoes nothing, so keep a packet whose handler is not enabled yet."""
    if not step.name.startswith(DELIVERIES):
        return try_step(step.function, state, *step.arguments)
    receiver, sender = step.arguments
    link = state.links[receiver][sender]
    packets = link.value
    is_enabled = try_step(step.function, state, receiver, sender)
    if not is_enabled:
        link.value = packets
    return is_enabled


def _list_servers(step: Instance) -> set[int]:
    """Return the ids of the servers that take part in a step."""
    return set(step.arguments[1] if step.name == "elect" else step.arguments)


def _has_started(state: State, leader: int) -> bool:
    """Return whether start-up has completed with ``leader`` leading."""
    is_complete = is_election_complete if state.scope.phases == "election" else is_recovered
    return state.servers[leader].is_leading and is_complete(state)
