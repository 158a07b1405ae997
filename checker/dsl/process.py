"""Suspended generators as state values, so that a process can be written as sequential code.

Python cannot copy a generator. A `Task` represents one that is suspended at a ``yield``. Tasks are compared by a
canonical snapshot of the generator's live state. Each also carries one sequence of answers that leads to it, which is
not compared. To resume a task, a fresh generator replays those answers and then receives the next one. This is sound
if the generator is deterministic and keeps all its state in its own frames.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Generator
from dataclasses import dataclass, field
from types import FunctionType, GeneratorType
from typing import TYPE_CHECKING, Any, ClassVar
from weakref import WeakSet
from zlib import crc32

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.dsl.live_variables import compute_live_variables
from zabcheck.checker.dsl.values import Exact, explain_invalid_value, get_stable_class_name
from zabcheck.checker.errors import ContractError, locate_caller
from zabcheck.checker.suggestions import format_suggestion

if TYPE_CHECKING:
    from types import CodeType, FrameType

# A process that needs more answers to reach a state is assumed to have infinitely many states.
MAX_ANSWERS = 400

# Attributes of built-in exceptions and containers that are stored outside ``__dict__``.
BUILTIN_ATTRIBUTES = ("__cause__", "__context__", "filename", "filename2", "default_factory")


@dataclass(frozen=True)
class Answer:
    """The response to a process's request: a value, or the name of an error to raise at the ``yield``."""

    value: Any = None
    error: str = ""


@dataclass(frozen=True)
class Task:
    """The state of a process: suspended until ``request`` is answered, or ended."""

    request: Any
    """The yielded value or, after the end, the returned value."""
    place: Any
    """A snapshot of each frame's instruction, variables and stack; after the end, "returned" or an error's name."""
    answers: tuple[Answer, ...] = field(default=(), compare=False, repr=False)

    def __str__(self) -> str:
        return str(self.place if self.ended else self.request)

    @property
    def ended(self) -> bool:
        """True if the process has returned or was ended by an error."""
        return isinstance(self.place, str)


class Process:
    """A generator function, and the errors that may be raised at its ``yield`` expressions.

    The function must be deterministic: no clocks, random numbers or external state.
    ``fault_of`` returns why a yielded request is invalid, or "" if it is valid.

    The generator yields each request and receives the answer, and must have finitely many states. A state field can
    hold its `Task`. Two tasks are equal if they are at the same point in the code and have the same live variables.
    With ``Process(poll, (Timeout,))``, the answer ``Answer(error="Timeout")`` raises that exception at the ``yield``.

    ```python
    from zabcheck.checker import Answer, Process


    def poll(attempts: int):
        for _ in range(attempts):
            if (yield "ready?"):
                return "committed"
        return "aborted"


    process = Process(poll)
    task = process.begin(2)  # the generator's arguments
    assert task.request == "ready?"
    task = process.resume(task, Answer(True), 2)
    assert task.ended and task.request == "committed"
    ```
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
        if len(self._errors) < len(set(errors)):
            raise ContractError(
                "two errors of the process have the same name, so an answer cannot select one",
                where=locate_caller(),
                remedy="rename one of the exception classes",
            )
        self._memoized_steps: dict[Exact, Task] = {}
        self._instances.add(self)

    @classmethod
    def clear_memoized_steps(cls) -> None:
        """Discard the steps of all processes: their code may have been patched since the last query."""
        for process in list(cls._instances):
            process._memoized_steps.clear()  # noqa: SLF001 - same class

    def begin(self, *arguments: Any) -> Task:
        """Run the process up to its first request."""
        return self._replay(arguments, ())

    def resume(self, task: Task, answer: Answer, *arguments: Any) -> Task:
        """Run ``task`` up to its next request or its end. ``arguments`` must be those passed to `begin`."""
        key = Exact((task.request, task.place, answer, arguments))
        successor = self._memoized_steps.get(key)
        if successor is None:
            self._require_deliverable(task, answer)
            successor = self._memoized_steps[key] = self._replay(
                arguments, (*task.answers, answer), task.request
            )
        return successor

    @property
    def _name(self) -> str:
        return getattr(getattr(self.function, "func", self.function), "__name__", "process")

    def _require_deliverable(self, task: Task, answer: Answer) -> None:
        """Raise `ContractError` if the task has ended, or the answer names an error that the process does not list."""
        if task.ended:
            raise ContractError(
                f"process '{self._name}' is resumed after it has ended",
                where=locate_caller(),
                remedy="guard the step with require(not task.ended)",
            )
        if answer.error and answer.error not in self._errors:
            if isinstance(answer.error, str):
                remedy = format_suggestion(answer.error, self._errors) or (
                    "list the exception class, as in Process(function, (Timeout,))"
                )
            else:
                remedy = 'give the name of the exception class, as in Answer(error="Timeout")'
            raise ContractError(
                f"process '{self._name}' does not list the error {answer.error!r}",
                where=locate_caller(),
                remedy=remedy,
            )

    def _replay(self, arguments: tuple[Any, ...], answers: tuple[Answer, ...], expected: Any = None) -> Task:
        """Run a fresh generator through ``answers``; the last answer must be to the request ``expected``."""
        generator = self.function(*arguments)
        try:
            return self._feed_answers(generator, answers, expected)
        finally:
            _close_generator(generator)

    def _feed_answers(self, generator: Any, answers: tuple[Answer, ...], expected: Any) -> Task:
        """Send ``answers`` to the generator and return its state; raise `ContractError` if it is nondeterministic."""
        try:
            request = next(generator)
            for remaining, answer in zip(range(len(answers), 0, -1), answers, strict=True):
                if remaining == 1 and request != expected:
                    raise ContractError(
                        f"process '{self._name}' is not deterministic: after the same answers, it "
                        f"yielded {expected!r} and then {request!r}",
                        where=_locate_yield(generator),
                        remedy="do not use clocks, random numbers or mutable variables outside the generator",
                    )
                error = self._errors.get(answer.error)
                request = generator.throw(error) if error else generator.send(answer.value)
        except StopIteration as end:
            return Task(end.value, "returned")
        except tuple(self._errors.values()) as error:
            return Task(None, type(error).__name__)
        if problem := self._validate_request(request):
            raise ContractError(
                f"process '{self._name}' yielded the invalid request {request!r}",
                where=_locate_yield(generator),
                remedy=problem,
            )
        if len(answers) > MAX_ANSWERS:
            raise ContractError(
                f"process '{self._name}' still reaches new states after {MAX_ANSWERS} answers",
                where=_locate_yield(generator),
                remedy="bound its counters and collections, so that the state space is finite",
            )
        return Task(request, _SnapshotBuilder(_locate_yield(generator)).freeze(generator), answers)


def _close_generator(generator: Any) -> None:
    """Close a generator, even one that yields during its cleanup."""
    for _ in range(10):
        try:
            generator.close()
        except RuntimeError:  # it yielded again
            continue
        except Exception:  # noqa: BLE001 - errors during cleanup are irrelevant
            return
        else:
            return
    _UNCLOSABLE_GENERATORS.append(generator)


# Generators that swallow GeneratorExit. They are kept alive: finalizing one would run it again and print a warning.
_UNCLOSABLE_GENERATORS: list[Any] = []


def _locate_yield(generator: Any) -> str:
    """Return ``file:line`` of the innermost ``yield`` at which a generator is suspended."""
    while isinstance(generator.gi_yieldfrom, GeneratorType):
        generator = generator.gi_yieldfrom
    return f"{generator.gi_code.co_filename}:{generator.gi_frame.f_lineno}"


class _SnapshotBuilder:
    """Converts an object graph to an immutable value. Mutable objects are numbered, so that aliasing is preserved."""

    def __init__(self, where: str) -> None:
        self._where = where
        self._object_ids: dict[int, int] = {}
        # Temporary objects must stay alive while their id() is a key.
        self._keep_alive: list[object] = []

    def freeze(self, obj: Any) -> Any:
        """Return the immutable snapshot of ``obj``. Fingerprints include it, so its format must not change."""
        if isinstance(obj, GeneratorType):
            name = obj.__qualname__ + _identify_code(obj.gi_code, obj.gi_frame)
            return ("at", name, *map(self.freeze, _list_live_state(obj)))
        if isinstance(obj, type):
            return get_stable_class_name(obj)
        if isinstance(obj, tuple) and type(obj) is tuple:
            return tuple(map(self.freeze, obj))
        if explain_invalid_value(obj) is None:
            return obj
        if id(obj) in self._object_ids:
            return ("again", self._object_ids[id(obj)])
        self._object_ids[id(obj)] = len(self._object_ids)
        self._keep_alive.append(obj)
        if isinstance(obj, FunctionType):
            closure = [gc.get_referents(cell) for cell in obj.__closure__ or ()]
            name = f"{obj.__module__}.{obj.__qualname__}{_identify_code(obj.__code__, obj)}"
            extras = filter(None, (obj.__kwdefaults__, vars(obj)))
            return (name, *map(self.freeze, (obj.__defaults__, *closure, *extras)))
        name = type(obj).__qualname__
        if isinstance(obj, list):
            return (name, *map(self.freeze, obj), *self._freeze_attributes(obj))
        if isinstance(obj, set):
            return (name, frozenset(map(self.freeze, obj)), *self._freeze_attributes(obj))
        if isinstance(obj, dict):
            items = ((self.freeze(key), self.freeze(value)) for key, value in obj.items())
            return (name, *items, *self._freeze_attributes(obj))
        if isinstance(obj, BaseException):
            return (name, *map(self.freeze, obj.args), *self._freeze_attributes(obj))
        try:
            parts = obj.__reduce_ex__(2)
        except TypeError:
            raise ContractError(
                f"a process holds an object of type {name} across a yield, and that type cannot be stored in a state",
                where=self._where,
                remedy="across a yield, keep only plain data such as numbers, strings, tuples, lists, sets and dicts",
            ) from None
        return (name, *map(self.freeze, parts[1:] if isinstance(parts, tuple) else (parts,)))

    def _freeze_attributes(self, obj: Any) -> tuple[Any, ...]:
        """Return the state of a container or exception other than its items or ``args``; empty if it has none."""
        cls = type(obj)
        attributes = {
            name: value for name in BUILTIN_ATTRIBUTES if (value := getattr(obj, name, None)) is not None
        }
        if stored := object.__getstate__(obj):
            attributes["stored"] = stored
        if cls.__module__ != "builtins" and not is_shipped_module(cls.__module__):
            attributes["module"] = cls.__module__
        return (("attributes", self.freeze(attributes)),) if attributes else ()


def _identify_code(code: CodeType, owner: FunctionType | FrameType | None) -> str:
    """Return a suffix that distinguishes users' lambdas and local functions that have the same qualified name."""
    namespace = getattr(owner, "__globals__", None) or getattr(owner, "f_globals", {})
    if "<" not in code.co_qualname or is_shipped_module(namespace.get("__name__", "")):
        return ""
    return f"@{crc32(repr(list(code.co_positions())).encode())}"


def _list_live_state(generator: Any) -> list[object]:
    """Return a suspended generator's instruction offset, live variables and value stack.

    The stack holds partly evaluated expressions, such as the iterator of a ``for``. It is visible only through
    `gc.get_referents`, which lists the function, the variables, the stack and then the exception being handled
    (``None`` or missing if there is none).
    """
    frame, referents = generator.gi_frame, gc.get_referents(generator)
    code, variables = frame.f_code, frame.f_locals
    function_index = next(n for n, obj in enumerate(referents) if isinstance(obj, FunctionType))
    frame_slots = [obj for obj in referents[function_index + 1 :] if obj is not code]
    cell_names = {*code.co_cellvars, *code.co_freevars}
    stack = frame_slots[len(cell_names) + sum(name not in cell_names for name in variables) :]
    while stack and stack[-1] is None:  # safe: the stack depth at an instruction is fixed
        stack.pop()
    live = compute_live_variables(code)[frame.f_lasti]
    return [frame.f_lasti, tuple((name, value) for name, value in variables.items() if name in live), *stack]
