"""The first phase of a walk, in which faults, interventions and requests occur. These are its *events*.

A uniform choice among all steps would use up the bounds on faults before the protocol has made progress, because faults
have many instances. A storm is therefore a series of *episodes*: the protocol runs for a while, and then one event
occurs. Each storm favors some kinds of events and omits others.

An event comes in a burst, once the protocol is idle, by chance, or right after a randomly chosen kind of step.
"""

from collections import defaultdict
from collections.abc import Iterator
from math import exp, inf
from operator import index
from typing import TYPE_CHECKING, Any

from zabcheck.checker.evaluation.evaluator import call_model_function
from zabcheck.checker.walks.schedule import Schedule, draw_log_uniform

if TYPE_CHECKING:
    from random import Random

    from zabcheck.checker.exploration.problem import Problem

# The share of the storms that choose uniformly among all enabled steps.
UNIFORM_SHARE = 0.05
# The standard deviation of the logarithm of a delay. With a large one, some steps run only when no other can.
SPREADS = (0.0, 0.6, 1.2, 2.0)
# What ends an episode; see `Storm._start_episode`.
EPISODE_ENDS = ("idleness", "burst", "chance", "chance", "step", "step", "opportunity")
# How often a storm may take each kind of fault, besides the bounds of the scope.
FAULT_LIMITS = (0, 0, 1, 2, 3, 4, inf)
# The least and the greatest number of events.
EVENTS = 3, 40


class StepGroups:
    """The numbers of a problem's transition instances, grouped as a storm needs them."""

    def __init__(self, problem: Problem) -> None:
        selection, transitions = problem.selection, problem.model.transitions
        self.names = [instance.name for instance in selection.transitions]
        self.actors = [transitions[each.name].get_actor(each) for each in selection.transitions]
        self.by_name: dict[str, set[int]] = defaultdict(set)
        self.by_actor: dict[Any, set[int]] = defaultdict(set)
        by_both: dict[tuple[str, Any], set[int]] = defaultdict(set)
        for number, (name, actor) in enumerate(zip(self.names, self.actors, strict=True)):
            if not transitions[name].is_constraint:
                for group in (self.by_name[name], self.by_actor[actor], by_both[name, actor]):
                    group.add(number)
        self.all = frozenset[int]().union(*self.by_name.values())
        self.faults = [name for name in self.by_name if transitions[name].fault]
        # By request: how many the scope allows.
        self.requests = {
            name: _count_requests(transitions[name], problem.scope)
            for name in self.by_name
            if transitions[name].requests
        }
        self.events = [name for name in self.by_name if name in selection.unreliable or name in self.requests]
        self.ordinary = self.all.difference(*(self.by_name[name] for name in self.events))
        # The sets of ordinary steps that can be slow: those of a transition, of an actor, or of both.
        self.threads = [
            group & self.ordinary
            for groups in (self.by_name, self.by_actor, by_both)
            for group in groups.values()
            if not self.ordinary.isdisjoint(group)
        ]


def _count_requests(transition: Any, scope: object) -> int:
    subject = f"the requests= function of {transition.label}"
    return call_model_function(subject, lambda: index(transition.requests(scope)), transition.where)


class Storm:
    """Proposes the steps of one storm. With ``saves_request``, it leaves a request of each kind for the fair phase."""

    def __init__(self, groups: StepGroups, random: Random, *, saves_request: bool) -> None:
        self._groups, self._random = groups, random
        self._is_uniform = random.random() < UNIFORM_SHARE
        self.schedule = Schedule(random, self._draw_means(0 if self._is_uniform else random.choice(SPREADS)))
        self._left: dict[str, float] = dict.fromkeys(groups.events, inf)
        self._left |= {name: random.choice(FAULT_LIMITS) for name in groups.faults}
        self._left |= {name: count - saves_request for name, count in groups.requests.items()}
        self._weights = {name: draw_log_uniform(random, 1, 8) for name in groups.events}
        for name in groups.faults:  # the other events let the protocol make progress
            self._weights[name] /= 2
        self._stall_share = random.choice((0.0, 0.03, 0.1))
        self._running = groups.ordinary
        self._last_actor: Any = None
        self.events_left = draw_log_uniform(random, *EVENTS)
        self.steps_since_event = 0
        self._start_episode(is_quiet=random.random() < 0.6)

    def _draw_means(self, spread: float) -> list[float]:
        """Return the mean delay of each instance. Each of its `StepGroups.threads` contributes a factor."""
        means = [1.0] * len(self._groups.names)
        for thread in self._groups.threads if spread else ():
            factor = exp(self._random.gauss(0, spread))
            for number in thread:
                means[number] *= factor
        return means

    def _start_episode(self, *, is_quiet: bool = False) -> None:
        """Draw what ends the episode. It always ends once the protocol is idle, except for stalled steps."""
        random, groups = self._random, self._groups
        self._rate, self._triggers, self._awaited, self._is_due = 0.0, set[str](), "", False
        match "idleness" if is_quiet else random.choice(EPISODE_ENDS):
            case "burst":
                self._is_due = True
            case "chance":
                self._rate = draw_log_uniform(random, 0.04, 0.6)
            case "step":  # a rare kind of step is as likely to end it as a frequent one
                self._triggers = {name for name in groups.by_name if random.random() < 0.15}
            case "opportunity":  # for an event that is only briefly enabled
                self._awaited = next(iter(self._order_events()), "")
        if self._stall_share and random.random() < 0.5:
            stalled = (group for group in groups.threads if random.random() < self._stall_share)
            self._running = groups.ordinary.difference(*stalled)

    def _order_events(self) -> list[str]:
        weights = ((name, weight) for name, weight in self._weights.items() if self._left[name] > 0)
        delays = {name: self._random.expovariate(weight) for name, weight in weights}
        return sorted(delays, key=delays.__getitem__)

    def _list_events(self) -> Iterator[set[int]]:
        """Yield the instances of each kind of event. Often, those of the actor that has just acted come first."""
        own = self._groups.by_actor[self._last_actor] if self._random.random() < 0.4 else None
        for name in self._order_events():
            if own:
                yield self._groups.by_name[name] & own
            yield self._groups.by_name[name]

    def list_candidates(self) -> Iterator[frozenset[int] | set[int]]:
        """Yield sets of instances. The next step is from the first set that has an enabled one."""
        groups = self._groups
        if self._is_uniform:
            yield groups.all.difference(
                *(groups.by_name[name] for name in self._left if self._left[name] <= 0)
            )
            return
        if self._awaited and self._random.random() < 0.5:
            yield groups.by_name[self._awaited]
        if self._is_due:
            yield from self._list_events()
        yield self._running
        yield from self._list_events()
        yield groups.ordinary

    def record(self, number: int, *, has_written: bool) -> None:
        """Note a step. One that ``has_written`` to a durable field is more likely to end the episode."""
        name, self._last_actor = self._groups.names[number], self._groups.actors[number]
        if name in self._left:
            self._left[name] -= 1
            self.events_left -= 1
            self.steps_since_event = 0
            self._start_episode()
        else:
            self.steps_since_event += 1
            self._is_due = name in self._triggers or self._random.random() < self._rate * (
                1 + 2 * has_written
            )
