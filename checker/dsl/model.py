"""Models: a state, transitions and properties, registered by decorators on ordinary functions.

A model knows nothing of engines. An engine asks it for the initial states of a scope and for the instances of its
transitions and properties, that is, the functions with their parameters filled in.
"""

from __future__ import annotations

import copy
import dataclasses
import inspect
from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Any, Generic, Literal, TypeAlias, TypedDict, TypeVar

from zabcheck.checker.dsl.primitives import Assertion
from zabcheck.checker.dsl.property_catalog import NO_ENTRY, Glossary
from zabcheck.checker.dsl.scope import find_unmet, list_options
from zabcheck.checker.dsl.values import Exact
from zabcheck.checker.errors import ContractError, locate_function
from zabcheck.checker.suggestions import require_known

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping
    from typing import Unpack

    from zabcheck.checker.counterexample.lifecycle import Standing
    from zabcheck.checker.dsl.values import Id
    from zabcheck.checker.result import KnownBug, Suggestion

C = TypeVar("C")
P = TypeVar("P")
F = TypeVar("F", bound="Callable[..., Any]")
NO_GLOSSARY = Glossary()

FairnessSetting: TypeAlias = bool | Literal["strongly"]
"""Weak fairness, none, or strong fairness."""


class PropertyKind(Enum):
    """The kinds of properties, by the states, steps or runs in which they must be true."""

    INVARIANT = "invariant"
    """true in every reachable state"""
    STEP = "step property"
    """true of every step from one reachable state to another"""
    ASSERTION = "assertion"
    """never false where a step checks it"""
    GOAL = "goal"
    """true in some reachable state: guards against a model in which nothing happens"""
    FINAL = "final"
    """true in every state without successors: what is left is a deadlock"""
    RECOVERY = "recovery"
    """from every reachable state, a state in which it is true can be reached without faults"""
    EVENTUALLY = "eventually"
    """becomes true on every fair run without faults, from every reachable state"""


LIVENESS_KINDS = (PropertyKind.RECOVERY, PropertyKind.EVENTUALLY)
"""The kinds that are about whole runs, decided on the graph of all states once the search is over."""


@dataclass(frozen=True)
class Instance:
    """A transition or property with its parameters filled in."""

    name: str
    function: Callable[..., Any]
    arguments: tuple[Any, ...]

    def __str__(self) -> str:
        return f"{self.name}({', '.join(map(str, self.arguments))})"

    @property
    def named_arguments(self) -> dict[str, Any]:
        """The parameters' names and values."""
        skipped = len(inspect.signature(self.function).parameters) - len(self.arguments)
        names = list(inspect.signature(self.function).parameters)[skipped:]
        return dict(zip(names, self.arguments, strict=True))


@dataclass(frozen=True)
class Declaration:
    """A function registered with a model, with the domain of its parameters."""

    name: str
    function: Callable[..., Any]
    over: Callable[[Any], Iterable[Any]] | None

    @property
    def sentence(self) -> str:
        """The first paragraph of the docstring, on one line."""
        text = (inspect.getdoc(self.function) or "").split("\n\n")[0]
        return " ".join(text.split())

    @property
    def where(self) -> str:
        """``file:line`` of the function."""
        return locate_function(inspect.unwrap(self.function))

    def instantiate(self, scope: object) -> list[Instance]:
        """The function for each member of its domain; a member that is not a tuple is the only argument."""
        domain = [()] if self.over is None else self.over(scope)
        return [
            Instance(self.name, self.function, Exact(item if isinstance(item, tuple) else (item,)))
            for item in domain
        ]


@dataclass(frozen=True)
class Transition(Declaration):
    """A transition: whether it is a fault, and whether a run that leaves it out for ever is unfair to it (`Fair`).

    Its first argument takes the step, unless it belongs to the ``environment``.
    """

    fault: bool = False
    fair: FairnessSetting = True
    environment: bool = False
    is_constraint: bool = False
    """true if it is the end of the search in states in which its function is false"""

    def get_actor(self, instance: Instance) -> Any:
        """The argument that takes the step, the first one; ``None`` if nobody in particular does."""
        return None if self.environment or not instance.arguments else instance.arguments[0]


@dataclass(frozen=True)
class Property(Declaration):
    """A property: what it says, of what kind it is, and where it comes from.

    ``needs`` are scope options (name and value) without which it cannot be evaluated, such as the one that adds
    ghost variables. ``when`` says in which states liveness is demanded; in all where it is missing.
    """

    kind: PropertyKind
    source: str = ""
    needs: Mapping[str, int | str] = dataclasses.field(default_factory=dict)
    explicit_sentence: str = ""
    when: Callable[..., Any] | None = None
    declared_at: str = ""
    """``file:line`` of what was declared without a function of its own"""
    unreachable: bool = False
    """of an assertion: it is checked only where it is false"""
    idle: str = ""
    """the reason why it is undecided, not true, if no step changes what it reads"""
    exercised_by: str = ""
    """the coverage goal: if no state reaches it, the property holds vacuously"""
    reached_with: Mapping[str, int | str] = dataclasses.field(default_factory=dict)
    """of a goal: bounds that are known to reach it"""

    @property
    def where(self) -> str:
        """``file:line`` of the function, or of the declaration of an assertion."""
        return self.declared_at or super().where

    @property
    def sentence(self) -> str:
        """One sentence a person can read."""
        return self.explicit_sentence or super().sentence

    def is_applicable(self, scope: object) -> bool:
        """True if ``scope`` has the options that the property needs."""
        return not find_unmet(scope, self.needs)


@dataclass(frozen=True)
class Variant:
    """A deliberate change of a model: a known ambiguity, a bug, or a mutant, with the property that catches it.

    ``affects`` says which releases have it, if it is a bug that was once released; ``needs`` are the scope options
    (name and value) with which it is known to show, the rest as by default. ``harmless`` says why no property
    catches it, if that is by design.
    """

    name: str
    sentence: str
    apply: Callable[[Any], Any]
    caught_by: tuple[str, ...] = ()
    source: str = ""
    affects: str = ""
    needs: Mapping[str, int | str] = dataclasses.field(default_factory=dict)
    harmless: str = ""


@dataclass(frozen=True)
class LifecycleSpec:
    """The things that can be followed through a run of a model, as `Model.follow` declares them."""

    subject_kind: str
    get_standing: Callable[..., Standing]
    list_subjects: Callable[[Any], Mapping[str, Any]] | None
    get_status: Callable[[Any, Any], str] | None
    explain_subject: Callable[[Any], str] | None


@dataclass(frozen=True)
class ViolationContext(Generic[C]):
    """A property that a search found violated, and whether the same run violates it in another scope too."""

    property: str
    reproduces_in: Callable[[C], bool]
    variants: tuple[str, ...] = ()
    """the variants that were asked for"""


class PropertyOptions(TypedDict, Generic[C], total=False):
    """The arguments that every declaration of a property takes."""

    over: Callable[[C], Iterable[Any]]
    """from a scope to the arguments for which it must be true; a member that is not a tuple is the only argument"""
    name: str
    """by default that of the function"""
    source: str
    """of the statement: a paper, a page, an issue"""
    needs: Mapping[str, int | str]
    """scope options, name and value, without which it cannot be evaluated"""
    idle: str
    """the reason why it is undecided, not true, if no step changes what it reads"""
    exercised_by: str
    """the name of the coverage goal: if no state reaches it, the property is reported as vacuous"""
    reached_with: Mapping[str, int | str]
    """of a goal: bounds that reach it; selecting a property that it exercises raises unset bounds to these"""


class Model(Generic[C]):
    """A protocol: initial states, transitions and properties over a scope.

    Args:
        name: what people type on the command line.
        sentence: what it models, one sentence.
        scope: a frozen dataclass of bounds; fields declared with `option` become command-line options.
        glossary: the sentences and sources of properties that need no words of their own.
        version: the version of the model's behaviour. Checkpoints of other versions are not resumed.
    """

    def __init__(
        self, name: str, sentence: str, scope: type[C], glossary: Glossary = NO_GLOSSARY, *, version: int = 1
    ) -> None:
        self.name = name
        self.version = version
        self.glossary = glossary
        self.sentence = sentence
        self.scope = scope
        self.transitions: dict[str, Transition] = {}
        self.properties: dict[str, Property] = {}
        self.variants: dict[str, Variant] = {}
        self._initial: Callable[[C], Any] | None = None
        self._identities: list[Callable[[C], tuple[Id, ...]]] = []
        self._describe_subject: Callable[[C], str] | None = None
        self.options_in_subject = frozenset[str]()
        self._is_running: Callable[[Any, Any], bool] | None = None
        self._remarks: Callable[[C, ViolationContext[C] | None], Iterable[str | KnownBug]] | None = None
        self._remove_bugs: Callable[[C], C] | None = None
        self.lifecycle_spec: LifecycleSpec | None = None
        self.base: Model[Any] = self
        """the model that this one is a preset of; otherwise the model itself"""
        self.guarantees: dict[str, str] = {}
        """the properties that a passing result leads with, each with its claim in words"""
        self._pass_remarks: Callable[[C, tuple[str, ...]], Iterable[str | Suggestion]] | None = None

    def make_preset(self, name: str, sentence: str, scope: type[P]) -> Model[P]:
        """Return a model with the same transitions and the defaults of ``scope``, a subclass of this model's scope.

        Properties and variants that are added to the preset, or replaced in it, do not affect this model.
        """
        preset: Model[Any] = copy.copy(self)
        preset.name, preset.sentence, preset.scope = name, sentence, scope
        preset.properties, preset.variants = dict(self.properties), dict(self.variants)
        return preset

    def initial(self, function: F) -> F:
        """Register the function from a scope to the initial state, or to several of them."""
        self._initial = function
        return function

    def identities(self, function: F) -> F:
        """Register a function from a scope to `Id` values that ``--symmetry`` may permute, those of one kind."""
        self._identities.append(function)
        return function

    def called(self, *told: str) -> Callable[[F], F]:
        """Register the function from a scope to what is modelled, by its name in sentences: ``ZooKeeper 3.9.4``.

        The name tells these options of the scope.
        """

        def register(function: F) -> F:
            self._describe_subject, self.options_in_subject = function, frozenset(told)
            return function

        return register

    def runs(self, function: F) -> F:
        """Register the predicate of a state and of who acts that says whether that one runs, for drawings of a run."""
        self._is_running = function
        return function

    def follow(
        self,
        what: str = "",
        *,
        among: Callable[[Any], Mapping[str, Any]] | None = None,
        status: Callable[[Any, Any], str] | None = None,
        meaning: Callable[[Any], str] | None = None,
    ) -> Callable[[F], F]:
        """Register the function that says how one who acts stands in a state: what people are shown first of a run.

        It takes the state, who acts, and the thing that is followed, and returns a `Standing`. Without ``among`` there
        is no such thing, and it takes the first two.

        Args:
            what: the kind of thing, such as ``transaction``.
            among: from a state to the things in it, by name; the one that a verdict names is followed.
            status: from a state and a thing to what is true of it for everybody, such as ``committed``.
            meaning: from a thing to a sentence that explains its name.
        """

        def register(function: F) -> F:
            self.lifecycle_spec = LifecycleSpec(what, function, among, status, meaning)
            return function

        return register

    def flawless(self, function: F) -> F:
        """Register the function from a scope to the same without any known bug: what a violation is compared with."""
        self._remove_bugs = function
        return function

    def remarks(self, function: F) -> F:
        """Register the function from a scope, and what is violated in it, to what a reader of the verdict must know."""
        self._remarks = function
        return function

    def pass_remarks(self, function: F) -> F:
        """Register the function from a scope and the selected properties (empty for all) to remarks on a pass."""
        self._pass_remarks = function
        return function

    def transition(
        self,
        *,
        over: Callable[[C], Iterable[Any]] | None = None,
        name: str | None = None,
        fault: bool = False,
        fair: FairnessSetting = True,
        environment: bool = False,
    ) -> Callable[[F], F]:
        """Register a transition: a function of the state and of one member of ``over(scope)``.

        Liveness is demanded of runs without further ``fault`` steps, in which no instance of a ``fair`` transition
        stays enabled for ever without being taken (weak fairness), and none of one that is fair ``"strongly"`` is
        enabled again and again without being taken (strong fairness). A recording has a step on the track of its first
        argument, or on that of the ``environment`` if it happens to several at once, or to what is between them.
        """

        def register(function: F) -> F:
            declared = Transition(name or function.__name__, function, over, fault, fair, environment)
            if fair not in (True, False, "strongly"):
                raise ContractError(
                    f"{declared.name} is declared with fair={fair!r}",
                    where=declared.where,
                    remedy='use True for weak fairness, "strongly" for strong fairness, or False for none',
                )
            self._register(self.transitions, declared)
            return function

        return register

    def _declare_property(
        self, kind: PropertyKind, when: Callable[..., Any] | None = None, **about: Unpack[PropertyOptions[C]]
    ) -> Callable[[F], F]:
        def register(function: F) -> F:
            name = about.get("name") or function.__name__
            text, source = self.glossary.entries.get(name, NO_ENTRY)[:2]
            declared = Property(
                name,
                function,
                about.get("over"),
                kind,
                about.get("source") or source,
                about.get("needs") or {},
                text,
                when,
                idle=about.get("idle") or "",
                exercised_by=about.get("exercised_by") or "",
                reached_with=about.get("reached_with") or {},
            )
            self._register(self.properties, declared)
            return function

        return register

    def invariant(self, **about: Unpack[PropertyOptions[C]]) -> Callable[[F], F]:
        """Register a predicate that must be true in every reachable state, for each member of ``over(scope)``."""
        return self._declare_property(PropertyKind.INVARIANT, **about)

    def step_property(self, **about: Unpack[PropertyOptions[C]]) -> Callable[[F], F]:
        """Register a predicate of ``(before, after)`` that must be true of every step.

        It must be true of a step that changes nothing it reads (stuttering).
        """
        return self._declare_property(PropertyKind.STEP, **about)

    def goal(self, **about: Unpack[PropertyOptions[C]]) -> Callable[[F], F]:
        """Register a predicate that must be true in some reachable state (for some member of ``over(scope)``)."""
        return self._declare_property(PropertyKind.GOAL, **about)

    def recoverable(
        self, *, when: Callable[..., Any] | None = None, **about: Unpack[PropertyOptions[C]]
    ) -> Callable[[F], F]:
        """Register a predicate that can become true again: from every reachable state, by steps that are no faults.

        ``when``, a predicate with the same parameters, restricts from which states that is demanded.
        """
        return self._declare_property(PropertyKind.RECOVERY, when, **about)

    def eventually(
        self, *, when: Callable[..., Any] | None = None, **about: Unpack[PropertyOptions[C]]
    ) -> Callable[[F], F]:
        """Register a predicate that becomes true on every fair run without faults, from every reachable state.

        ``when``, a predicate with the same parameters, restricts from which states that is demanded: see `leads_to`.
        """
        return self._declare_property(PropertyKind.EVENTUALLY, when, **about)

    def leads_to(
        self, condition: Callable[..., Any], goal: Callable[..., Any], **about: Unpack[PropertyOptions[C]]
    ) -> None:
        """Declare that ``condition`` leads to ``goal``: when it is true, ``goal`` is then or later, on every fair run.

        The property has the name and the docstring of ``goal``, and is what `eventually` with ``when`` declares.
        """
        self.eventually(when=condition, **about)(goal)

    def refines(
        self, specification: Model[Any], *, scope: Callable[[C], Any] | None = None
    ) -> Callable[[F], F]:
        """Register the mapping under which this model does only what ``specification`` allows; fairness is not asked.

        The mapping takes a state and the scope of the specification, and returns a state of the specification. Two
        properties are declared: one with the mapping's name, that each step is one of the specification or changes
        nothing there, and ``NAME_initially``.

        Args:
            specification: another model.
            scope: from a scope to that of the specification; by default, options of one name have one value.
        """
        from zabcheck.checker.exploration.refinement_mapping import RefinementProperty  # noqa: PLC0415 - it evaluates models

        def register(mapping: F) -> F:
            for kind, suffix, text in (
                (
                    PropertyKind.INVARIANT,
                    "_initially",
                    f"Every initial state is one of {specification.name}.",
                ),
                (
                    PropertyKind.STEP,
                    "",
                    f"Every step is one of {specification.name}, or changes nothing there.",
                ),
            ):
                name = mapping.__name__ + suffix
                half = RefinementProperty(
                    name,
                    mapping,
                    None,
                    kind,
                    explicit_sentence=text,
                    model=self,
                    specification=specification,
                    map_scope=scope,
                )
                self._register(self.properties, half)
            return mapping

        return register

    def final(self, function: F) -> F:
        """Register the predicate that says which states may have no successor. Any other such state is a deadlock."""
        return self._declare_property(PropertyKind.FINAL, name="Deadlock")(function)

    def assertion(
        self, name: str, sentence: str = "", source: str = "", *, unreachable: bool = False
    ) -> Assertion:
        """Declare a property that transitions check while they run, with ``assertion.check(condition)``.

        One that is ``unreachable`` is checked only where it is false: it says that no step gets there.
        """
        if not sentence:
            sentence, source, _ = self.glossary.entries[name]
        assertion = Assertion(name, sentence, source)
        caller = inspect.currentframe()
        caller = caller and caller.f_back
        declared = Property(
            name,
            Assertion.check,
            None,
            PropertyKind.ASSERTION,
            source,
            explicit_sentence=sentence,
            declared_at=f"{caller.f_code.co_filename}:{caller.f_lineno}" if caller else "",
            unreachable=unreachable,
        )
        self._register(self.properties, declared)
        return assertion

    def constraint(self, function: F) -> F:
        """Register a predicate that bounds the search: states in which it is false are judged, but not gone on from.

        It is a transition that alone can be taken there, and changes nothing: how often it fires is how many there are.
        """
        declared = Transition(
            function.__name__, function, None, fault=True, fair=False, environment=True, is_constraint=True
        )
        self._register(self.transitions, declared)
        return function

    def variant(
        self,
        name: str,
        sentence: str,
        *,
        caught_by: tuple[str, ...] = (),
        source: str = "",
        affects: str = "",
        needs: Mapping[str, int | str] | None = None,
        harmless: str = "",
    ) -> Callable[[Callable[[C], C]], Callable[[C], C]]:
        """Register a function that turns a scope into one in which the model behaves differently."""

        def register(function: Callable[[C], C]) -> Callable[[C], C]:
            self.variants[name] = Variant(
                name, sentence, function, caught_by, source, affects, needs or {}, harmless
            )
            return function

        return register

    def _register(self, table: dict[str, Any], declared: Declaration) -> None:
        if declared.name in table:
            raise ContractError(
                f"{declared.name} is declared twice",
                where=declared.where,
                remedy="give one of them another name",
            )
        table[declared.name] = declared

    def initial_states(self, scope: C) -> Iterator[Any]:
        """The initial states of ``scope``, at least one, each made when it is asked for."""
        if self._initial is None:
            raise ContractError(
                "there is no initial state",
                where=f"model {self.name}",
                remedy="decorate the function that makes it with @model.initial",
            )
        made = self._initial(scope)
        states = iter(made if inspect.isgenerator(made) or isinstance(made, (list, tuple)) else [made])
        first = next(states, self)
        if first is self or not self.transitions:
            what = "there is no initial state" if first is self else "there is no transition"
            raise ContractError(what, where=f"model {self.name}", remedy="a model needs at least one of each")
        yield first
        yield from states

    def varied(self, scope: C, variants: Iterable[str]) -> C:
        """``scope`` with the named variants applied in turn."""
        for name in variants:
            require_known(name, self.variants, "variant", f"model {self.name}")
            scope = self.variants[name].apply(scope)
        return scope

    def property_name(self, name: str) -> str:
        """The present name of the property that is called ``name``, or ``name`` where none is or was called so."""
        return self.glossary.present(name, self.properties)

    def identities_of(self, scope: C) -> list[tuple[Id, ...]]:
        """The ids that may be permuted, by kind; empty when the model has no symmetry."""
        return [identities(scope) for identities in self._identities]

    def subject_in(self, scope: C) -> str:
        """The name of what is modelled within ``scope``, for sentences; by default that of the model."""
        return self._describe_subject(scope) if self._describe_subject else self.name

    def remarks_on(self, scope: C, violated: ViolationContext[C] | None = None) -> tuple[str | KnownBug, ...]:
        """Remarks on a verdict within ``scope``: the known bug that was found, others that its bounds hide."""
        return tuple(self._remarks(scope, violated)) if self._remarks else ()

    def remark_on_pass(self, scope: C, selected: tuple[str, ...]) -> tuple[str | Suggestion, ...]:
        """Return the remarks on a search in which the ``selected`` properties hold."""
        return tuple(self._pass_remarks(scope, selected)) if self._pass_remarks else ()

    def find_coverage_goal(self, name: str) -> Property | None:
        """Return the goal that exercises the property ``name``, if it declares one."""
        prop = self.properties[name]
        goal = self.properties.get(prop.exercised_by)
        if prop.exercised_by and (goal is None or goal.kind is not PropertyKind.GOAL):
            raise ContractError(
                f"{name} is exercised by {prop.exercised_by}, which is not a goal",
                where=prop.where,
                remedy="name a predicate that is declared with @model.goal",
            )
        for option in goal.reached_with if goal else ():
            known = (f.name for f in list_options(self.scope))
            require_known(option, known, "scope option", f"model {self.name}")
        return goal

    def without_bugs(self, scope: C) -> C:
        """``scope`` without any known bug; as it is, where the model says nothing about it."""
        return self._remove_bugs(scope) if self._remove_bugs else scope

    def is_running(self, state: Any, actor: Any) -> bool:
        """True if ``actor`` runs in ``state``; always, where the model says nothing about it."""
        return self._is_running is None or bool(self._is_running(state, actor))

    def __repr__(self) -> str:
        return f"Model({self.name!r})"
