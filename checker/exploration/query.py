"""A question to a model: its bounds are widened where the caller left them open and the answer needs more."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.dsl.process import Process
from zabcheck.checker.dsl.scope import (
    format_flags,
    format_subject,
    format_title,
    list_options,
    meets_need,
    resolve_choice_aliases,
    validate_scope,
)
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Options
from zabcheck.checker.suggestions import require_known

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.result import Progress


@dataclass(frozen=True)
class Query:
    """A model in a scope, with variants, and the options of the search."""

    model: Model[Any]
    scope: Any
    """without the variants"""
    variants: tuple[str, ...]
    options: Options
    remarks: tuple[str, ...] = ()
    """sentences that belong to the answer, such as which bounds were widened"""
    files: Mapping[str, str] = field(default_factory=dict)
    """options of the scope that name a file, each with its name"""
    given: frozenset[str] = frozenset()
    """the fields of the scope that the caller set"""
    coverage: bool = True
    """whether the search includes the coverage goals of selected properties"""
    earlier: tuple[Query, ...] = ()
    """with ``resume``: the narrower queries that earlier releases made of the same arguments"""

    @property
    def varied_scope(self) -> Any:
        """The scope with the variants applied."""
        return self.model.varied(self.scope, self.variants)

    @property
    def title(self) -> str:
        """The question as one types it."""
        return format_title(self.model.name, self.chosen, self.variants)

    @property
    def chosen(self) -> dict[str, Any]:
        """The options of the scope that the caller set, each with its value."""
        set_here = (f.name for f in list_options(self.model.scope) if f.name in self.given)
        return {name: getattr(self.scope, name) for name in set_here} | dict(self.files)

    @property
    def subject(self) -> str:
        """The subject of the question, within a sentence."""
        chosen = {
            name: value for name, value in self.chosen.items() if name not in self.model.options_in_subject
        }
        return format_subject(self.model.subject_in(self.varied_scope), chosen, self.variants)

    def with_progress_listener(self, listener: Callable[[Progress], None]) -> Query:
        """The question with a listener to the progress of the search."""
        return dataclasses.replace(self, options=dataclasses.replace(self.options, on_progress=listener))


def build_query(
    model: Model[Any],
    scope: Any = None,
    options: Options | None = None,
    variant: str | Sequence[str] | None = None,
) -> Query:
    """The question that a caller puts, with the bounds that its variants and properties need.

    Args:
        model: the model to ask.
        scope: values by name, or an instance of ``model.scope``, of which those that differ from their default count
            as set. What is set is never changed.
        options: properties, limits and the rest of how to search.
        variant: the name of a variant, or several.

    Raises:
        UsageError: an unknown name, an impossible bound, or a property that is asked for and needs another bound than
            the one that is set.
    """
    Process.clear_memoized_steps()
    options = options or Options()
    options = dataclasses.replace(
        options,
        properties=tuple(dict.fromkeys(map(model.property_name, options.properties))),
        witness=options.witness and model.property_name(options.witness),
    )
    variants = tuple(dict.fromkeys((variant,) if isinstance(variant, str) else variant or ()))
    for name in variants:
        require_known(name, model.variants, "variant", f"model {model.name}")
    aliases = [alias for alias, name in model.glossary.former.items() if name in model.properties]
    for name in options.properties:
        require_known(name, [*model.properties, *aliases], "property", f"model {model.name}")
    if options.witness is not None:
        goals = [p.name for p in model.properties.values() if p.kind is PropertyKind.GOAL]
        require_known(options.witness, goals, "goal", f"model {model.name}")
    given, remarks = resolve_choice_aliases(model.scope, collect_explicit_values(model, scope))
    unwidened = Query(model, None, variants, options, tuple(remarks), given=frozenset(given), coverage=False)
    of_variants, of_properties = (
        _list_variant_needs(model, variants),
        _list_property_needs(model, options, variants),
    )
    query = _widen_scope(
        unwidened, given, [*of_variants, *of_properties, *_list_coverage_needs(model, options)]
    )
    earlier = ([*of_variants, *of_properties], of_properties) if options.resume else ()
    return dataclasses.replace(
        query, coverage=True, earlier=tuple(_widen_scope(unwidened, given, needs) for needs in earlier)
    )


def _widen_scope(query: Query, values: Mapping[str, Any], all_needs: Iterable[_Need]) -> Query:
    """Return ``query`` with a scope that has the caller's ``values``, and meets the needs in its other options."""
    model, chosen, given, remarks = query.model, query.given, dict(values), list(query.remarks)
    made = _build_scope(model, given)
    for needs, why, is_asked, exactly, is_silent in all_needs:
        lacking = {
            name: needed
            for name, needed in needs.items()
            if not meets_need(value := getattr(made, name), needed)
            or (exactly and name not in given and value != needed)
        }
        free = {name: needed for name, needed in lacking.items() if name not in chosen}
        if free:
            given |= free
            made = _build_scope(model, given)
            verb, pronoun = ("is", "it") if len(free) == 1 else ("are", "them")
            remarks.append(f"{format_flags(free)} {verb} set, because {why(pronoun)}")
        if not is_silent and (refused := {name: getattr(made, name) for name in lacking if name not in free}):
            needed = format_flags({name: lacking[name] for name in refused})
            conflict = f"{why(needed)}, but {format_flags(refused)} was asked for"
            if is_asked:
                raise UsageError(conflict)
            remarks.append(conflict)
    return dataclasses.replace(query, scope=made, remarks=tuple(remarks))


def collect_explicit_values(model: Model[Any], scope: Any) -> dict[str, Any]:
    """The values of a scope that its caller set: all of a mapping, else those that differ from their default."""
    if scope is None or isinstance(scope, Mapping):
        known = [f.name for f in dataclasses.fields(model.scope) if f.init]
        for name in scope or ():
            require_known(name, known, "scope option", f"model {model.name}")
        return dict(scope or {})
    if not isinstance(scope, model.scope):
        raise UsageError(f"the scope of model {model.name} is a {model.scope.__name__}, not {scope!r}")
    fields = (f for f in dataclasses.fields(scope) if f.init)
    return {f.name: value for f in fields if (value := getattr(scope, f.name)) != f.default}


def _build_scope(model: Model[Any], given: Mapping[str, Any]) -> Any:
    """A scope with these values, and defaults for the rest."""
    for f in dataclasses.fields(model.scope):
        if f.init and f.default is f.default_factory is dataclasses.MISSING and f.name not in given:
            raise UsageError(f"{model.scope.__name__}.{f.name} needs a default: declare it with option(...)")
    made = model.scope(**given)
    validate_scope(made)
    return made


class _Need(NamedTuple):
    """Scope options that a query needs."""

    bounds: Mapping[str, int | str]
    explain: Callable[[str], str]
    """from the options as typed to the reason for them"""
    is_required: bool = False
    """true if a conflict with the caller's bounds is an error"""
    is_exact: bool = False
    """true if unset options take exactly these values, even below their defaults"""
    is_silent: bool = False
    """true if a conflict needs no remark, because the result reports its effect"""


def _list_variant_needs(model: Model[Any], variants: tuple[str, ...]) -> list[_Need]:
    return [
        _Need(
            each.needs,
            f"{each.name} is {'meant to be checked' if each.harmless else 'known to show'} with {{}}".format,
            is_exact=True,
        )
        for each in map(model.variants.__getitem__, variants)
    ]


def _list_property_needs(model: Model[Any], options: Options, variants: tuple[str, ...]) -> list[_Need]:
    """List the needs of the selected properties; without a selection, of those that catch the variants."""
    asked = [*options.properties, *([options.witness] if options.witness else [])]
    catching = [name for variant in variants for name in model.variants[variant].caught_by]
    return [
        _Need(model.properties[name].needs, f"property {name} needs {{}}".format, is_required=name in asked)
        for name in (asked if options.properties else [*catching, *asked])
        if name in model.properties
    ]


def _list_coverage_needs(model: Model[Any], options: Options) -> Iterator[_Need]:
    for name in options.properties:
        if goal := model.find_coverage_goal(name):
            yield _Need(
                {**goal.needs, **goal.reached_with}, f"exercising {name} needs {{}}".format, is_silent=True
            )
