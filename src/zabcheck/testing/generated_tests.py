"""Reads the tests that ``--write-test`` generated. They are stored data, so they may contain former names."""

import re
from typing import TYPE_CHECKING, Any

from zabcheck.checker.exploration.query import read_options as read_scope
from zabcheck.checker.exploration.stored_query import StoredQuery
from zabcheck.checker.result import format_step_name
from zabcheck.former_names import parse_former_step, translate_property, translate_step
from zabcheck.option_parsing import as_tuple

if TYPE_CHECKING:
    import pytest

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.query import Query

SIGNATURE = re.compile(r"^Written by zabcheck check --write-test\.$", re.MULTILINE)
SIGNATURE_UP_TO_0_5 = re.compile(rf"{SIGNATURE.pattern}\n(zabcheck 0\.[1-5]\.|\Z)", re.MULTILINE)


def is_generated(item: pytest.Item) -> bool:
    """Return whether zabcheck generated the file of ``item``."""
    return bool(SIGNATURE.search(_read_docstring(item)))


def has_varied_scope(item: pytest.Item) -> bool:
    """Return whether a release up to 0.5.0 wrote this very test, and so its scope has the variants applied."""
    if not SIGNATURE_UP_TO_0_5.search(_read_docstring(item)):
        return False
    names = vars(getattr(item, "module"))  # noqa: B009 - only items with a module have a docstring
    return next((name for name in names if name.startswith("test_")), None) == item.name


def read_options(item: pytest.Item, model: Model[Any], options: dict[str, Any]) -> dict[str, Any]:
    """Return the arguments of the fixture, with today's names if the test was generated."""
    if not is_generated(item):
        return options
    query = StoredQuery(options, as_tuple(options.get("variant"))).translate(model)
    translated = dict(query.scope)
    if "variant" in options and query.variants != as_tuple(options["variant"]):
        translated["variant"] = query.variants
    if isinstance(name := options.get("property"), str):
        translated["property"] = translate_property(name, model.properties)
    return translated


def read_property(item: pytest.Item, model: Model[Any], name: str) -> str:
    """Return the property of an assertion, with today's name if the test was generated."""
    return translate_property(name, model.properties) if is_generated(item) else name


def read_step(item: pytest.Item, query: Query, name: str) -> str:
    """Return the name of a step of a schedule, in today's form if the test was generated."""
    if not is_generated(item) or (former := parse_former_step(name)) is None:
        return name
    step = translate_step(former, read_scope(query.varied_scope), query.model.transitions)
    return (
        name if step == former else format_step_name(step.transition, step.arguments.values(), step.choices)
    )


def _read_docstring(item: pytest.Item) -> str:
    return getattr(getattr(item, "module", None), "__doc__", None) or ""
