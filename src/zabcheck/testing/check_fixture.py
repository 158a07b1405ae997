"""The ``zabcheck`` fixture: assertions on a model's properties, goals and schedules."""

import os
from dataclasses import dataclass, field, fields, replace
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.api import CheckKind, classify_check
from zabcheck.checker.dsl.scope import format_title
from zabcheck.checker.dsl.scope import list_options as scope_options
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.stored_query import StoredQuery
from zabcheck.checks.search import accepts_zoo_cfg
from zabcheck.model import RESTART_INPUTS
from zabcheck.model_loader import ModelSource, is_model_path, load_model, resolve_dotted_name
from zabcheck.model_names import BuiltInName, require_unambiguous
from zabcheck.option_parsing import (
    REPORTING_OPTIONS,
    SEARCH_OPTIONS,
    as_tuple,
    parse_search_options,
    require_known_options,
)
from zabcheck.reports.ci_formats.suite import LEVEL_BY_STATUS, join_paragraphs
from zabcheck.reports.commands.check_suite import build_check_suite
from zabcheck.reports.commands.check_summary import describe_verdict
from zabcheck.testing.check_use import CheckUse, CheckUses
from zabcheck.testing.failures import fail_on_checker_error, fail_test, locate_assertion
from zabcheck.testing.generated_tests import has_varied_scope, is_generated, read_options, read_property
from zabcheck.testing.plugin import MERGING_WARNING_PROPERTY, record_caveats
from zabcheck.testing.schedule import Schedule
from zabcheck.testing.state_merging import describe_missing_merging
from zabcheck.traces.ingest.bundled import refers_to_bundled

if TYPE_CHECKING:
    import pytest

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult

_DESCRIPTION = frozenset({"model", "scope", "words", "word", "item"})
_ASSERTIONS = frozenset({"holds", "violated_by", "reaches", "along"})


class CheckFixture:
    """The value of the ``zabcheck`` fixture. Call it with a model and options to get `ModelAssertions`."""

    def __init__(self, folder: Path, item: pytest.Item, uses: CheckUses | None = None) -> None:
        self._folder = folder
        self._item = item
        self._uses = CheckUses() if uses is None else uses

    def __call__(self, model: ModelSource, **options: Any) -> ModelAssertions:
        """Prepare the query that ``zabcheck check`` would run with the same options.

        Args:
            model: a model's name, the path of a file (relative to the test file), a module, a `Model`,
                or a function ``(client, me)`` that uses kazoo.
            options: those of ``zabcheck check``, with ``_`` for ``-``: ``servers=3``, ``release="3.8.0"``,
                ``symmetry=True``, ``bug=["ZOOKEEPER-4643"]``. Paths are relative to the test file.
        """
        with fail_on_checker_error():
            if isinstance(model, str):
                model = resolve_dotted_name(model, self._folder)
                if is_generated(self._item):
                    model = BuiltInName(model)
            require_unambiguous(model, self._folder)
            is_file = isinstance(model, (str, Path)) and is_model_path(str(model))
            loaded = load_model(self._folder / str(model) if is_file else model)
            kind, options = classify_check(loaded), read_options(self._item, loaded, options)
            inputs = RESTART_INPUTS if kind is CheckKind.RESTART else ("quorum",) * accepts_zoo_cfg(loaded)
            bounds = {*(f.name for f in scope_options(loaded.scope)), *inputs}
            for name in (REPORTING_OPTIONS - bounds) & set(options):
                raise UsageError(
                    f"the zabcheck fixture does not accept the option '{name}'",
                    hint="assertions such as `.holds()` return the result",
                )
            require_known_options(options, {*bounds, *SEARCH_OPTIONS, "variant", "bug", "engine"})
            scope = {name: value for name, value in options.items() if name in bounds}
            for name in {"quorum", "recording", "jars"}.intersection(inputs, scope):
                path = self._folder / scope[name]
                is_bundled = (
                    name == "recording" and not path.exists() and refers_to_bundled([str(scope[name])])
                )
                scope[name] = str(scope[name] if is_bundled else path)
            model_argument = model if isinstance(model, str) else ""
            if is_file:
                model_argument = os.path.relpath(self._folder / str(model))
            self._uses.append(use := CheckUse(locate_assertion()))
            return ModelAssertions(loaded, scope, options, self._item, model_argument, use, kind)


@dataclass(frozen=True)
class ModelAssertions:
    """The assertions on one model with a scope and options. Each assertion runs its own search."""

    model: Model[Any]
    scope: dict[str, Any]
    words: dict[str, Any]
    """The options passed to the fixture."""
    item: pytest.Item
    word: str = ""
    """The model's command-line argument; empty if the model was passed as an object."""
    _use: CheckUse = field(default_factory=CheckUse, repr=False, compare=False)
    _kind: CheckKind = field(default=CheckKind.SEARCH, repr=False, compare=False)

    if not TYPE_CHECKING:  # type checkers would accept any attribute

        def __getattribute__(self, name: str) -> Any:
            if name in _DESCRIPTION:
                self._use.is_read = True
            elif name in _ASSERTIONS:
                self._use.is_announced = True
            return object.__getattribute__(self, name)

    def __repr__(self) -> str:
        """Show the description. Printing or logging a check does not count as reading it."""
        values = (f"{each.name}={vars(self)[each.name]!r}" for each in fields(self) if each.repr)
        return f"{type(self).__name__}({', '.join(values)})"

    def holds(self) -> CheckResult:
        """Assert that every selected property (by default all) holds in the whole scope."""
        query, result = self._run_query()
        if result.verdict != "holds":
            _fail_check(self, query, result, "all checked properties to hold")
        return result

    def violated_by(self, name: str) -> CheckResult:
        """Assert that the property ``name`` is violated in the scope. Others are checked only if selected."""
        name = read_property(self.item, self.model, name)
        query, result = self._run_query(name)
        verdict = result.properties[self.model.property_name(name)].verdict
        if result.verdict != "violated" or verdict not in ("violated", "unreached"):
            _fail_check(self, query, result, f"{name} to be violated")
        return result

    def reaches(self, name: str) -> CheckResult:
        """Assert that the search reaches the goal ``name``, and that any other selected property holds."""
        name = read_property(self.item, self.model, name)
        query, result = self._run_query(name, witness=name)
        if (
            result.verdict != "holds"
            or result.properties[self.model.property_name(name)].verdict != "reached"
        ):
            _fail_check(self, query, result, f"{name} to be reached")
        return result

    def along(self, *steps: str, initial: int = 0, search: bool = False) -> Schedule:
        """Return the schedule that takes ``steps``, such as ``deliver(s1, s2)``, from an initial state.

        A step without a suffix such as ``#1`` stands for all of its outcomes. If a suffix selects a disabled outcome,
        the step is disabled.
        With ``search``, a search of the whole scope decides a claim whenever the schedule shows no violation.
        """
        try:
            with fail_on_checker_error(), self.model.use_own_modules():
                query = self._build_query()
                return Schedule(
                    query,
                    steps,
                    initial,
                    self.item,
                    self._restrict_to,
                    search=search,
                    on_replay=self._start_run,
                )
        except BaseException:
            self._use.has_run = True  # the test may expect the error
            raise

    def _start_run(self) -> None:
        self._use.has_run = True

    def _restrict_to(self, name: str) -> ModelAssertions:
        """Return the same query, restricted to the property ``name``."""
        is_known = (known := self.model.property_name(name)) in self.model.properties
        pinned = self._build_query().pin_bounds(known) if is_known else {}
        return replace(self, scope=pinned | self.scope, words=self.words | {"property": name})

    @property
    def _search_words(self) -> dict[str, Any]:
        """The options that do not belong to the scope, which may have one with a name such as ``store``."""
        return {name: value for name, value in self.words.items() if name not in self.scope}

    def _build_query(self, *properties: str, witness: str | None = None, is_search: bool = False) -> Query:
        words = self._search_words
        variants = (*as_tuple(words.get("variant")), *as_tuple(words.get("bug")))
        properties = (*as_tuple(words.get("property")), *properties)
        options = parse_search_options(words | {"property": properties, "witness": witness})
        stored = StoredQuery(self.scope, variants, has_varied_scope(self.item), is_editable=True)
        return self._kind.phases.restore(self.model, stored, None, options, is_search=is_search)

    def _run_query(self, *properties: str, witness: str | None = None) -> tuple[Query, CheckResult]:
        self._start_run()
        with fail_on_checker_error():
            query = self._build_query(*properties, witness=witness, is_search=True)
            if warning := describe_missing_merging(self.model.scope.__module__):
                self.item.user_properties.append((MERGING_WARNING_PROPERTY, warning))
            result = self._kind.phases.run(query, self._search_words.get("engine"))
        record_caveats(self.item, result)
        return query, result


def _fail_check(claims: ModelAssertions, query: Query, result: CheckResult, claim: str) -> NoReturn:
    """Fail the test for a false or undecided ``claim``, with the result's details and a command that reproduces it."""
    command = ""
    if claims.word:
        arguments = format_title(quote(claims.word), query.chosen, query.variants)
        command = " ".join(
            ["zabcheck check", arguments, *(f"--property {name}" for name in query.options.properties)]
        )
    suite = build_check_suite(result, query.title, command=command)
    details = join_paragraphs(*([case.details] for case in suite.cases if case.status in LEVEL_BY_STATUS))
    fail_test(
        claim, describe_verdict(result), details or query.title, undecided=result.verdict == "incomplete"
    )
