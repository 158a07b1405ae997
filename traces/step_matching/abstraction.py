"""Proves that no run matches a further line, by searching an abstraction of the model's dicts.

Each operation that a trace starts and never completes doubles the states, because an inferred step may or may not have
performed it. A key is therefore *summarized* after the last logged step that uses it: its items leave the states and
join one summary, from which a step may read any item that the key has had since, or none. This Cartesian abstraction
admits every run of the model, and more, so only its failure to match a line is conclusive.

To benefit, a model keeps its pending requests in a dict that starts empty, and selects one with ``over=`` or
``choose(sorted(s.pending))``. Its transitions do not otherwise read that whole dict, as ``len`` or a loop does, and do
not share or move a mutable object between fields.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from inspect import currentframe
from itertools import takewhile
from traceback import walk_stack
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.assignments import find_model_frame
from zabcheck.checker.dsl.dict_of import DictOf, _list_keys
from zabcheck.checker.dsl.primitives import reached_bound, set_step_context
from zabcheck.checker.dsl.values import Exact
from zabcheck.checker.evaluation.dict_order import iteration_logs
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, DirectAccessor, try_transition
from zabcheck.checker.evaluation.iteration_sites import find_chosen_attribute
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.exploration.watchdog import raise_stop, run_within_limits
from zabcheck.traces.log_entry import EntryKind
from zabcheck.traces.step_matching.large_sets import join_leaves
from zabcheck.traces.step_matching.search import POLL_INTERVAL

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.state_schema import StateSchema
    from zabcheck.traces.step_matching.binding import BoundEntry
    from zabcheck.traces.step_matching.matcher import LogMatcher, Node
    from zabcheck.traces.step_matching.ordering import Cut, EntryOrder
    from zabcheck.traces.step_matching.search import Poll

    # A key of a dict and its value.
    Item = tuple[Any, Any]
    # By field index and key: the items that the key may have.
    Summary = dict[int, dict[Any, dict[Exact, Item]]]
    # The states lack the summarized keys.
    AbstractNodes = dict[tuple[Cut, State], None]

# The abstraction may be infinite although the model is not, and a step need not end in a state that no run reaches.
MAX_CONSECUTIVE_STEPS, MAX_EXPANSION_SECONDS = 100, 5.0


class _Run:
    """One call of a transition, which chooses the item of a summarized key when it first uses the key."""

    def __init__(self, summary: Summary, choices: ChoiceEnumerator) -> None:
        self.summary, self._choices = summary, choices
        self.items: dict[tuple[int, Any], Item | None] = {}  # before the step, by field index and key
        # A flag, since the transition could catch an exception.
        self.uses_whole_dict = False

    def choose_item(self, index: int, key: Any) -> Item | None:
        if (index, key) not in self.items:
            self.items[index, key] = self._choose(self.summary[index].get(key, {}).values())
        return self.items[index, key]

    def choose_unused_key(self, index: int) -> Item | None:
        """Choose one item among the keys that the call has not used, or none."""
        unused = (items for key, items in self.summary[index].items() if (index, key) not in self.items)
        if item := self._choose(item for items in unused for item in items.values()):
            self.items[index, item[0]] = item
        return item

    def _choose(self, items: Iterable[Item]) -> Item | None:
        options = [None, *items]
        return options[self._choices.choose(len(options))]


class _SummaryAccessor(DirectAccessor):
    """Adds the item of a summarized key to the state when a step first uses that key."""

    run: _Run
    added: frozenset[tuple[int, Any]]  # immutable, because a snapshot adds its items separately

    def read(self, index: int) -> Any:
        self._note_whole_use(index)
        return super().read(index)

    def write(self, index: int, value: Any) -> None:
        self._note_whole_use(index)
        super().write(index, value)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        if function is _list_keys and self.run.summary.get(index):
            frame = find_model_frame(2)
            callers = takewhile(lambda pair: pair[0] is not frame, walk_stack(currentframe()))
            # Another attribute may be a property that combines the items.
            if not (name := find_chosen_attribute(frame)) or name != self._schema.fields[index].path[-1]:
                self._note_whole_use(index)
            elif not any(caller.f_code is DictOf.__len__.__code__ for caller, _ in callers):
                # Only one key will be chosen, so the others need no decision. The length only sizes the options' list.
                self._add_items(index, [key for field, key in self.run.items if field == index])
                if item := self.run.choose_unused_key(index):
                    return frozenset(item[:1])
        else:
            self._prepare(index, function, args)
        return super().project(index, function, args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        self._prepare(index, function, args)
        self._schema.check_arguments(index, args)
        super().write(index, self._schema.call_operation(function, self.values[index], args))

    def _prepare(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        if function in DictOf.by_member and index in self.run.summary:
            self._add_items(index, args[:1])
        else:
            self._note_whole_use(index)

    def _add_items(self, index: int, keys: Iterable[Any]) -> None:
        for key in keys:
            if (index, key) not in self.added:
                self.added |= {(index, key)}
                if item := self.run.choose_item(index, key):
                    self.values[index] = join_leaves(self.values[index]) | {item}

    def _note_whole_use(self, index: int) -> None:
        self.run.uses_whole_dict |= bool(self.run.summary.get(index))


def list_dict_fields(schema: StateSchema) -> list[int]:
    """Return the indices of the dicts whose keys can be summarized: variable keys, without a stored order."""
    return [
        index
        for index, field in enumerate(schema.fields)
        if issubclass(field.cell, DictOf) and field.cell.by_member
    ]


class AbstractSearch:
    """A breadth-first search of the abstraction, which ignores the properties and calls at most ``max_runs`` steps."""

    def __init__(
        self, matcher: LogMatcher, order: EntryOrder, unlogged: Sequence[Instance], max_runs: int, poll: Poll
    ) -> None:
        self._matcher, self._order, self._unlogged = matcher, order, tuple(unlogged)
        self._max_runs, self._poll = max_runs, poll
        self._runs = self._level = 0
        schema = matcher.evaluator.schema
        self._summary: Summary = {index: {} for index in list_dict_fields(schema)}
        self._summarized_keys: set[Any] = set()
        self._summary_size = 0
        self._accessor = _SummaryAccessor(schema)
        self._proxy = schema.build_proxy(self._accessor)
        type(self._proxy)._probe_ = None  # instead, `_run_steps` refuses any use of a dict's order
        self._used_keys: set[Any] = set()

    def is_blocked_after(self, furthest: Node) -> bool:
        """Return true only if no run of the model consumes more entries than ``furthest``.

        Raises:
            StopSearch: a limit was reached, or the abstraction cannot represent a step.
            ContractError: a transition failed, perhaps in a state that only the abstraction has.
        """
        goal, evaluator = sum(furthest.cut), self._matcher.evaluator
        if evaluator.schema.sharing.is_tracked or not self._summary:
            return False
        if not (keys_by_level := self._plan_summaries(furthest)):
            return False
        nodes = dict.fromkeys(((0,) * len(furthest.cut), state) for state in evaluator.initial)
        for self._level in range(goal + 1):
            self._summarized_keys.update(keys_by_level.get(self._level, ()))
            nodes = self._infer_steps(dict.fromkeys((cut, self._summarize(state)) for cut, state in nodes))
            nodes = dict.fromkeys(self._consume_entries(nodes))
        return not nodes

    def _plan_summaries(self, furthest: Node) -> dict[int, list[Any]]:
        """Return by level the keys that later logged steps of the run do not use. Any other plan would be sound too."""
        blocked = [self._order.tracks[t][furthest.cut[t]] for t in self._order.list_ready(furthest.cut)]
        steps = [
            (node.parent, [node.step.instance])
            for node in furthest.list_run()
            if node.parent and node.step and node.logged
        ]
        last_uses: dict[Any, int] = {}
        for node, instances in (*steps, *((furthest, bound.candidates) for bound in blocked)):
            self._used_keys.clear()
            self._list_successors(self._matcher.memoized.decode_state(node.ids), instances)
            last_uses |= dict.fromkeys(self._used_keys, sum(node.cut))
        keys_by_level = defaultdict(list)
        for key, level in last_uses.items():
            if level < sum(furthest.cut):
                keys_by_level[level + 1].append(key)
        return keys_by_level

    def _infer_steps(self, nodes: AbstractNodes) -> AbstractNodes:
        """Add all nodes that inferred steps reach. Every node is expanded again whenever the summary has grown."""
        added = list(nodes)
        for _ in range(MAX_CONSECUTIVE_STEPS):
            size, pending, added = self._summary_size, added, []
            for cut, state in pending:
                for after in self._list_successors(state, self._unlogged + self._order.list_gap_steps(cut)):
                    if (node := (cut, self._summarize(after))) not in nodes:
                        nodes[node] = None
                        added.append(node)
            if size < self._summary_size:
                added = list(nodes)
            if not added:
                return nodes
        raise StopSearch("the inferred steps keep reaching new states")

    def _consume_entries(self, nodes: AbstractNodes) -> Iterator[tuple[Cut, State]]:
        for cut, state in nodes:
            for t in self._order.list_ready(cut):
                bound, advanced = self._order.tracks[t][cut[t]], (*cut[:t], cut[t] + 1, *cut[t + 1 :])
                candidates = () if bound.entry.kind is EntryKind.GAP else bound.candidates
                for after in [state] * bound.may_stutter + self._list_successors(state, candidates):
                    if self._may_match(after, bound):
                        yield advanced, after

    def _may_match(self, state: State, bound: BoundEntry) -> bool:
        """Compare the observed fields, except those of which the state has only a part."""
        if not bound.observations:
            return True
        differences = self._matcher.iter_differences(self._matcher.memoized.intern_state(state), bound)
        return all(self._summary.get(index) for index, _, _ in differences)

    def _summarize(self, state: State) -> State:
        """Move the items of the summarized keys from the state to the summary."""
        values = list(state)
        for index, items_by_key in self._summary.items():
            items = join_leaves(values[index])
            moved = [item for item in items if item[0] in self._summarized_keys]
            for item in moved:
                if (exact := Exact((item,))) not in items_by_key.setdefault(item[0], {}):
                    items_by_key[item[0]][exact] = item
                    self._summary_size += 1
            values[index] = items.difference(moved)
        return Exact(values)

    def _list_successors(self, state: State, instances: Sequence[Instance]) -> list[State]:
        """Return the successors for all items that the summary allows, including the summarized keys they used."""
        run = partial(self._run_steps, state, instances)
        return run_within_limits(run, raise_stop, max_seconds=MAX_EXPANSION_SECONDS)

    def _run_steps(self, state: State, instances: Sequence[Instance]) -> list[State]:
        accessor, transitions = self._accessor, self._matcher.evaluator.model.transitions
        successors, choices = [], ChoiceEnumerator(self._count_run)
        order_uses: dict[Any, Any] = {}
        iteration_logs.append(order_uses)
        previous = set_step_context(choices)
        try:
            for instance in instances:
                for _ in choices.iterate_runs():
                    run = _Run(self._summary, choices)
                    accessor.values, accessor.run, accessor.added = list(state), run, frozenset()
                    if try_transition((), transitions[instance.name], instance, self._proxy, None):
                        successors.append(Exact(accessor.values))
                    elif reached_bound:
                        raise StopSearch("a bound disables a step")
                    if run.uses_whole_dict or order_uses:
                        raise StopSearch("a step depends on a dict as a whole")
                    self._used_keys.update(key for _, key in run.items)
        finally:
            set_step_context(previous)
            iteration_logs.pop()
        return successors

    def _count_run(self) -> None:
        if self._runs % POLL_INTERVAL == 0:
            self._poll((id(self), self._level))
        self._runs += 1
        if self._runs > self._max_runs:
            raise StopSearch("the abstraction has too many steps")
