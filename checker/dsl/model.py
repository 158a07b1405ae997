"""`Model`: the registry of a protocol's initial states, transitions and properties.

A model is independent of the engines. An engine requests the initial states of a scope and the instances of the
transitions and properties, that is, the functions with their arguments bound.
"""

from __future__ import annotations

import copy
import inspect
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import is_dataclass
from itertools import chain
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.dsl.declarations import (
    LIVENESS_KINDS,
    Declaration,
    FairnessSetting,
    Instance,
    LifecycleSpec,
    Property,
    PropertyKind,
    PropertyOptions,
    Transition,
    Variant,
    ViolationContext,
)
from zabcheck.checker.dsl.iterators import require_no_shared_iterator
from zabcheck.checker.dsl.model_exceptions import tolerate_errors
from zabcheck.checker.dsl.primitives import Assertion, declared_assertions
from zabcheck.checker.dsl.property_catalog import NO_ENTRY, Glossary
from zabcheck.checker.dsl.registration import (
    DeclarationLog,
    get_default_name,
    require_exemption,
    require_known_needs,
    require_ordinary_function,
    require_property_keywords,
    require_repeatable,
)
from zabcheck.checker.dsl.report_data import Remark, RemarkKind
from zabcheck.checker.dsl.scope import list_options
from zabcheck.checker.errors import ContractError, UsageError, locate_function
from zabcheck.checker.suggestions import require_known

if TYPE_CHECKING:
    from random import Random
    from typing import Unpack

    from zabcheck.checker.dsl.ensemble_view import EnsembleSpec
    from zabcheck.checker.dsl.report_data import KnownBug, Suggestion
    from zabcheck.checker.dsl.values import Id

__all__ = [
    "LIVENESS_KINDS",
    "Declaration",
    "FairnessSetting",
    "Instance",
    "LifecycleSpec",
    "Model",
    "Property",
    "PropertyKind",
    "PropertyOptions",
    "Transition",
    "Variant",
    "ViolationContext",
]

NO_GLOSSARY = Glossary()

DEADLOCK = "Deadlock"  # the name of the property that `Model.final` declares


class Model[C]:
    """A protocol: initial states, transitions and properties over a scope.

    If a file defines several models, zabcheck uses the one in the variable ``model``. The file can import the modules
    beside it.

    To take its servers and quorums from ``--quorum zoo.cfg``, a scope needs the fields ``servers``, ``observers``,
    ``observer_numbers`` (a tuple) and ``quorum_system`` (a ``zabcheck.model.quorums.QuorumVerifier``, or ``None``).

    Args:
        name: the model's name on the command line.
        sentence: a one-sentence description.
        scope: a frozen dataclass of bounds; fields declared with `option` become command-line options.
        glossary: shared descriptions and sources of properties, by name.
        version: the version of the model's behavior. Checkpoints of other versions are not resumed.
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
        self.unavailable_variants: dict[str, tuple[str, str]] = {}
        """The error message and hint for each name that users may take for a variant, such as an unmodeled bug."""
        self._initial: Callable[[C], Any] | None = None
        self._identities: list[Callable[[C], tuple[Id, ...]]] = []
        self._describe_subject: Callable[[C], str] | None = None
        self.options_in_subject = frozenset[str]()
        self._is_running: Callable[[Any, Any], bool] | None = None
        self._remarks: Callable[[C, ViolationContext[C] | None], Iterable[str | Remark | KnownBug]] | None = (
            None
        )
        self._remove_bugs: Callable[[C], C] | None = None
        self.draw_options: Callable[[Random], Mapping[str, Any]] | None = None
        """The function that `varies` has registered."""
        self.lifecycle_spec: LifecycleSpec | None = None
        self.ensemble_spec: EnsembleSpec | None = None
        self.base: Model[Any] = self
        """The model of which this one is a preset; otherwise the model itself."""
        self.original: Model[Any] = self
        """The model from which this one differs only in the properties that it checks by default."""
        self.guarantees: dict[str, str] = {}
        """The properties that a passing result lists first, each with its claim."""
        self.unused_properties: tuple[str, ...] = ()
        """The predefined properties for which the user's code has no use, so that they may be vacuous."""
        self.spare_bounds_note = ""
        """Says in the model's terms that a liveness property holds only because of its ``spare_bounds``."""
        self.may_end_anywhere = False
        """Like a `final` that is always true, for a part of a check whose result must list no such property."""
        self.expects_unfired_transitions = False
        """If true, the result of a shipped model does not warn that most transitions never fired."""
        self.locate_violation: Callable[[Any, str, Collection[str]], Iterable[str]] = lambda *_: ()
        """Maps a violating state, the property's name and its rendered arguments to `Trace.source_lines`."""
        self.use_own_modules: Callable[[], AbstractContextManager[None]] = nullcontext
        """Returns a context in which imports find the modules beside the model's file. The model loader sets it."""
        self.find_known_loss: Callable[[Model[Any], C, Collection[str]], Variant | None] = lambda *_: None
        """Maps this model, a scope and the options that the user set to a bug of that scope that a search must find."""
        self.outcome_field = ""
        """A plain field at the root of the state. `CheckResult.outcomes` has its values in all reached states."""
        self.prerequisites: dict[str, Callable[..., tuple[str, tuple[Any, ...]]]] = {}
        """By transition, maps its arguments to a step that must precede it, but that older traces take later."""
        self._pass_remarks: Callable[[C, tuple[str, ...]], Iterable[str | Remark | Suggestion]] | None = None
        self._log = DeclarationLog()

    def make_preset[P](self, name: str, sentence: str, scope: type[P]) -> Model[P]:
        """Return a model with the same transitions and the defaults of ``scope``, a subclass of this model's scope.

        Properties and variants that are added to the preset, or replaced in it, do not affect this model. Random walks
        do not vary its options.
        """
        preset: Model[Any] = copy.copy(self)
        preset.name, preset.sentence, preset.scope = name, sentence, scope
        preset.properties, preset.variants = dict(self.properties), dict(self.variants)
        preset._identities, preset.draw_options = list(self._identities), None
        preset.original = preset
        preset._log = DeclarationLog(self.properties)
        return preset

    def initial[F: Callable[..., Any]](self, function: F) -> F:
        """Register the function that maps a scope to the initial state, or to several initial states.

        A *record* is a mutable dataclass in the state. ``s.a.x`` reads only the field ``x``, ``s.nodes[1] = Node()``
        reads nothing, and copying or comparing records reads the fields involved. As in Python, a local variable still
        refers to the old record after a step replaces or removes it.

        Values are compared by type and by all attributes, including dataclass fields with ``compare=False``. Python
        considers ``1`` and ``True`` equal, so a set cannot hold both, although they differ in a state.
        """
        self._initial = self._log.declare_once("@model.initial", function)
        return function

    def varies[F: Callable[..., Any]](self, function: F) -> F:
        """Register the function that maps a `random.Random` to scope options by name, for a random walk.

        Options that the user sets replace the drawn ones. If the result raises `UsageError`, the walk draws again.
        """
        self.draw_options = self._log.declare_once("@model.varies", function)
        return function

    def identities[F: Callable[..., Any]](self, function: F) -> F:
        """Register a function that maps a scope to one set of `Id` values that ``--symmetry`` may permute.

        The limit is 720 permutations: six ids in one set, or fewer in several. A small search can be slower with
        symmetry if a member of a `SetOf` has a dozen permutations, as a message between two of four ids does.

        The result also has the unreduced state count. The initial state may be asymmetric; that count then includes the
        states that its permutations lead to. A check of deadlocks or liveness rejects a transition that `require_bound`
        disables for one id and `require` for another.
        """
        self._identities.append(function)
        return function

    def called[F: Callable[..., Any]](self, *option_names: str) -> Callable[[F], F]:
        """Register the function that maps a scope to the display name of the system, such as ``ZooKeeper 3.9.4``.

        The arguments are the scope options that this name already expresses; reports do not repeat them.
        """

        def register(function: F) -> F:
            self._log.declare_once("@model.called", function)
            self._describe_subject, self.options_in_subject = function, frozenset(option_names)
            return function

        return self._log.expect_use(register)

    def runs[F: Callable[..., Any]](self, function: F) -> F:
        """Register the predicate ``(state, actor)`` that is true while the actor is running. Diagrams use it."""
        self._is_running = self._log.declare_once("@model.runs", function)
        return function

    def follow[F: Callable[..., Any]](
        self,
        what: str = "",
        *,
        among: Callable[[Any], Mapping[str, Any]] | None = None,
        status: Callable[[Any, Any], str] | None = None,
        meaning: Callable[[Any], str] | None = None,
        always: Iterable[str] = (),
    ) -> Callable[[F], F]:
        """Register the function that gives an actor's status in a state, for the summary that opens a counterexample.

        The function takes the state, the actor and the followed subject, and returns a `Standing`. Without ``among``
        there is no subject, and the function takes only the first two arguments.

        Args:
            what: the kind of subject, such as ``transaction``.
            among: maps a state to its subjects by name. The one that the violation names is followed.
            status: maps a state and a subject to its global status, such as ``committed``.
            meaning: maps a subject to a sentence that explains its name.
            always: the names of the transitions whose steps the summary never omits.
        """

        def register(function: F) -> F:
            self._log.declare_once("@model.follow", function)
            self.lifecycle_spec = LifecycleSpec(what, function, among, status, meaning, frozenset(always))
            return function

        return self._log.expect_use(register)

    def flawless[F: Callable[..., Any]](self, function: F) -> F:
        """Register the function that removes all known bugs from a scope: the baseline for counterexamples.

        By default, the baseline is the scope without variants. The first step of a counterexample that is disabled
        there, or has another effect, is marked as the cause. If there is none, as when the variant only disables a
        step, a note gives the cause.
        """
        self._remove_bugs = self._log.declare_once("@model.flawless", function)
        return function

    def remarks[F: Callable[..., Any]](self, function: F) -> F:
        """Register the function that maps a scope and the violation, or ``None``, to caveats on the verdict."""
        self._remarks = self._log.declare_once("@model.remarks", function)
        return function

    def pass_remarks[F: Callable[..., Any]](self, function: F) -> F:
        """Register the function that maps a scope and the selected properties (empty for all) to remarks on a pass."""
        self._pass_remarks = self._log.declare_once("@model.pass_remarks", function)
        return function

    def transition[F: Callable[..., Any]](
        self,
        *,
        over: Callable[[C], Iterable[Any]] | None = None,
        name: str | None = None,
        fault: bool = False,
        fair: FairnessSetting = True,
        environment: bool = False,
        intervention: bool | Callable[[C], bool] = False,
        requests: Callable[[C], int] | None = None,
    ) -> Callable[[F], F]:
        """Register a transition: a function of the state and of one member of ``over(scope)``.

        Liveness is required of fair runs without further ``fault`` steps. With ``fair=True``, no instance stays enabled
        forever without being taken (weak fairness). With ``fair="strongly"``, none is enabled infinitely often without
        being taken (strong fairness). The first argument is the actor, on whose track a recording has the step. Set
        ``environment`` for a step that affects several actors or the links between them.

        An ``intervention``, such as an operator's restart, may never happen. As with a fault, liveness is required
        before and after it, and must not depend on it. The setting can also be a function of the scope.

        ``requests`` marks a client's request, and maps a scope to the number of such steps that it allows. A random
        walk gives them a pace of their own, and usually keeps one for the time after the faults.

        To exclude the states that really need an intervention, declare the liveness property with ``when``.
        """

        def register(function: F) -> F:
            transition = Transition(
                name or get_default_name(function),
                function,
                over,
                fault,
                fair,
                environment,
                intervention=intervention,
                requests=requests,
            )
            if fair not in (True, False, "strongly"):
                raise ContractError(
                    f"{transition.label} has the invalid setting fair={fair!r}",
                    where=transition.where,
                    remedy='use True for weak fairness, "strongly" for strong fairness, or False for none',
                )
            self._register(self.transitions, transition)
            return function

        return self._log.expect_use(register)

    def _declare_property[F: Callable[..., Any]](
        self,
        kind: PropertyKind,
        when: Callable[..., Any] | None = None,
        spare_bounds: Callable[[Any], Any] | None = None,
        /,
        *,
        outlasts_faults: bool = False,
        **about: Unpack[PropertyOptions[C]],
    ) -> Callable[[F], F]:
        """Return a decorator that registers a predicate as a property of this kind."""
        require_property_keywords(about, is_liveness=kind in LIVENESS_KINDS)
        if "exempts" in about:
            require_exemption(about["exempts"], is_goal=kind is PropertyKind.GOAL)

        def register(function: F) -> F:
            name = about.get("name") or get_default_name(function)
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
                opt_in=about.get("opt_in") or False,
                spare_bounds=spare_bounds,
                exempts=about.get("exempts") or "",
                outlasts_faults=outlasts_faults,
            )
            self._register(self.properties, declared)
            return function

        return self._log.expect_use(register)

    def invariant[F: Callable[..., Any]](self, **about: Unpack[PropertyOptions[C]]) -> Callable[[F], F]:
        """Register a predicate that must be true in every reachable state, for each member of ``over(scope)``.

        For speed, the native engine splits ``all(...)``, ``not any(...)``, ``and``, and a loop that returns ``False``
        into one condition per item. It cannot split a loop whose iterations share a variable, that first reads all
        members (as ``sorted`` does), or that follows reads of more than three fields.
        """
        return self._declare_property(PropertyKind.INVARIANT, **about)

    def step_property[F: Callable[..., Any]](self, **about: Unpack[PropertyOptions[C]]) -> Callable[[F], F]:
        """Register a predicate of ``(before, after)`` that must be true of every step.

        The predicate must be true of a step that changes nothing it reads (stuttering).
        """
        return self._declare_property(PropertyKind.STEP, **about)

    def goal[F: Callable[..., Any]](self, **about: Unpack[PropertyOptions[C]]) -> Callable[[F], F]:
        """Register a predicate that must be true in some reachable state (for some member of ``over(scope)``)."""
        return self._declare_property(PropertyKind.GOAL, **about)

    def recoverable[F: Callable[..., Any]](
        self,
        *,
        when: Callable[..., Any] | None = None,
        spare_bounds: Callable[[Any], Any] | None = None,
        **about: Unpack[PropertyOptions[C]],
    ) -> Callable[[F], F]:
        """Register a predicate that can become true from every reachable state, by steps that are not faults.

        ``when``, a predicate with the same parameters, restricts the states from which this is required.

        ``spare_bounds``, a predicate of the state, says that the bounds leave room to reach the goal. The property is
        required only from such states, if there are any. A violation that depends on no bound is reported from any.
        """
        return self._declare_property(PropertyKind.RECOVERY, when, spare_bounds, **about)

    def eventually[F: Callable[..., Any]](
        self,
        *,
        when: Callable[..., Any] | None = None,
        spare_bounds: Callable[[Any], Any] | None = None,
        **about: Unpack[PropertyOptions[C]],
    ) -> Callable[[F], F]:
        """Register a predicate that becomes true on every fair run without faults, from every reachable state.

        ``when``, a predicate with the same parameters, restricts the states from which that is required. After a
        fault, the goal is thus required only if ``when`` is true again, unlike in `leads_to`. ``spare_bounds`` is as
        for `recoverable`.
        """
        return self._declare_property(PropertyKind.EVENTUALLY, when, spare_bounds, **about)

    def leads_to(
        self,
        condition: Callable[..., Any],
        goal: Callable[..., Any],
        *,
        spare_bounds: Callable[[Any], Any] | None = None,
        **about: Unpack[PropertyOptions[C]],
    ) -> None:
        """Declare that on every fair run, whenever ``condition`` is true, ``goal`` is true then or later.

        The property takes its name and docstring from ``goal``. A run may have finitely many faults and interventions,
        also after ``condition``. ``spare_bounds`` is as for `recoverable`, and must also be true after each of those.
        """
        self._declare_property(
            PropertyKind.EVENTUALLY, condition, spare_bounds, outlasts_faults=True, **about
        )(goal)

    def refines[F: Callable[..., Any]](
        self, specification: Model[Any], *, scope: Callable[[C], Any] | None = None
    ) -> Callable[[F], F]:
        """Register a refinement mapping to ``specification``. Only safety is checked, not fairness.

        The mapping takes a state and the specification's scope, and returns a state of the specification. This declares
        two properties. The one named after the mapping requires each step to be a step of the specification, or to
        stutter there. ``NAME_initially`` requires each initial state to be an initial state of the specification.

        Args:
            specification: another model.
            scope: maps a scope to that of the specification; by default, options with the same name are copied.
        """
        from zabcheck.checker.exploration.refinement_mapping import RefinementProperty  # noqa: PLC0415 - it evaluates models

        def register(mapping: F) -> F:
            for kind, suffix, text in (
                (
                    PropertyKind.INVARIANT,
                    "_initially",
                    f"Every initial state maps to an initial state of {specification.name}.",
                ),
                (
                    PropertyKind.STEP,
                    "",
                    f"Every step maps to a step of {specification.name}, or to a stuttering step.",
                ),
            ):
                name = mapping.__name__ + suffix
                prop = RefinementProperty(
                    name,
                    mapping,
                    None,
                    kind,
                    explicit_sentence=text,
                    model=self,
                    specification=specification,
                    map_scope=scope,
                )
                self._register(self.properties, prop)
            return mapping

        return self._log.expect_use(register)

    def final[F: Callable[..., Any]](self, function: F) -> F:
        """Register the predicate that says which states may have no successor. Any other such state is a deadlock."""
        return self._declare_property(PropertyKind.FINAL, name=DEADLOCK)(function)

    def forbid_ends(self) -> Model[C]:
        """Return a copy of this model in which no state is final."""
        strict = self.make_preset(self.name, self.sentence, self.scope)
        strict.draw_options = self.draw_options
        strict.properties[DEADLOCK] = Property(DEADLOCK, _is_never_final, None, PropertyKind.FINAL)
        return strict

    def assertion(
        self, name: str, sentence: str = "", source: str = "", *, unreachable: bool = False
    ) -> Assertion:
        """Declare a property that transitions check while they run, with ``assertion.check(condition)``.

        An ``unreachable`` assertion is checked only where it fails, so it is not reported as vacuous if never checked.
        """
        if not sentence:
            sentence, source, _ = self.glossary.entries[name]
        assertion = Assertion(name, sentence, source)
        declared_assertions.add(name)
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

    def constraint[F: Callable[..., Any]](self, function: F) -> F:
        """Register a state constraint: states in which the predicate is false are checked but not expanded.

        A constraint is encoded as a self-loop that is the only enabled transition in those states, so its firing count
        is the number of those states.

        If a constraint cuts off the search and a selected goal is not reached, the result is inconclusive.
        """
        declared = Transition(
            get_default_name(function),
            function,
            None,
            fault=True,
            fair=False,
            environment=True,
            is_constraint=True,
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
        """Register a named variant: a function that transforms a scope so that the model behaves differently.

        ``caught_by`` names the properties that the variant violates, and ``needs`` gives the bounds that expose it.
        """

        def register(function: Callable[[C], C]) -> Callable[[C], C]:
            self._log.declare_once(f"variant '{name}'", function)
            self.variants[name] = Variant(
                name, sentence, function, caught_by, source, affects, needs or {}, harmless
            )
            return function

        return self._log.expect_use(register)

    def _register(self, table: dict[str, Any], declaration: Declaration) -> None:
        """Add a declaration to ``table``; raise `ContractError` if its name is taken."""
        if declaration.name in table:
            raise ContractError(
                f"{declaration.label} is declared twice",
                where=declaration.where,
                remedy="rename or remove one of the declarations",
            )
        require_ordinary_function(declaration)
        table[declaration.name] = declaration

    def require_complete(self) -> None:
        """Raise `ContractError` if a search would miss a declaration, or would exhaust an iterator."""
        self._log.require_all_applied()
        if not is_shipped_module(self.scope.__module__):
            self._log.require_all_inherited(self.name, self.properties)
        require_repeatable(*self.transitions.values(), *self.properties.values())
        for prop in self.properties.values():
            require_known_needs(prop.label, prop.function, prop.needs, self.scope)
        for name, variant in self.variants.items():
            require_known_needs(f"variant '{name}'", variant.apply, variant.needs, self.scope)
        require_no_shared_iterator(self._initial, "the @model.initial function", self.initial_location)

    @property
    def initial_location(self) -> str:
        """``file:line`` of the function that gives the initial states, or the model's name if there is none."""
        return locate_function(self._initial) if self._initial else f"model '{self.name}'"

    def initial_states(self, scope: C) -> Iterator[Any]:
        """Yield the initial states of ``scope`` lazily; raise `ContractError` without a state or a transition."""
        where = f"model '{self.name}'"
        if self._initial is None:
            raise ContractError(
                "no initial state is declared",
                where=where,
                remedy="decorate a function that returns the initial state with @model.initial",
            )
        result = self._initial(scope)
        states = iter(
            result if inspect.isgenerator(result) or isinstance(result, (list, tuple)) else [result]
        )
        first = next(states, self)  # self is a sentinel
        if first is self:
            raise ContractError(
                "the @model.initial function produced no state",
                where=self.initial_location,
                remedy="return a state, or return or yield at least one",
            )
        if not self.transitions:
            raise ContractError(
                "no transition is declared",
                where=where,
                remedy="decorate at least one function with @model.transition()",
            )
        for state in chain((first,), states):
            if state is None:
                raise ContractError(
                    "the @model.initial function produced None",
                    where=self.initial_location,
                    remedy="return or yield a state on every path through the function",
                )
            yield state

    def require_variant(self, name: str) -> None:
        """Raise `UsageError` unless the model has a variant called ``name``."""
        if name in self.unavailable_variants and name not in self.variants:
            message, hint = self.unavailable_variants[name]
            raise UsageError(message, hint=hint)
        require_known(name, self.variants, "variant", f"model '{self.name}'")

    def varied(self, scope: C, variants: Iterable[str]) -> C:
        """Return ``scope`` with the named variants applied in order."""
        for name in variants:
            self.require_variant(name)
            scope = self.variants[name].apply(scope)
            if not is_dataclass(scope):
                raise ContractError(
                    f"variant '{name}' returned {scope!r}, which is not a scope",
                    where=locate_function(self.variants[name].apply),
                    remedy="return dataclasses.replace(scope, ...)",
                )
        return scope

    def property_name(self, name: str) -> str:
        """Resolve the label of a property to its name; return any other name unchanged."""
        return self.glossary.present(name, self.properties)

    def identities_of(self, scope: C) -> list[tuple[Id, ...]]:
        """Return the sets of ids that may be permuted; empty if the model declares no symmetry."""
        return [identities(scope) for identities in self._identities]

    def subject_in(self, scope: C) -> str:
        """Return the display name of the system in ``scope``; by default the model's name."""
        return self._describe_subject(scope) if self._describe_subject else self.name

    def remarks_on(
        self, scope: C, violated: ViolationContext[C] | None = None
    ) -> tuple[str | Remark | KnownBug, ...]:
        """Return the model's caveats on a verdict, such as the known bug found or bugs that the bounds hide."""
        if self._remarks is None:
            return ()
        if violated is None:  # no pass may lose its caveats
            return tuple(self._remarks(scope, None))
        remarks: list[str | Remark | KnownBug] = []
        errors: list[str] = []
        with tolerate_errors("the search for known bugs", errors):
            remarks.extend(self._remarks(scope, violated))
        return (*remarks, *(Remark(RemarkKind.WARNING, error) for error in errors))

    def remark_on_pass(self, scope: C, selected: tuple[str, ...]) -> tuple[str | Remark | Suggestion, ...]:
        """Return the remarks on a search in which the ``selected`` properties hold."""
        return tuple(self._pass_remarks(scope, selected)) if self._pass_remarks else ()

    def list_guarantees(self) -> list[str]:
        """Return the main properties: those in `guarantees`, or else those that the glossary labels."""
        return list(self.guarantees) or [name for name in self.glossary.labels if name in self.properties]

    def find_coverage_goal(self, name: str) -> Property | None:
        """Return the goal that exercises the property ``name``, if it declares one."""
        prop = self.properties[name]
        goal = self.properties.get(prop.exercised_by)
        if prop.exercised_by and (goal is None or goal.kind is not PropertyKind.GOAL):
            raise ContractError(
                f"{prop.label} has exercised_by='{prop.exercised_by}', which is not a goal",
                where=prop.where,
                remedy="name a predicate that is declared with @model.goal()",
            )
        for option in goal.reached_with if goal else ():
            known = (f.name for f in list_options(self.scope))
            require_known(option, known, "scope option", f"model '{self.name}'")
        return goal

    def without_bugs(self, scope: C) -> C:
        """Return ``scope`` without known bugs, or unchanged if the model does not declare `flawless`."""
        return self._remove_bugs(scope) if self._remove_bugs else scope

    def is_running(self, state: Any, actor: Any) -> bool:
        """Return whether ``actor`` is running in ``state``; always true if the model does not declare `runs`."""
        return self._is_running is None or bool(self._is_running(state, actor))

    def __repr__(self) -> str:
        return f"Model({self.name!r})"


def _is_never_final(_state: object) -> bool:
    """A state without a successor must be declared final."""
    return False


def has_user_code(model: Model[Any]) -> bool:
    """Return whether a transition or property of ``model`` is defined outside zabcheck."""
    declarations = (*model.transitions.values(), *model.properties.values())
    return not all(str(getattr(d.function, "__module__", "")).startswith("zabcheck.") for d in declarations)
