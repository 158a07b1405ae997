"""zabcheck is not on PyPI, so nothing may install it by name: the name could resolve to anyone's package."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
FOLDERS = (
    ".ci",
    ".github",
    "benchmarks",
    "checker",
    "docs",
    "implementation",
    "model",
    "reports",
    "src",
    "traces",
)
NAME = r"zabcheck(?![\w/-]|\.\w|(?:\[[\w, ]*\])?\s*@\s*(?:git\+|https?:|file:))"
INSTALLER = (
    r"(?:\b(?:pip[3x]?|uv|poetry|pdm|pipenv|conda)\b[^\n`]{0,40}?\b(?:install|add)|uvx|pipx run|--with)"
)
BY_NAME = re.compile(
    rf"""{INSTALLER}[\s\\]+(?:[\w'"=<>.\[\]/-]+(?: +\\\n)? +)*?['"]?{NAME}"""
    rf"""|additional_dependencies:(?:[^\n]*[\s\[,'"]|\s+- ){NAME}"""
    r"|(?<![\w/])zabcheck(?:\[[^\]\n]*\]|\$\{?\w+\}?)?[=~>]="
    r"|pypi\.org/project/zabcheck"
)


@pytest.mark.parametrize(
    ("text", "installs_by_name"),
    [
        ("pip install zabcheck", True),
        ("python -m pip -q install -U pytest 'zabcheck[kazoo]'", True),
        ("`pip install\nzabcheck`", True),
        ("uv tool install zabcheck", True),
        ("uvx zabcheck gate", True),
        ('what="zabcheck==$VERSION"', True),
        ("additional_dependencies: ['zabcheck[kazoo]']", True),
        ("pip install '.[kazoo]'\nzabcheck gate", False),
        ("pip install . && zabcheck gate", False),
        ("pip install path/to/zabcheck", False),
        ("pip install 'zabcheck[kazoo] @ git+https://HOST/OWNER/zabcheck'", False),
    ],
)
def test_pattern_tells_names_from_paths_and_urls(text, installs_by_name):
    assert bool(BY_NAME.search(text)) == installs_by_name


@pytest.mark.slow
def test_nothing_installs_zabcheck_by_name():
    paths = [*ROOT.iterdir(), *(path for folder in FOLDERS for path in (ROOT / folder).rglob("*"))]
    files = [path for path in paths if path.is_file() and path.suffix not in (".pyc", ".so", ".zip")]
    assert {ROOT / "action.yml", ROOT / "docs/guides/ci.md", ROOT / "src/zabcheck/model_loader.py"} <= set(
        files
    )
    found = [
        f"{path.relative_to(ROOT)}: {match[0]}"
        for path in files
        if not path.parent.name.endswith(".egg-info")
        for match in BY_NAME.finditer(path.read_text(encoding="utf-8", errors="replace"))
    ]
    assert found == []
