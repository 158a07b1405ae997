"""The public surface only grows."""

import re

import pytest
import yaml

from tests.compatibility import python_surface, surface
from zabcheck.reports import json_keys
from zabcheck.reports.commands import timeline_json

GOLDEN = surface.HERE / "surface.txt"
ROOT = surface.HERE.parents[1]
PAGE = ROOT / "docs/reference/compatibility.md"


def collect_integrations(request):
    for fixture in ("check", "zabcheck", "recording"):
        yield from python_surface.describe_members(
            f"pytest {fixture}", type(request.getfixturevalue(fixture))
        )
    claims = request.getfixturevalue("check")("two-phase-commit", rms=2)
    claims.holds()  # a check that never runs fails the test
    yield from python_surface.describe_members("pytest claims", type(claims))
    yield from python_surface.describe_members("pytest schedule", type(claims.along()))
    action = yaml.safe_load((ROOT / "action.yml").read_bytes())
    yield from ((f"action {part}", action[part]) for part in ("inputs", "outputs"))
    hooks = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_bytes())
    yield "pre-commit hooks", [hook["id"] for hook in hooks]


@pytest.mark.slow
@pytest.mark.recordings("inputs/one-leader.jsonl")
def test_surface_matches_the_golden_file(request, recording, rewrite):
    pinned = surface.parse(GOLDEN.read_text(encoding="utf-8"))
    current = surface.merge(surface.collect(pinned).items(), collect_integrations(request))
    surface.verify(GOLDEN, current, rewrite=rewrite)


@pytest.fixture(scope="module")
def recorded():
    return surface.parse(GOLDEN.read_text(encoding="utf-8"))


def format_names(names):
    return ", ".join(f"`{name}`" for name in sorted(names))


def test_the_page_lists_the_recorded_commands_and_routes(recorded, rewrite):
    """For the commands, the page links to the reference of the command line."""
    assert "](cli.md)" in PAGE.read_text(encoding="utf-8")
    commands = re.findall(r"(?m)^## `zabcheck (\w+)`", PAGE.with_name("cli.md").read_text(encoding="utf-8"))
    assert set(commands) == set(recorded["commands"])
    rows = {}
    for subject, routes in recorded.items():
        if match := re.fullmatch(r"explorer (\w+) POST", subject):
            rows[f"Explorer, for a {match[1]}"] = f"`GET /`; `POST` to {format_names(routes)}"
    assert rows
    page = PAGE.read_text(encoding="utf-8")
    if rewrite:
        for title, items in rows.items():
            page = re.sub(rf"(?m)^\| {re.escape(title)} \|.*", f"| {title} | {items} |", page)
        PAGE.write_text(page, encoding="utf-8")
    shown = dict(re.findall(r"(?m)^\| (.*?) \| (.*) \|$", page))
    assert {title: shown.get(title) for title in rows} == rows, "`make rewrite` updates existing rows"


def test_every_command_with_json_output_has_recorded_keys(recorded):
    commands = [name for name in recorded["commands"] if "--json=" in recorded[f"flags {name}"]]
    assert "check" in commands
    missing = [
        name for name in commands if recorded.keys().isdisjoint({f"json {name} $", f"json {name} $[]"})
    ]
    assert missing == [], "add a run to command_surface.RUNS"


def list_tables(name, keys, path=""):
    """Yield a table of `json_keys` and those nested in it, each with a pattern for the end of its JSON path."""
    yield name, path, {getattr(key, "name", key) for key in keys}
    for key in keys:
        if getattr(key, "nested", None):
            yield from list_tables(f"{name}.{key.name}", key.nested, rf"{path}\.{key.name}(\[\]|\.\*)?")


def test_every_declared_json_key_is_recorded(recorded):
    results = {subject: keys for subject, keys in recorded.items() if subject.startswith("json ")}
    missing = [
        nested_name
        for name, table in (vars(json_keys) | vars(timeline_json)).items()
        if name.isupper() and type(table) is tuple
        if not name.startswith("DIAGRAM")  # the data of HTML reports is not public
        for nested_name, path, declared in list_tables(name, table)
        if not any(declared <= keys and re.search(f"{path}$", subject) for subject, keys in results.items())
    ]
    assert missing == [], "add a run to command_surface.RUNS whose result has these objects"


def test_every_key_in_the_reference_is_recorded(recorded):
    page = (ROOT / "docs/reference/json.md").read_text(encoding="utf-8").partition("## Listings")[0]
    objects = (ROOT / "docs/reference/json-objects.md").read_text(encoding="utf-8")
    page += "".join(re.findall(r"(?m)^\| Key \|.*\n(?:\|.*\n)+", objects))  # the other tables list values
    documented = set(re.findall(r"`(\w+)`", " ".join(re.findall(r"(?m)^\| (.*?) \|", page))))
    known = set().union(*(keys for subject, keys in recorded.items() if subject.startswith("json ")))
    assert "verdict" in documented
    assert documented - known == set(), "add a run to command_surface.RUNS whose result has these keys"


def test_every_public_module_is_documented():
    page = PAGE.read_text(encoding="utf-8")
    assert [module for module in python_surface.MODULES if f"`{module}`" not in page] == []


def describe(function):
    return surface.merge(python_surface.describe("f", function))


@pytest.fixture
def golden(tmp_path):
    path = tmp_path / "surface.txt"
    path.write_text(surface.render(describe(lambda a, b=1: None)))
    return path


BREAKING = {
    "removed function": None,
    "removed parameter": lambda a: None,
    "renamed": lambda a, c=1: None,
    "moved": lambda a, c=0, b=1: None,
    "new default": lambda a, b=2: None,
    "lost default": lambda a, b: None,
    "keyword only": lambda a, *, b=1: None,
    "new required": lambda a, b=1, *, c: None,
}


@pytest.mark.parametrize("rewrites", [False, True])
@pytest.mark.parametrize("change", BREAKING)
def test_breaking_change_fails_and_cannot_be_recorded(golden, change, rewrites):
    before = golden.read_bytes()
    with pytest.raises(AssertionError, match="Incompatible"):
        surface.verify(golden, describe(BREAKING[change]), rewrite=rewrites)
    assert golden.read_bytes() == before


@pytest.mark.parametrize("extended", [lambda a, b=1, c=2: None, lambda a=0, b=1: None])
def test_addition_must_be_recorded_and_is_then_pinned(golden, extended):
    with pytest.raises(AssertionError, match="make rewrite"):
        surface.verify(golden, describe(extended), rewrite=False)
    surface.verify(golden, describe(extended), rewrite=True)
    surface.verify(golden, describe(extended), rewrite=False)
    with pytest.raises(AssertionError, match="Incompatible"):
        surface.verify(golden, describe(lambda a, b=1: None), rewrite=True)
