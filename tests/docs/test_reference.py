"""The generated reference pages are up to date; ``pytest --rewrite`` regenerates them."""

import runpy
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from markdown_it import MarkdownIt

generator = SimpleNamespace(**runpy.run_path(str(Path(__file__).parents[2] / "docs/site/reference.py")))


@pytest.mark.parametrize("name", generator.GENERATORS)
def test_page_is_up_to_date(name, monkeypatch, pytestconfig):
    if name == "cli.md" and sys.version_info >= (3, 12):
        pytest.skip("the page shows the help as argparse lays it out in Python 3.11")
    monkeypatch.setenv("COLUMNS", str(generator.COLUMNS))
    path, text = generator.DIRECTORY / name, generator.generate_page(name)
    if pytestconfig.getoption("rewrite"):
        path.write_text(text, encoding="utf-8")
    assert path.read_text(encoding="utf-8") == text, "run python docs/site/reference.py"


def test_markdown_in_a_cell_stays_text():
    table = generator.format_table(("A",), [(generator.escape_cell("a|b <i> *x* [y](z) --epochs 3"),)])
    rendered = MarkdownIt().enable("table").render(table)
    assert "<td>a|b &lt;i&gt; *x* [y](z) <code>--epochs 3</code></td>" in rendered
