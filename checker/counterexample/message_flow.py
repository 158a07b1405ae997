"""Infers the messages of a trace: the sender and receiver of each, and the steps that sent and received or lost it.

Transitions do not declare their messages. Each step is run again through an accessor that observes the reads and
writes of the cells that hold in-flight messages (`Cell.in_transit`).
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

from zabcheck.checker.dsl.primitives import set_step_context
from zabcheck.checker.dsl.values import Exact, is_same_value, render
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, DirectAccessor
from zabcheck.checker.result import Message

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, State

# Every step of a trace needs the actors, and a large scope has thousands of instances.
_actors: WeakKeyDictionary[Evaluator, tuple[Any, ...]] = WeakKeyDictionary()


def list_actors(evaluator: Evaluator) -> tuple[Any, ...]:
    """Return the distinct actors of all transition instances, in declaration order."""
    if evaluator not in _actors:
        transitions = evaluator.model.transitions
        candidates = (transitions[i.name].get_actor(i) for i in evaluator.selection.transitions)
        distinct = dict.fromkeys(Exact((candidate,)) for candidate in candidates if candidate is not None)
        _actors[evaluator] = tuple(actor for (actor,) in distinct)
    return _actors[evaluator]


def infer_messages(
    evaluator: Evaluator, states: Sequence[State], path: Sequence[PathStep]
) -> tuple[Message, ...]:
    """Return the messages that the steps of ``path`` send, receive or lose, in the order in which they were sent."""
    tracker = _MessageTracker(evaluator, states[0])
    for number, (step, before) in enumerate(zip(path, states, strict=False), 1):
        if not evaluator.is_cut_short(before, step, states[number]):
            tracker.replay_step(number, step, before)
    return tracker.list_messages()


# Called with a channel's field index, its messages before and after a write, and the values that the step read from it.
_ChannelCallback = Callable[[int, Any, Any, Sequence[Any]], None]


@dataclass
class _TrackedMessage:
    """A message in a channel, with the step numbers and actors that sent it and removed it."""

    field: int
    content: Any
    sent: int
    actor: Any
    ended: int | None = None
    ended_by: Any = None
    received: bool = False


class _ChannelObserver(DirectAccessor):
    """An accessor that records the values read from each channel, and reports every change of a channel's content."""

    def __init__(self, evaluator: Evaluator, on_change: _ChannelCallback) -> None:
        super().__init__(evaluator.schema)
        self.proxy = evaluator.schema.build_proxy(self)
        self._fields = evaluator.schema.fields
        self._on_change = on_change
        self._values_read: dict[int, list[Any]] = {}

    def begin(self, state: State) -> None:
        """Load ``state`` and forget the previous step's reads."""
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
    """Follows all messages through a trace, step by step."""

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

    def replay_step(self, number: int, step: PathStep, before: State) -> None:
        """Run step ``number`` again and record the messages that it sends and removes."""
        transition = self._evaluator.model.transitions[step.instance.name]
        self._step_number, self._actor = number, transition.get_actor(step.instance)
        self._observer.begin(before)
        previous = set_step_context(ChoiceEnumerator(taken=step.choices))
        try:
            step.instance.function(self._observer.proxy, *step.instance.arguments)
        finally:
            set_step_context(previous)
        if transition.fault and not self._has_changed_an_actor(before):
            # A fault drops a single message with `receive()`, which reads it.
            for message in self._messages:
                if message.ended == number:
                    message.received = False

    def _has_changed_an_actor(self, before: State) -> bool:
        """Return whether the replayed step has changed a field that belongs to an actor, other than a channel."""
        return any(
            not is_same_value(old, new)
            and not (field.cell.in_transit(old) or field.cell.in_transit(new))
            and any(key in self._actors for key in field.path)
            for field, old, new in zip(
                self._evaluator.schema.fields, before, self._observer.values, strict=True
            )
        )

    def _on_channel_change(self, index: int, before: Any, after: Any, values_read: Sequence[Any]) -> None:
        """End the messages that left a channel, as received or lost, and start tracking the new ones."""
        queue = self._queues.setdefault(index, [])
        remaining = _find_remaining(before, after)
        for position, message in enumerate(queue):
            if position not in remaining:
                message.ended, message.ended_by = self._step_number, self._actor
                message.received = any(is_same_value(message.content, value) for value in values_read)
        added = [
            _TrackedMessage(index, content, self._step_number, self._actor)
            for content in after[len(remaining) :]
        ]
        self._queues[index] = [queue[position] for position in remaining] + added
        self._messages += added

    def list_messages(self) -> tuple[Message, ...]:
        """Return all tracked messages, each with its sender and receiver."""
        swapped = self._find_sender_first_fields()
        return tuple(
            self._build_message(m, swapped=self._get_root_field(m) in swapped) for m in self._messages
        )

    def _find_endpoints(self, message: _TrackedMessage) -> tuple[Any, ...]:
        """Return the last two actors among the keys on the path of the message's channel."""
        path = self._evaluator.schema.fields[message.field].path
        return tuple(key for key in path if key in self._actors)[-2:]

    def _get_root_field(self, message: _TrackedMessage) -> Any:
        """Return the name of the top-level state field that contains the message's channel."""
        return self._evaluator.schema.fields[message.field].path[0]

    def _find_sender_first_fields(self) -> set[Any]:
        """Return the root fields whose channels are indexed sender first, by a majority vote of their senders."""
        balance: Counter[Any] = Counter()
        for message in self._messages:
            endpoints = self._find_endpoints(message)
            if len(endpoints) == 2 and message.actor in endpoints:
                balance[self._get_root_field(message)] += 1 if message.actor == endpoints[0] else -1
        return {root_field for root_field, votes in balance.items() if votes > 0}

    def _build_message(self, message: _TrackedMessage, *, swapped: bool) -> Message:
        """Return the result form of a message. Endpoints missing from the channel's path are the steps' actors."""
        endpoints = self._find_endpoints(message)
        if len(endpoints) < 2:
            receiver = endpoints[0] if endpoints else message.ended_by if message.received else None
            endpoints = (receiver, message.actor)
        receiver, sender = endpoints[::-1] if swapped else endpoints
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
    """Return the positions in ``before`` of the messages that remain in ``after``.

    Prefer the FIFO explanation, in which only the oldest messages left; otherwise match a subsequence greedily.
    """
    for removed in range(len(before)):
        if Exact(after[: len(before) - removed]) == Exact(before[removed:]):
            return list(range(removed, len(before)))
    remaining: list[int] = []
    for position, message in enumerate(before):
        if len(remaining) < len(after) and is_same_value(message, after[len(remaining)]):
            remaining.append(position)
    return remaining
