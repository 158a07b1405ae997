"""The generated reference pages are up to date; `make rewrite` regenerates them."""

import re
import runpy
from pathlib import Path
from types import SimpleNamespace

import pytest
from markdown_it import MarkdownIt

from tests.traces.story import legal
from zabcheck.checker.result import SourceFrame
from zabcheck.traces import jsonl
from zabcheck.traces.linearizability.outcome import PROPERTY_BY_CONSISTENCY
from zabcheck.traces.results.advice import AdviceKind

SITE = Path(__file__).parents[2] / "docs/site"
with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(SITE)
    generator = SimpleNamespace(**runpy.run_path(str(SITE / "reference.py")))


@pytest.mark.slow
@pytest.mark.parametrize("name", generator.GENERATORS)
def test_page_is_up_to_date(name, monkeypatch, generated):
    monkeypatch.setenv("COLUMNS", str(generator.COLUMNS))
    generated(f"docs/{name}", generator.generate_page(name))


def test_every_event_kind_is_documented():
    kinds = re.findall(
        r"^\| `([a-z_]+)` \| [A-Z]", generator.generate_page("reference/events.md"), re.MULTILINE
    )
    assert sorted(kinds) == sorted(jsonl.schema()["discriminator"]["mapping"])


def test_the_evidence_for_every_property_is_documented():
    table = generator.generate_page("reference/events.md").partition("## Evidence")[2]
    rows = re.findall(r"^\| (.*?) \| (`[A-Z].*) \|$", table, re.MULTILINE)
    documented = {(name.strip("`"), evidence) for evidence, names in rows for name in names.split(", ")}
    properties = [result.property for result in legal().outcome().properties]
    properties += PROPERTY_BY_CONSISTENCY.values()
    assert documented == {(p.name, evidence) for p in properties for evidence in p.needs.split("; or ")}


def test_markdown_in_a_cell_stays_text():
    table = generator.format_table(("A",), [(generator.escape_cell("a|b <i> *x* [y](z) --epochs 3"),)])
    rendered = MarkdownIt().enable("table").render(table)
    assert "<td>a|b &lt;i&gt; *x* [y](z) <code>--epochs 3</code></td>" in rendered


def test_a_json_key_or_value_without_a_docstring_is_refused():
    table = generator.json_objects.Table
    with pytest.raises(RuntimeError, match=r"SourceFrame\.code needs a docstring"):
        table("", SourceFrame, ("code",)).read_descriptions()
    with pytest.raises(RuntimeError, match=r"AdviceKind\.\w+ needs a docstring"):
        table("", AdviceKind).read_descriptions()


def test_shared_json_keys_are_described_by_hand():
    page = (SITE.parent / "reference/json.md").read_text(encoding="utf-8").partition("## `check`")[0]
    described = re.findall(r"`(\w+)`", " ".join(re.findall(r"(?m)^\| (.*?) \|", page)))
    assert set(generator.json_objects.SHARED_KEYS) <= set(described)
