"""Claims about a model: that it holds, that a property is violated, that a goal is reached, where a schedule leads."""

from __future__ import annotations

import os
from dataclasses import dataclass, replace
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.api import answer, question
from zabcheck.checker.dsl.scope import options as scope_options
from zabcheck.checker.dsl.scope import title
from zabcheck.checker.errors import UsageError
from zabcheck.model_loader import Asked, is_path, load, spelled
from zabcheck.option_parsing import REPORTING, SEARCH, options_in, require_words, several
from zabcheck.reports.ci_formats.suite import LEVELS, paragraphs
from zabcheck.reports.commands.check_suite import check_suite
from zabcheck.reports.commands.check_summary import claim_of
from zabcheck.testing.failures import one_line_for_mistakes, refuse
from zabcheck.testing.schedule import Schedule

if TYPE_CHECKING:
    import pytest

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.query import Question
    from zabcheck.checker.result import CheckResult


class Check:
    """The fixture ``zabcheck``: called with a model and options, it gives something to make a claim about."""

    def __init__(self, folder: Path, item: pytest.Item) -> None:
        self._folder = folder
        self._item = item

    def __call__(self, model: Asked, **options: Any) -> Claims:
        """Ask ``model`` what ``zabcheck check`` would be asked with the same options.

        Args:
            model: the name of a model, the path of a file (relative to that of the test), a module, a `Model`,
                or a function ``(client, me)`` that uses kazoo.
            options: those of ``zabcheck check`` with ``_`` for ``-``: ``servers=3``, ``release="3.8.0"``,
                ``symmetry=True``, ``bug=["ZOOKEEPER-4643"]``. Paths are relative to the file of the test.
        """
        with one_line_for_mistakes():
            if isinstance(model, str):
                model = spelled(model, self._folder)
            is_file = isinstance(model, (str, Path)) and is_path(str(model))
            found = load(self._folder / str(model) if is_file else model)
            bounds = {*(f.name for f in scope_options(found.scope)), "quorum"}
            for name in REPORTING & set(options):
                raise UsageError(f"check() takes no {name}: a claim such as .holds() says what is expected")
            require_words(options, {*bounds, *SEARCH, "variant", "bug", "engine"})
            scope = {name: value for name, value in options.items() if name in bounds}
            if "quorum" in scope:
                scope["quorum"] = str(self._folder / scope["quorum"])
            word = model if isinstance(model, str) else ""
            if is_file:
                word = os.path.relpath(self._folder / str(model))
            return Claims(found, scope, options, self._item, word)


@dataclass(frozen=True)
class Claims:
    """A model with a scope and options. Nothing is explored before something is claimed."""

    model: Model[Any]
    scope: dict[str, Any]
    words: dict[str, Any]
    item: pytest.Item
    word: str = ""
    """the model as the command line names it, where it can"""

    def holds(self) -> CheckResult:
        """Every property that was asked for (by default all) holds in the whole scope."""
        asked, result = self._search()
        if result.verdict != "holds":
            _refuse(self, asked, result, "hold")
        if result.vacuous:  # appears in pytest's JUnit XML
            self.item.user_properties.append(("vacuous", ", ".join(result.vacuous)))
        return result

    def violated_by(self, name: str) -> CheckResult:
        """The property ``name`` is violated in the scope; others are not looked at, unless asked for."""
        asked, result = self._search(name)
        if result.properties[self.model.property_name(name)].verdict not in ("violated", "unreached"):
            _refuse(self, asked, result, f"violate {name}")
        return result

    def reaches(self, name: str) -> CheckResult:
        """The goal ``name`` is reached in the scope, or in as much of it as was explored."""
        asked, result = self._search(name, witness=name)
        if result.properties[self.model.property_name(name)].verdict != "reached":
            _refuse(self, asked, result, f"reach {name}")
        return result

    def along(self, *steps: str, initial: int = 0, search: bool = False) -> Schedule:
        """Return the schedule that takes ``steps``, such as ``deliver(s1, s2)``, from an initial state.

        With ``search``, a search of the whole scope decides a claim whenever the schedule shows no violation.
        """
        with one_line_for_mistakes():
            return Schedule(self._ask(), steps, initial, self.item, self._select, search=search)

    def _select(self, name: str) -> Claims:
        """Return the same query, restricted to the property ``name``."""
        return replace(self, words=self.words | {"property": name})

    def _ask(self, *properties: str, witness: str | None = None) -> Question:
        variants = (*several(self.words.get("variant")), *several(self.words.get("bug")))
        properties = (*several(self.words.get("property")), *properties)
        options = options_in(self.words | {"property": properties, "witness": witness})
        return question(self.model, self.scope, options, variants)

    def _search(self, *properties: str, witness: str | None = None) -> tuple[Question, CheckResult]:
        with one_line_for_mistakes():
            asked = self._ask(*properties, witness=witness)
            return asked, answer(asked, self.words.get("engine"))


def _refuse(claims: Claims, asked: Question, result: CheckResult, claim: str) -> NoReturn:
    """Fail the test, because the model does not do what was claimed, or because that was not decided."""
    command = ""
    if claims.word:
        words = title(quote(claims.word), asked.chosen, asked.variants)
        command = " ".join(
            ["zabcheck check", words, *(f"--property {name}" for name in asked.options.properties)]
        )
    suite = check_suite(result, asked.title, command=command)
    told = paragraphs(*([case.details] for case in suite.cases if case.status in LEVELS))
    refuse(claim, claim_of(result), told or asked.title, undecided=result.verdict == "incomplete")
