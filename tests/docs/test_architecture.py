"""The contributor's pages name only definitions and folders that exist."""

import re
from pathlib import Path

import pytest

PAGE = Path(__file__).parents[2] / "docs/development/architecture.md"
NAMED = re.findall(r"\[`(\w+)`\]\((\S+?)\)", PAGE.read_text(encoding="utf-8"))


@pytest.mark.parametrize(("name", "file"), NAMED)
def test_a_name_is_in_its_file(name: str, file: str) -> None:
    path = PAGE.parent / file
    defined = re.compile(rf"^(?:class|def|async def) {name}\b|^{name}\b.*=", re.MULTILINE)
    assert path.stem == name or defined.search(path.read_text(encoding="utf-8"))


@pytest.mark.slow
def test_every_folder_is_in_the_table() -> None:
    text = PAGE.read_text(encoding="utf-8")
    packages = [init.parent.name for init in PAGE.parents[2].glob("*/__init__.py")]
    assert packages
    assert [name for name in packages if f"| `{name}/` |" not in text] == []


def test_every_path_exists() -> None:
    text = "".join(page.read_text("utf-8") for page in (PAGE, PAGE.with_name("changes.md")))
    paths = re.findall(r"`((?:model|checker|traces|reports|implementation|src|tests)/[\w/.]*)`", text)
    assert len(paths) > 20
    assert [path for path in paths if not (PAGE.parents[2] / path).exists()] == []
