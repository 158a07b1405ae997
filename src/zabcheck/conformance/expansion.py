"""Expands a run of the model `zookeeper` into steps that Apache ZooKeeper can replay.

Real servers have separate threads, discovery packets, snapshots and log files, and run a real election. Coarse threads
and coarse discovery only join fine steps, so they expand exactly. With fine storage a leader may synchronize a learner
with other packets, and an abstract election has no steps in common with a real one. `Alignment` searches for those.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.alignment import Alignment
from zabcheck.checker.counterexample.replay import explain_missing_violation
from zabcheck.checker.dsl.scope import format_flag, format_flags
from zabcheck.checker.dsl.values import render
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.conformance.replayable_steps import (
    INTERRUPTIONS,
    REPLAYABLE_INTERRUPTIONS,
    has_replayable_choices,
    is_replayable,
    list_replayable,
)
from zabcheck.conformance.result import Expansion
from zabcheck.model.zookeeper.scope import Scope
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.alignment import AlignedRun, Observation, Segment
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.result import Trace
    from zabcheck.model.zookeeper.ensemble import State as ModelState

# The options that describe real servers. ZooKeeper allows no smaller window or zxid counter.
REAL_OPTIONS: dict[str, int | str] = {
    "grain": "fine",
    "discovery": "fine",
    "storage": "fine",
    "window": Scope.window,
    "counter": Scope.counter,
}
# In the priority of `ensemble.find_next_task`.
THREAD_TRANSITIONS = ("learner_continue_sync", "log_thread_write", "commit_thread_apply")
# The number of matching runs that are tested for the violation. One test can explore a thousand states.
MAX_ENDINGS = 5


@dataclass(frozen=True)
class FineRun:
    """A run that Apache ZooKeeper can replay, and its relation to the run from which it was expanded."""

    evaluator: Evaluator
    path: tuple[PathStep, ...]
    states: tuple[State, ...]
    # For each step: the index of the original step that it belongs to.
    origins: tuple[int, ...]
    # For each step: a name that starts with the number and name of that original step.
    step_names: tuple[str, ...]
    # None if the original run already had fine steps.
    expansion: Expansion | None


def expand_run(
    evaluator: Evaluator,
    path: Sequence[PathStep],
    states: Sequence[State],
    trace: Trace | None = None,
    *,
    adds_replies: bool = False,
) -> FineRun:
    """Return a fine run that passes through ``states``, and ends in the violation or goal of ``trace``, if given.

    With ``adds_replies``, a server applies its committed writes before it crashes. A shortest counterexample omits
    that, so no client would be told of the write that is lost.

    Raises:
        UsageError: the harness cannot interrupt one of the steps, or no such run was found.
    """
    for number, (step, state) in enumerate(zip(path, states, strict=False), 1):
        if step.instance.name in INTERRUPTIONS and not is_replayable(evaluator, state, step):
            raise UsageError(
                f"step {number}, {step.instance}, cannot be replayed on Apache ZooKeeper, "
                f"where the only interruptions are {REPLAYABLE_INTERRUPTIONS}",
                hint="omit --on and --jars",
            )
    scope, reasons = evaluator.scope, []
    for options in _list_fine_options(scope):
        search = _FineAlignment(evaluator, options, path, states, adds_replies=adds_replies)
        reason = ""
        for aligned in islice(search.search(search.fine.initial), MAX_ENDINGS):
            run = search.build_run(aligned)
            if not (problem := trace and _explain_other_ending(run, trace)):
                return run
            reason = reason or problem
        reason = reason or search.explain_failure()
        reasons.append(f"with `{format_flags(options)}`, {reason}" if options else reason)
    raise UsageError(
        f"found no expansion of the trace into steps of real servers: {reasons[0]}",
        hint=_suggest_check(scope, options),
    )


def _suggest_check(scope: Scope, options: dict[str, int | str]) -> str:
    """Return what to do about a trace of ``scope`` that has no expansion with ``options``."""
    if small := [format_flag(name) for name in ("window", "counter") if name in options]:
        return (
            f"omit --on and --jars, because Apache ZooKeeper cannot run with the trace's {' or '.join(small)}"
        )
    # Threads and discovery expand exactly, so only the other options can help.
    flags = format_flags({name: options[name] for name in options if name not in ("grain", "discovery")})
    if not flags:
        return "omit --on and --jars"
    return f"repeat the check with `{flags}`{', without --compose' if scope.election == 'abstract' else ''}"


def _list_fine_options(scope: Scope) -> Iterator[dict[str, int | str]]:
    """Yield the changes that make ``scope`` replayable, the preferred ones first."""
    # The harness cannot hold both the votes and the configurations that they carry.
    elections = ("coarse",) if scope.reconfigurations else ("coarse", "fine")
    for election in (scope.election,) if scope.election in elections else elections:
        wanted = {"election": election, **REAL_OPTIONS}
        yield {name: value for name, value in wanted.items() if getattr(scope, name) != value}


def _explain_other_ending(run: FineRun, trace: Trace) -> str:
    """Return why ``run`` does not show the violation or goal of ``trace``; empty if it does."""

    def locate(position: int | None) -> int | None:
        return None if position is None else sum(origin < position for origin in run.origins)

    moved = replace(trace, since=locate(trace.since), cycle_from=locate(trace.cycle_from))
    return explain_missing_violation(run.evaluator, moved, run.path, run.states)


def observe_state(evaluator: Evaluator, values: State, *, hides_election: bool) -> Observation:
    """Return the values on which the two runs must agree after each original step.

    A learner's data is left out while it synchronizes, because DIFF and SNAP change it at different times.
    With ``hides_election``, so are the roles during election and discovery, because the runs elect with other messages.
    """
    state: ModelState = evaluator.load_proxy(values)
    observed: dict[str, object] = {}
    for sid, me in state.servers.items():
        is_electing = me.role is not Role.DOWN and me.phase in (Phase.ELECTION, Phase.DISCOVERY)
        role = "electing" if hides_election and is_electing else (me.role, me.phase, me.leader)
        observed[f"the role of server {sid}"] = role
        observed[f"the configuration of server {sid}"] = me.configuration
        observed[f"acceptedEpoch of server {sid}"] = me.accepted_epoch
        if not (me.is_learner and me.phase is Phase.SYNCHRONIZATION):
            observed[f"currentEpoch of server {sid}"] = me.current_epoch
            observed[f"the history on the disk of server {sid}"] = me.disk.log
            observed[f"the tree of server {sid}"] = me.tree.log
    spent = state.spent
    return observed | {
        "the set of committed transactions": state.ghosts.committed.value,
        "the established epoch": state.ghosts.established_epoch,
        "the set of partitions": frozenset(pair for pair, is_apart in state.apart.items() if is_apart),
        "the number of writes": spent.transactions,
        "the number of faults": (spent.crashes, spent.timeouts, spent.resets, spent.write_failures),
        "the number of membership changes": state.changes and state.changes.count,
        "the set of failed assertions": values[evaluator.schema.failed_index],
    }


class _FineAlignment(Alignment):
    """The search for a run in the scope that ``options`` change."""

    def __init__(
        self,
        coarse: Evaluator,
        options: dict[str, int | str],
        path: Sequence[PathStep],
        states: Sequence[State],
        *,
        adds_replies: bool,
    ) -> None:
        self._coarse_scope: Scope = coarse.scope
        self._options, self._path, self._adds_replies = options, path, adds_replies
        self._hides_election = "election" in options
        super().__init__([observe_state(coarse, s, hides_election=self._hides_election) for s in states])
        self.fine = _build_evaluator(coarse, options) if options else coarse
        instances = filter(has_replayable_choices, self.fine.selection.transitions)
        self._instances = {(each.name, each.arguments): each for each in instances}

    def observe(self, state: State) -> Observation:
        return observe_state(self.fine, state, hides_election=self._hides_election)

    def list_counterparts(self, run: AlignedRun) -> Iterator[Segment]:
        step = self._path[run.position]
        if self._hides_election and step.instance.name == "crash_during":
            # The leader crashes at the end of its election, which is another step in each kind of election.
            for (name, arguments), each in self._instances.items():
                if name == "crash_during" and arguments[0] == step.instance.arguments[0]:
                    yield from self._take(run.state, each)
            return
        if not (instance := self._instances.get((step.instance.name, step.instance.arguments))):
            return
        if self._adds_replies and instance.name == "crash":
            replies = self._run_until_idle(run.state, [("commit_thread_apply", instance.arguments)])
            yield from self._extend(run.state, replies, instance)
        segments = self._take(run.state, instance)
        yield from sorted(segments, key=lambda segment: _list_choices(segment) != step.choices)

    def list_alternatives(self, run: AlignedRun) -> Iterator[Segment]:
        for instance in self._instances.values():
            if not self.fine.model.transitions[instance.name].fault:
                yield from self._take(run.state, instance)

    def _take(self, state: State, instance: Instance) -> list[Segment]:
        """Return each way to take ``instance`` and the steps that the coarse scope joins to it."""
        segments = self._extend(state, (), instance)
        for key in self._list_discovery_steps(instance) if segments else ():
            segments = [
                longer
                for segment in segments
                for longer in self._extend(state, segment, self._instances[key]) or [segment]
            ]
        if self._coarse_scope.is_fine or not segments:
            return segments
        threads = [(name, (sid,)) for name in THREAD_TRANSITIONS for sid in self._coarse_scope.sids]
        return [(*segment, *self._run_until_idle(segment[-1][1], threads)) for segment in segments]

    def _extend(self, start: State, segment: Segment, instance: Instance) -> list[Segment]:
        """Return ``segment``, which begins in ``start``, followed by each replayable step of ``instance``."""
        state = segment[-1][1] if segment else start
        return [(*segment, found) for found in list_replayable(self.fine, state, instance)]

    def _run_until_idle(self, start: State, keys: Sequence[tuple[str, tuple[int, ...]]]) -> Segment:
        """Take the first enabled step among ``keys`` until none is enabled."""
        segment: Segment = ()
        while longer := next(
            (found for key in keys for found in self._extend(start, segment, self._instances[key])), None
        ):
            segment = longer
        return segment

    def _list_discovery_steps(self, instance: Instance) -> list[tuple[str, tuple[int, int]]]:
        """Return the steps that `replication.run_coarse_discovery` joins to ``instance``."""
        scope = self._coarse_scope
        if scope.discovery == "fine" or scope.election == "abstract":
            return []
        if instance.name == "elect":
            leader, supporters = instance.arguments
            learners = [sid for sid in supporters if sid != leader]
        elif instance.name == "join" or (instance.name == "connect" and scope.reconfigurations):
            *learners, leader = instance.arguments
        else:
            return []
        return [
            (name, (leader, learner) if name.startswith("leader") else (learner, leader))
            for name in (
                "connect",
                "leader_process_followerinfo",
                "learner_process_leaderinfo",
                "leader_process_ackepoch",
            )
            for learner in learners
        ]

    def build_run(self, aligned: AlignedRun) -> FineRun:
        """Flatten a run that matches all original steps."""
        root, *prefixes = aligned.list_prefixes()
        path, states, origins, kept = list[PathStep](), [root.state], list[int](), set[int]()
        for before, prefix in zip((root, *prefixes), prefixes, strict=False):
            origin = min(before.position, len(self._path) - 1)
            for step, after in prefix.segment:
                path.append(step)
                states.append(after)
                origins.append(origin)
            if not prefix.is_edit:
                kept.add(origin)
        replaced = tuple(index + 1 for index in range(len(self._path)) if index not in kept)
        expansion = Expansion(self._options, len(path), replaced) if self._options or replaced else None
        names = tuple(map(self._name_step, origins, path))
        return FineRun(self.fine, tuple(path), tuple(states), tuple(origins), names, expansion)

    def _name_step(self, origin: int, step: PathStep) -> str:
        original = self._path[origin].instance if origin >= 0 else None
        if original is None:
            return f"startup, {step.instance}"
        part = "" if str(original) == str(step.instance) else f", in its fine step {step.instance}"
        return f"step {origin + 1}, {original}{part}"

    def explain_failure(self) -> str:
        """Describe the first original step that no run matched."""
        if (run := self.furthest) is None:
            return "no start-up leads to the trace's initial state"
        step = f"step {run.position + 1}, {self._path[run.position].instance}"
        expected = self.observations[run.position + 1]
        for segment in self.list_counterparts(run):
            for label, value in self.observe(segment[-1][1]).items():
                if value != expected.get(label, value):
                    return f"after {step}, {label} is {render(value)}, but the trace has {render(expected[label])}"
        return f"no step has the effect of {step}"


def _build_evaluator(coarse: Evaluator, options: dict[str, int | str]) -> Evaluator:
    """Return an evaluator for the changed scope. It keeps the properties, although some need the original bounds."""
    scope = replace(coarse.scope, **options)
    if options.get("election") == "fine":  # the abstract election has no rounds, and each real one needs one
        scope = replace(scope, rounds=max(scope.rounds, scope.epochs))
    transitions = build_selection(coarse.model, scope).transitions
    return Evaluator(coarse.model, scope, replace(coarse.selection, transitions=transitions), coarse.poll)


def _list_choices(segment: Segment) -> tuple[int, ...]:
    return tuple(choice for step, _ in segment for choice in step.choices)
