"""Validates a trace against a model.

The trace conforms if some run of the model matches it and violates no invariant, step property or assertion. If the
search for such a run is exhausted, further searches with fewer properties tell a violation from a step that the model
does not allow. State constraints only bound an exhaustive search, so they do not apply.
"""

import dataclasses
import math
import time
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.declarations import SAFETY_KINDS
from zabcheck.checker.errors import ContractError, UsageError
from zabcheck.checker.evaluation.dict_order import DictOrderError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import add_to_defaults, build_selection
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.exploration.watchdog import defer_preemption, raise_stop, run_within_limits
from zabcheck.checker.suggestions import require_known
from zabcheck.traces.log_entry import ALL_ACTIONS, EXPORTERS, EntryKind
from zabcheck.traces.step_matching.abstraction import AbstractSearch
from zabcheck.traces.step_matching.binding import EntryBinder
from zabcheck.traces.step_matching.large_sets import TrieSchema
from zabcheck.traces.step_matching.log_mismatch import MAX_NODES, explain_mismatch
from zabcheck.traces.step_matching.matcher import LogMatcher
from zabcheck.traces.step_matching.model_errors import locate_error
from zabcheck.traces.step_matching.ordering import ClockUse, EntryOrder
from zabcheck.traces.step_matching.other_times import supply_times
from zabcheck.traces.step_matching.partial_order import PartialOrderSearch
from zabcheck.traces.step_matching.search import POLL_INTERVAL, DovetailingSearch

if TYPE_CHECKING:
    from zabcheck.checker.exploration.query import Query
    from zabcheck.traces.log_entry import MatchOptions, StepLog
    from zabcheck.traces.step_matching.binding import BoundEntry
    from zabcheck.traces.step_matching.log_mismatch import EntryMismatch
    from zabcheck.traces.step_matching.matcher import Node
    from zabcheck.traces.step_matching.search import Poll, TraceSearch

STALLED_STATES_BEFORE_REDUCTION = 5000
# The steps that the search of an abstraction may call, per state that has passed without a further match.
ABSTRACT_STEPS_PER_STATE = 5
# The time for explaining a partial match, even after a time limit or Ctrl-C.
EXPLANATION_SECONDS = 2.0


@dataclass(frozen=True)
class Violation:
    """A property that the matching run violates, first at ``run[position]``."""

    name: str
    position: int
    reason: str


class Interpretation(NamedTuple):
    """One way to read what a log leaves open."""

    omits_ambiguous_arguments: bool = False
    clock_use: ClockUse = ClockUse.ORDER
    # Actions that are inferred although the caller has not declared them.
    assumed_actions: frozenset[str] = frozenset()
    # Whether a key outside "state" observes the field that it is named after.
    reads_stray_fields: bool = False
    # The keys that give the time of a line without "time", in order of preference.
    time_keys: tuple[str, ...] = ()


def needs_restart(error: ContractError) -> bool:
    return isinstance(error, DictOrderError) and error.path not in error.ordered_paths


@contextmanager
def suppress_input_errors() -> Iterator[None]:
    """Ignore an error in the log or the model that a guess causes, such as a missing argument or an invalid time."""
    try:
        yield
    except (UsageError, ContractError) as error:
        if isinstance(error, ContractError) and needs_restart(error):
            raise


class LogValidation:
    """The validation of one log. After `run`, the attributes hold the result, which is partial if `stop` is set."""

    def __init__(
        self, query: Query, log: StepLog, options: MatchOptions, poll: Poll, interpretation: Interpretation
    ) -> None:
        self.query, self.log, self.options, self.poll = query, log, options, poll
        self.interpretation = interpretation
        self.started = time.monotonic()
        model, scope = query.model, query.varied_scope
        names = add_to_defaults(model, scope, log.header.violates if log.header else None)
        selection = build_selection(model, scope, names, allows_free_parameters=True)
        examples = {instance.name: instance for instance in selection.transitions}
        incomplete = {name for name, i in examples.items() if model.transitions[name].list_free_parameters(i)}
        self._selection = dataclasses.replace(
            selection,
            transitions=tuple(
                i
                for i in selection.transitions
                if not (model.transitions[i.name].is_constraint or i.name in incomplete)
            ),
            constraints=(),
        )
        self.properties = [prop for prop in selection.checked if prop.kind in SAFETY_KINDS]
        self.matcher = self._create_matcher(ignores=True)
        self.binder = EntryBinder(
            self.matcher.evaluator,
            [i for i in selection.transitions if i.name in incomplete],
            is_export=log.is_complete,
            omits_ambiguous=interpretation.omits_ambiguous_arguments,
            reads_stray_fields=interpretation.reads_stray_fields,
        )
        omitted, self.absent_actions = self._classify_actions()
        self.unlogged = tuple(name for name in omitted if name not in incomplete)
        has_unnamed = any(e.is_unobserved or e.kind is EntryKind.UNNAMED_STEP for e in log.entries)
        # The actions that the trace may omit, but whose arguments cannot be enumerated.
        self.uninferable = [name for name in self.binder.free_parameters if has_unnamed or name in omitted]
        # Of two equally short explanations, the one without a fault is found.
        faults_last = sorted(self.unlogged, key=lambda name: bool(model.transitions[name].fault))
        self._unlogged_steps = [step for name in faults_last for step in self.binder.instances[name]]
        self.order = EntryOrder(())
        self.states = 0
        # From an initial state to the furthest node reached.
        self.matching_run: list[Node] = []
        self.violations: list[Violation] = []
        # The properties that are not known to hold on `matching_run`.
        self.doubtful_properties: set[str] = set()
        # If a limit ended the search: the properties that a longer matching run violates.
        self.suspected_properties: list[str] = []
        # If the trace conforms only in another order: the properties that the order of an export violates.
        self.violated_as_listed: list[str] = []
        self.mismatch: EntryMismatch | None = None
        self.stop = log.stop
        # Why the result of the search is no verdict, and the change that settles that.
        self.doubt = self.remedy = ""

    @property
    def is_matched(self) -> bool:
        """Whether a run without a violation matches the whole trace."""
        return not self.stop and self.safe_level == sum(self.order.final_cut)

    @property
    def safe_level(self) -> int:
        """The number of entries that match before any violation, or -1 if no initial state does."""
        end = min((violation.position for violation in self.violations), default=len(self.matching_run))
        return sum(self.matching_run[end - 1].cut) if end else -1

    def reinterpret(self, **changes: Any) -> LogValidation:
        """Return a validation of the same log that has not run, with these fields of `Interpretation` changed."""
        interpretation = self.interpretation._replace(**changes)
        other = LogValidation(self.query, self.log, self.options, self.poll, interpretation)
        other.started = self.started
        return other

    def repeat(self, **changes: Any) -> LogValidation | None:
        """Run `reinterpret`. Return ``None`` if the log is then invalid, or the model fails."""
        other = self.reinterpret(**changes)
        with suppress_input_errors():
            other.run()
            return other
        return None

    def _create_matcher(self, *, ignores: bool) -> LogMatcher:
        model, scope = self.query.model, self.query.varied_scope
        return LogMatcher(Evaluator(model, scope, self._selection, ignores=ignores, schema_class=TrieSchema))

    def _classify_actions(self) -> tuple[list[str], frozenset[str]]:
        """Return the actions to infer, and those that neither the trace nor the caller mentions."""
        actions, options = self.binder.instances, self.options
        unlogged, logged = set(options.unlogged), set(options.logged)
        for name in (*options.unlogged, *options.logged):
            require_known(name, [*actions, ALL_ACTIONS], "action", f"model '{self.query.model.name}'")
        if both := unlogged & logged:
            raise UsageError(f"'{min(both)}' cannot be both logged and unlogged")
        mentioned = {entry.action for entry in self.log.entries} | unlogged | logged
        is_declared = ALL_ACTIONS in unlogged | logged or self.log.is_complete
        absent = frozenset(() if is_declared else actions.keys() - mentioned)
        inferred = set(actions) if ALL_ACTIONS in unlogged else unlogged | self.interpretation.assumed_actions
        return [name for name in actions if name in inferred - logged and actions[name]], absent

    def _bind_entries(self) -> Iterator[BoundEntry]:
        for number, entry in enumerate(self.binder.select_entries(self.log)):
            if number % POLL_INTERVAL == 0:
                self.poll(number)
            yield self.binder.bind(entry)

    def _order_entries(self) -> list[BoundEntry]:
        entries = list(self._bind_entries())
        ignored = self.matcher.evaluator.schema.ignored
        if any(index in ignored for bound in entries for index, _ in bound.observations):
            self.matcher = self._create_matcher(ignores=False)
        supply_times(entries, self.interpretation.time_keys)
        self.order = EntryOrder(entries, self.options.clock_skew, self.interpretation.clock_use)
        return entries

    @property
    def _is_reducible(self) -> bool:
        return len(self.order.tracks) > 1 and not (
            self.unlogged or self.order.has_gaps or self.order.uses_times
        )

    def run_briefly(self, max_stalled: int, max_seconds: float) -> None:
        """Set `matching_run` to the longest match that is found within these limits, without explaining its end."""
        self._order_entries()
        searches: list[TraceSearch] = [self._create_search(self.order, [p.name for p in self.properties])]
        if self._is_reducible:
            searches.append(
                PartialOrderSearch(self.matcher, self.order, self.query.options.limits.states, self.poll)
            )
        for search in searches:
            self._run_search(search, tolerates_errors=True, max_stalled=max_stalled, max_seconds=max_seconds)
            if not search.stop:
                break
        self._conclude(max(searches, key=lambda search: search.level), has_mismatch=False)

    def run(self) -> None:
        if self.stop:
            return
        try:
            entries = self._order_entries()
        except StopSearch as stop:
            self.stop = stop
            return
        safe = self._create_search(self.order, [prop.name for prop in self.properties])
        self._decide(safe)
        is_export = self.log.header and self.log.header.made_by in EXPORTERS
        if self.is_matched and safe.has_pruned_violation and is_export:
            self._check_listed_order(entries)

    def _decide(self, safe: DovetailingSearch) -> None:
        """Run ``safe``, which requires all properties, and the further searches that its result calls for."""
        is_reducible = self._is_reducible
        if self._unlogged_steps:
            self._run_with_abstraction(safe)
        else:
            self._run_search(safe, max_stalled=STALLED_STATES_BEFORE_REDUCTION if is_reducible else None)
        others: list[TraceSearch] = []  # these ignore the properties
        if safe.stop and is_reducible:
            reduced = PartialOrderSearch(
                self.matcher, self.order, self.query.options.limits.states, self.poll
            )
            self._run_search(reduced, tolerates_errors=True)
            if not (
                reduced.stop or (reduced.is_matched and self._scan_run(reduced.furthest[0].list_run())[0])
            ):
                self.stop = self._find_stop(reduced)
                self._conclude(reduced, has_mismatch=not reduced.is_matched)
                return
            others.append(reduced)
            if safe.is_at_state_limit:
                self._run_search(safe)
        if safe.is_matched:
            self._conclude(safe, has_mismatch=False)
            return
        self.stop = self._find_stop(safe)
        if safe.has_pruned_violation and all(search.stop for search in others):
            others.append(self._search(self.order, ()))
        best = max([safe, *others], key=lambda search: (search.level, search is safe, not search.stop))
        if self.stop:
            # The result is due at once, but the explanation calls the model, which may be slow.
            with defer_preemption():
                self.matching_run = safe.furthest[0].list_run() if safe.furthest else []
                run_within_limits(
                    lambda: self._conclude_partially(safe, best),
                    lambda _: None,
                    min_seconds=EXPLANATION_SECONDS,
                )
        elif best is safe:
            self._conclude(safe, has_mismatch=True)
        else:
            self._conclude(best, has_mismatch=not (best.is_matched or best.stop))
            self._find_violations(best.level)
            if self._is_violation_assumed():
                self.suspected_properties = [violation.name for violation in self.violations]
                self.violations = []
                self._conclude(safe, has_mismatch=True)

    def _is_violation_assumed(self) -> bool:
        """Return whether the step that violates a property is one that nobody has logged or declared."""
        step = self.matching_run[self.violations[0].position].step if self.violations else None
        return step is not None and step.instance.name in self.interpretation.assumed_actions

    def _run_with_abstraction(self, search: TraceSearch) -> None:
        """Run a search. When it first stalls, and at a limit, try to prove that it can get no further."""
        for max_stalled in (STALLED_STATES_BEFORE_REDUCTION, None):
            self._run_search(search, max_stalled=max_stalled)
            if search.stop and search.furthest and self._is_blocked_in_abstraction(search):
                search.stop = None
            if not (search.stop and search.is_at_state_limit):
                return

    def _is_blocked_in_abstraction(self, search: TraceSearch) -> bool:
        max_runs = ABSTRACT_STEPS_PER_STATE * search.stalled_states
        abstract = AbstractSearch(self.matcher, self.order, self._unlogged_steps, max_runs, self.poll)
        try:
            return run_within_limits(lambda: abstract.is_blocked_after(search.furthest[0]), lambda _: False)
        except ContractError:  # the model need not reach the state in which the transition failed
            return False

    def _find_stop(self, search: TraceSearch) -> StopSearch | None:
        """Return the reason why a search may have missed a matching run."""
        if search.stop or search.is_matched or not (search.furthest and self.uninferable):
            return search.stop
        return StopSearch(f"steps of {', '.join(self.uninferable)} cannot be inferred without a domain")

    def _conclude_partially(self, safe: TraceSearch, best: TraceSearch) -> None:
        """Report the longest match of any search that violates no property, and the line that cannot follow."""
        furthest = safe.furthest
        if best is not safe:
            run = best.furthest[0].list_run()
            found = self._scan_run(run)[0]
            self.suspected_properties = list(found)
            if not found:
                furthest = best.furthest
            elif (end := min(v.position for v in found.values())) and sum(run[end - 1].cut) > safe.level:
                furthest = [run[end - 1]]
        if not furthest:
            return
        self.matching_run = furthest[0].list_run()
        if furthest[0].cut == self.order.final_cut:
            self.stop = None
        elif not any(map(self._can_advance, furthest[:MAX_NODES])):
            matched = safe.matched_positions | best.matched_positions
            self.mismatch = explain_mismatch(
                self.matcher, self.order, furthest, matched, self._unlogged_steps
            )
            self.matching_run = self.mismatch.node.list_run()

    def _can_advance(self, node: Node) -> bool:
        """Return whether a further line matches, so that only a limit kept the search from consuming it."""
        return any(
            not self.matcher.find_violations(node._replace(ids=after, parent=node, step=step))
            for t in self.order.list_ready(node.cut)
            for step, after in self.matcher.iter_matches(node.ids, self.order.tracks[t][node.cut[t]])
        )

    def _check_listed_order(self, entries: list[BoundEntry]) -> None:
        """Keep a counterexample without positions from passing because its steps have a harmless interleaving."""
        order = EntryOrder(entries, as_listed=True)
        safe = self._create_search(order, [prop.name for prop in self.properties])
        # The steps of a gap are not listed, and may never match at its place in the file.
        self._run_search(safe, tolerates_errors=True, max_stalled=STALLED_STATES_BEFORE_REDUCTION)
        if safe.has_pruned_violation and not (safe.is_matched or safe.stop):
            unsafe = self._search(order, ())
            if unsafe.is_matched:
                self.violated_as_listed = list(self._scan_run(unsafe.furthest[0].list_run())[0])
                self.doubtful_properties = set(self.violated_as_listed)

    def _create_search(self, order: EntryOrder, required: Collection[str]) -> DovetailingSearch:
        max_states = self.query.options.limits.states
        return DovetailingSearch(self.matcher, order, max_states, self.poll, self._unlogged_steps, required)

    def _search(self, order: EntryOrder, required: Collection[str]) -> DovetailingSearch:
        search = self._create_search(order, required)
        self._run_search(search, tolerates_errors=True)
        return search

    def _run_search(
        self,
        search: TraceSearch,
        *,
        tolerates_errors: bool = False,
        max_stalled: int | None = None,
        max_seconds: float = math.inf,
    ) -> None:
        states_before, search.stop = search.states, None
        try:
            # A transition may never return.
            run_within_limits(lambda: search.run(max_stalled), raise_stop, max_seconds=max_seconds)
        except StopSearch as stop:
            search.stop = stop
        except ContractError as error:
            # An exhaustive check never expands a violating state, so a transition may well fail there.
            if needs_restart(error):
                raise
            if not tolerates_errors:
                if search.attempt:
                    locate_error(error, self.matcher, self.order, *search.attempt)
                raise
            search.stop = StopSearch(error.message)
        self.states += search.states - states_before

    def _conclude(self, search: TraceSearch, *, has_mismatch: bool) -> None:
        if not search.furthest:
            return
        if has_mismatch:
            self.mismatch = explain_mismatch(
                self.matcher, self.order, search.furthest, search.matched_positions, self._unlogged_steps
            )
        self.matching_run = (self.mismatch.node if self.mismatch else search.furthest[0]).list_run()

    def _scan_run(self, run: list[Node]) -> tuple[dict[str, Violation], bool]:
        """Return the first violation of each property, and whether every state could be evaluated."""
        found: dict[str, Violation] = {}
        try:
            for position, node in enumerate(run):
                for name, reason in self.matcher.find_violations(node).items():
                    found.setdefault(name, Violation(name, position, reason))
        except ContractError as error:  # as in `_run_search`, tolerated after a violation
            if not found or needs_restart(error):
                raise
            return found, False
        return found, True

    def _find_violations(self, level: int) -> None:
        """List the first violation of the run, and each later one that no run of the same length avoids."""
        found, is_complete = self._scan_run(self.matching_run)
        self.doubtful_properties = set(found) if is_complete else {prop.name for prop in self.properties}
        unavoidable = []
        for name, violation in found.items() if len(found) > 1 else ():
            search = self._search(self.order, (name,))
            if search.stop is None and search.level < level:
                unavoidable.append(violation)
        # Different runs may violate different properties.
        self.violations = unavoidable or list(found.values())[:1]
