"""The messages of a run: who sent each to whom, in which step, and which step received or lost it.

No transition says so. It is seen: the steps are run once more on a state that notes what they look at in the cells
that hold messages in transit (`Cell.in_transit`), and what comes and goes there.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import set_step_context
from zabcheck.checker.dsl.values import Exact, is_same_value, render
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, DirectAccessor
from zabcheck.checker.result import Message

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, State


def list_actors(evaluator: Evaluator) -> tuple[Any, ...]:
    """All who take steps, in the order in which the model names them."""
    transitions = evaluator.model.transitions
    named = (transitions[i.name].get_actor(i) for i in evaluator.selection.transitions)
    return tuple(actor for (actor,) in dict.fromkeys(Exact((one,)) for one in named if one is not None))


def infer_messages(
    evaluator: Evaluator, states: Sequence[State], path: Sequence[PathStep]
) -> tuple[Message, ...]:
    """The messages of the run through ``states``, whose steps are ``path``, in the order in which they were sent."""
    traffic = _MessageTracker(evaluator, states[0])
    for number, (taken, before) in enumerate(zip(path, states, strict=False), 1):
        traffic.replay_step(number, taken, before)
    return traffic.list_messages()


_ChannelCallback = Callable[[int, Any, Any, Sequence[Any]], None]
"""Told that a cell holds other messages than before, and what the step has seen of it."""


@dataclass
class _TrackedMessage:
    """A message, who acted when it was sent, and what became of it."""

    field: int
    content: Any
    sent: int
    actor: Any
    ended: int | None = None
    ended_by: Any = None
    received: bool = False


class _ChannelObserver(DirectAccessor):
    """A state that may be changed, and that notes what is seen, and what comes and goes, in the cells of messages."""

    def __init__(self, evaluator: Evaluator, notice: _ChannelCallback) -> None:
        super().__init__(evaluator.schema)
        self.proxy = evaluator.schema.build_proxy(self)
        self._fields = evaluator.schema.fields
        self._on_change = notice
        self._values_read: dict[int, list[Any]] = {}

    def begin(self, state: State) -> None:
        """Be ``state``, of which nothing is seen yet."""
        self.values = list(state)
        self._values_read.clear()

    def read(self, index: int) -> Any:
        value = super().read(index)
        self._values_read.setdefault(index, []).extend(self._fields[index].cell.in_transit(value))
        return value

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        result = super().project(index, function, args)
        self._values_read.setdefault(index, []).append(result)
        return result

    def write(self, index: int, value: Any) -> None:
        before = self._fields[index].cell.in_transit(self.values[index])
        super().write(index, value)
        after = self._fields[index].cell.in_transit(value)
        if not is_same_value(before, after):
            self._on_change(index, before, after, self._values_read.get(index, ()))


class _MessageTracker:
    """All messages so far, and those that are in each cell."""

    def __init__(self, evaluator: Evaluator, root: State) -> None:
        self._evaluator = evaluator
        self._actors = list_actors(evaluator)
        self._messages: list[_TrackedMessage] = []
        self._queues: dict[int, list[_TrackedMessage]] = {}
        self._observer = _ChannelObserver(evaluator, self._on_channel_change)
        self._step_number, self._actor = 0, None
        for index, (field, value) in enumerate(zip(evaluator.schema.fields, root, strict=True)):
            if content := field.cell.in_transit(value):
                self._on_channel_change(index, (), content, ())

    def replay_step(self, number: int, taken: PathStep, before: State) -> None:
        """Run a step again, and see what it sends and receives."""
        transition = self._evaluator.model.transitions[taken.instance.name]
        self._step_number, self._actor = number, transition.get_actor(taken.instance)
        self._observer.begin(before)
        previous = set_step_context(ChoiceEnumerator(taken=taken.choices))
        try:
            taken.instance.function(self._observer.proxy, *taken.instance.arguments)
        finally:
            set_step_context(previous)

    def _on_channel_change(self, index: int, before: Any, after: Any, seen: Sequence[Any]) -> None:
        queue = self._queues.setdefault(index, [])
        kept = _find_remaining(before, after)
        for place, message in enumerate(queue):
            if place not in kept:
                message.ended, message.ended_by = self._step_number, self._actor
                message.received = any(is_same_value(message.content, one) for one in seen)
        come = [
            _TrackedMessage(index, content, self._step_number, self._actor) for content in after[len(kept) :]
        ]
        self._queues[index] = [queue[place] for place in kept] + come
        self._messages += come

    def list_messages(self) -> tuple[Message, ...]:
        """All messages, each with its sender and receiver."""
        swapped = self._find_sender_first_fields()
        return tuple(
            self._build_message(m, swapped=self._get_root_field(m) in swapped) for m in self._messages
        )

    def _find_endpoints(self, message: _TrackedMessage) -> tuple[Any, ...]:
        path = self._evaluator.schema.fields[message.field].path
        return tuple(key for key in path if key in self._actors)[-2:]

    def _get_root_field(self, message: _TrackedMessage) -> Any:
        return self._evaluator.schema.fields[message.field].path[0]

    def _find_sender_first_fields(self) -> set[Any]:
        """Families of cells whose path says the sender before the receiver: who acts when they are filled tells."""
        first: Counter[Any] = Counter()
        for message in self._messages:
            ends = self._find_endpoints(message)
            if len(ends) == 2 and message.actor in ends:
                first[self._get_root_field(message)] += 1 if message.actor == ends[0] else -1
        return {family for family, votes in first.items() if votes > 0}

    def _build_message(self, message: _TrackedMessage, *, swapped: bool) -> Message:
        ends = self._find_endpoints(message)
        if len(ends) < 2:
            receiver = ends[0] if ends else message.ended_by if message.received else None
            ends = (receiver, message.actor)
        receiver, sender = ends[::-1] if swapped else ends
        return Message(
            sender="" if sender is None else self._evaluator.render_value(sender),
            receiver="" if receiver is None else self._evaluator.render_value(receiver),
            text=render(message.content),
            channel=self._evaluator.schema.fields[message.field].label,
            sent=message.sent,
            ended=message.ended,
            received=message.received,
        )


def _find_remaining(before: Sequence[Any], after: Sequence[Any]) -> list[int]:
    """The places of the messages that stay: all but the oldest ones if that can be, else those found in order."""
    for gone in range(len(before)):
        if Exact(after[: len(before) - gone]) == Exact(before[gone:]):
            return list(range(gone, len(before)))
    kept: list[int] = []
    for place, message in enumerate(before):
        if len(kept) < len(after) and is_same_value(message, after[len(kept)]):
            kept.append(place)
    return kept
