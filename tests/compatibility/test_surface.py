"""The public surface only grows."""

import pytest
import yaml

from tests.compatibility import python_surface, surface

GOLDEN = surface.HERE / "surface.txt"
ROOT = surface.HERE.parents[1]


def collect_integrations(request):
    for fixture in ("check", "zabcheck", "recording"):
        yield from python_surface.describe_members(
            f"pytest {fixture}", type(request.getfixturevalue(fixture))
        )
    claims = request.getfixturevalue("check")("zab", servers=1)
    yield from python_surface.describe_members("pytest claims", type(claims))
    yield from python_surface.describe_members("pytest schedule", type(claims.along()))
    action = yaml.safe_load((ROOT / "action.yml").read_bytes())
    yield from ((f"action {part}", action[part]) for part in ("inputs", "outputs"))
    hooks = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_bytes())
    yield "pre-commit hooks", [hook["id"] for hook in hooks]


@pytest.mark.recordings("inputs/one-leader.jsonl")
def test_surface_matches_the_golden_file(request, recording):
    pinned = surface.parse(GOLDEN.read_text(encoding="utf-8"))
    current = surface.merge(surface.collect(pinned).items(), collect_integrations(request))
    surface.verify(GOLDEN, current, rewrite=request.config.getoption("rewrite"))


def test_every_public_module_is_documented():
    page = (ROOT / "docs/reference/compatibility.md").read_text(encoding="utf-8")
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


@pytest.mark.parametrize("rewrite", [False, True])
@pytest.mark.parametrize("change", BREAKING)
def test_breaking_change_fails_and_cannot_be_recorded(golden, change, rewrite):
    before = golden.read_bytes()
    with pytest.raises(AssertionError, match="Incompatible"):
        surface.verify(golden, describe(BREAKING[change]), rewrite=rewrite)
    assert golden.read_bytes() == before


@pytest.mark.parametrize("extended", [lambda a, b=1, c=2: None, lambda a=0, b=1: None])
def test_addition_must_be_recorded_and_is_then_pinned(golden, extended):
    with pytest.raises(AssertionError, match="--rewrite"):
        surface.verify(golden, describe(extended), rewrite=False)
    surface.verify(golden, describe(extended), rewrite=True)
    surface.verify(golden, describe(extended), rewrite=False)
    with pytest.raises(AssertionError, match="Incompatible"):
        surface.verify(golden, describe(lambda a, b=1: None), rewrite=True)
