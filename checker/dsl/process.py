"""A generator function's run as a value, so that a process written as ordinary code can be a field of a state.

Python cannot copy a generator. A `Task` stands for one that waits at a ``yield``: it is compared by everything that the
interpreter keeps of the generator, and carries one list of answers that leads there, which is not compared. To go on, a
new generator is fed with these answers and the next one.
"""

from __future__ import annotations

import gc
from dataclasses import dataclass, field
from types import FunctionType, GeneratorType
from typing import TYPE_CHECKING, Any, ClassVar
from weakref import WeakSet

from zabcheck.checker.dsl.live_variables import compute_live_variables
from zabcheck.checker.dsl.values import Exact, explain_invalid_value, get_stable_class_name
from zabcheck.checker.errors import ContractError

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

MAX_ANSWERS = 400
"""Answers that a process may need to get where it is; one that counts without end would never meet an old state."""


@dataclass(frozen=True)
class Answer:
    """An answer to a process: a value, or the name of the error that is raised in it."""

    value: Any = None
    error: str = ""


@dataclass(frozen=True)
class Task:
    """A process that waits for the answer to ``request``, or has ended."""

    request: Any
    """the value that was yielded; of a process that has ended, the one that it returned"""
    place: Any
    """instruction, variables and unfinished expressions of each function; at the end "returned", or an error's name"""
    answers: tuple[Answer, ...] = field(default=(), compare=False, repr=False)

    def __str__(self) -> str:
        return str(self.place if self.ended else self.request)

    @property
    def ended(self) -> bool:
        """True if the process has returned, or was ended by an error."""
        return isinstance(self.place, str)


class Process:
    """A generator function, and the errors that may be raised where it waits.

    The function must do the same when it is told the same: no clocks, no random numbers, nothing kept outside.
    ``fault_of`` says what is wrong with something that it yields, or "".
    """

    _instances: ClassVar[WeakSet[Process]] = WeakSet()

    def __init__(
        self,
        function: Callable[..., Generator[Any, Any, Any]],
        errors: tuple[type[Exception], ...] = (),
        fault_of: Callable[[Any], str] = lambda _request: "",
    ) -> None:
        self.function = function
        self._validate_request = fault_of
        self._errors = {error.__name__: error for error in errors}
        self._memoized_steps: dict[Exact, Task] = {}
        self._instances.add(self)

    @classmethod
    def clear_memoized_steps(cls) -> None:
        """Discard the steps of all processes: their code may have been patched since the last query."""
        for process in list(cls._instances):
            process._memoized_steps.clear()  # noqa: SLF001 - same class

    def begin(self, *arguments: Any) -> Task:
        """The process at its first request."""
        return self._replay(arguments, ())

    def resume(self, task: Task, answer: Answer, *arguments: Any) -> Task:
        """The process at its next request, or at its end; ``arguments`` are those with which it began."""
        key = Exact((task.request, task.place, answer, arguments))
        known = self._memoized_steps.get(key)
        if known is None:
            known = self._memoized_steps[key] = self._replay(arguments, (*task.answers, answer), task.request)
        return known

    def _replay(self, arguments: tuple[Any, ...], answers: tuple[Answer, ...], expected: Any = None) -> Task:
        """The process after all answers; before the last one it must have made the request ``expected``."""
        generator = self.function(*arguments)
        try:
            return self._feed_answers(generator, answers, expected)
        finally:
            _close_generator(generator)

    def _feed_answers(self, generator: Any, answers: tuple[Answer, ...], expected: Any) -> Task:
        try:
            request = next(generator)
            for left, answer in zip(range(len(answers), 0, -1), answers, strict=True):
                if left == 1 and request != expected:
                    raise ContractError(
                        f"{self.function.__name__} does not do the same when it is told the same: it yields "
                        f"{request!r}, and yielded {expected!r} before",
                        where=_locate_yield(generator),
                        remedy="leave out what differs from run to run, and variables outside of the function",
                    )
                error = self._errors.get(answer.error)
                request = generator.throw(error) if error else generator.send(answer.value)
        except StopIteration as end:
            return Task(end.value, "returned")
        except tuple(self._errors.values()) as error:
            return Task(None, type(error).__name__)
        if fault := self._validate_request(request):
            raise ContractError(
                f"{self.function.__name__} yields {request!r}: {fault}",
                where=_locate_yield(generator),
                remedy="yield what it may ask for",
            )
        if len(answers) > MAX_ANSWERS:
            raise ContractError(
                f"{self.function.__name__} waits in a new place even after {MAX_ANSWERS} answers",
                where=_locate_yield(generator),
                remedy="let what it counts or collects have a bound",
            )
        return Task(request, _SnapshotBuilder(_locate_yield(generator)).freeze(generator), answers)


def _close_generator(generator: Any) -> None:
    """End a generator that has been looked at, also one that yields while it cleans up."""
    for _ in range(10):
        try:
            generator.close()
        except RuntimeError:  # it has yielded again
            continue
        except Exception:  # noqa: BLE001 - nobody asks any more how it ends
            return
        else:
            return
    _UNCLOSABLE_GENERATORS.append(generator)


_UNCLOSABLE_GENERATORS: list[Any] = []
"""Generators that catch everything, their end too; forgotten, they would run again, and Python would complain."""


def _locate_yield(generator: Any) -> str:
    """``file:line`` of the innermost ``yield`` at which a generator waits."""
    while isinstance(generator.gi_yieldfrom, GeneratorType):
        generator = generator.gi_yieldfrom
    return f"{generator.gi_code.co_filename}:{generator.gi_frame.f_lineno}"


class _SnapshotBuilder:
    """Objects as values that can be compared for ever; each mutable one has a number, so that sharing is seen."""

    def __init__(self, where: str) -> None:
        self._where = where
        self._object_ids: dict[int, int] = {}
        self._keep_alive: list[object] = []
        """objects that were made for the picture, alive as long as their identity counts"""

    def freeze(self, thing: Any) -> Any:
        """The value that stands for ``thing``."""
        if isinstance(thing, GeneratorType):
            return ("at", thing.__qualname__, *map(self.freeze, _list_live_state(thing)))
        if isinstance(thing, type):
            return get_stable_class_name(thing)
        if isinstance(thing, tuple) and type(thing) is tuple:
            return tuple(map(self.freeze, thing))
        if explain_invalid_value(thing) is None:
            return thing
        if id(thing) in self._object_ids:
            return ("again", self._object_ids[id(thing)])
        self._object_ids[id(thing)] = len(self._object_ids)
        self._keep_alive.append(thing)
        if isinstance(thing, FunctionType):
            kept = [gc.get_referents(cell) for cell in thing.__closure__ or ()]
            return (
                f"{thing.__module__}.{thing.__qualname__}",
                *map(self.freeze, (thing.__defaults__, *kept)),
            )
        name = type(thing).__qualname__
        if isinstance(thing, list):
            return (name, *map(self.freeze, thing))
        if isinstance(thing, set):
            return (name, frozenset(map(self.freeze, thing)))
        if isinstance(thing, dict):
            return (name, *((self.freeze(key), self.freeze(value)) for key, value in thing.items()))
        if isinstance(thing, BaseException):
            return (name, *map(self.freeze, thing.args))
        try:
            parts = thing.__reduce_ex__(2)
        except TypeError:
            raise ContractError(
                f"a process keeps a {name} while it waits",
                where=self._where,
                remedy="keep values that can be compared: numbers, strings, tuples, lists, sets, dicts",
            ) from None
        return (name, *map(self.freeze, parts[1:] if isinstance(parts, tuple) else (parts,)))


def _list_live_state(generator: Any) -> list[object]:
    """The place of a waiting generator, the variables that it reads again, and its unfinished expressions.

    These, such as the rest of a ``for``, are on the interpreter's stack, which the garbage collector sees behind the
    generator's function and its variables. Behind them is the exception that is being handled, which is ``None`` or
    missing where there is none.
    """
    frame, referents = generator.gi_frame, gc.get_referents(generator)
    code, variables = frame.f_code, frame.f_locals
    function = next(n for n, thing in enumerate(referents) if isinstance(thing, FunctionType))
    held = [thing for thing in referents[function + 1 :] if thing is not code]
    shared = {*code.co_cellvars, *code.co_freevars}
    stack = held[len(shared) + sum(name not in shared for name in variables) :]
    while stack and stack[-1] is None:  # there are equally many at one instruction
        stack.pop()
    live = compute_live_variables(code)[frame.f_lasti]
    return [frame.f_lasti, tuple((name, value) for name, value in variables.items() if name in live), *stack]
