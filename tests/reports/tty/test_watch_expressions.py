"""The Python and JavaScript implementations of watch expressions agree."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker.errors import UsageError
from zabcheck.reports.tty.watch_expressions import WatchExpression

if TYPE_CHECKING:
    from tests.browser import Page

STATE = {
    "servers[1].role": "LEADING",
    "servers[1].epoch": "10",
    "servers[1].leader": "None",
    "servers[1].disk": "⟨1.1=-1, 2.10=1⟩ at 3.0",
    "servers[1].up": "True",
    "links[1][2]": "⟨Ack(zxid=2.0), NewLeader(epoch=3)⟩",
    "links[2][1]": "⟨⟩",
    "led": "{1, 3}",
    "a b's": "x",
    "tree": "⟨⟩ at 2.0",
    "files": "⟨1.1=1⟩ (log ⟨1.1=1, 1.2=2⟩, snapshot ⟨⟩ at 0.0)",
    "vote": "LOOKING votes 2 (1.1, epoch 1) in round 3",
    "old": "Stored(log=Log(last=Txn(zxid=Zxid(epoch=1, counter=1), value=-1)), base=0)",
    "long": "⟨1.1=1, 1.2… (2,345 characters)",
}
VALUES = {
    "servers[1].role": "LEADING",
    "servers[1].role == LEADING": "True",
    "servers[1].role != 'LEADING'": "False",
    "not servers[1].leader": "True",
    "servers[1].epoch > 9": "True",
    "servers[1].epoch + 1": "11",
    "2 * servers[1].epoch - 1 - 1": "18",
    "-servers[1].epoch * (1 + 1)": "-20",
    "2.9 < 2.10 <= servers[1].epoch": "True",
    "2 < 2.1 and led": "{1, 3}",
    "len(servers[1].disk)": "2",
    "len(links[2][1]) == 0": "True",
    "servers[1].disk[1]": "2.10=1",
    "links[1][2][0]": "Ack(zxid=2.0)",
    "2.10 in servers[1].disk": "True",
    "2.1 in servers[1].disk": "False",
    "Ack in links[1][2]": "True",
    "3 in led and 2 not in led": "True",
    "2 in led or links[2][1] or servers[1].up": "True",
    "not 3 in led == True": "True",
    "servers[1].leader + 1": "?",
    "servers[1].leader < 1": "?",
    "led[7]": "?",
    "led and servers[1].leader and len(servers[1].leader)": "None",
    "a b's == x": "True",
    "3.0 in servers[1].disk": "False",
    "1.2 in files": "False",
    "len(files)": "1",
    "not tree": "True",
    "2.0 in links[1][2]": "True",
    "LOOKING in vote and 4 not in vote": "True",
    "1.1 in servers[1].leader": "False",
    "old": STATE["old"],
}
# The text of the values does not determine these.
UNDETERMINED = (
    "1.1 in old",
    "len(old)",
    "old == tree",
    "1.3 in long",
    "len(vote)",
    "len(links[1][2][0])",
    "vote[0]",
    "1 in servers[1].disk",
    "3 not in vote",
)
INVALID = (
    "LEADING",
    "servers[1].rol == LEADING",
    "servers[1].role ==",
    "(servers[1].role",
    "servers[1].role servers[1].up",
    "open(servers[1].role)",
    "servers[1].role if 1 else 2",
)


@pytest.mark.parametrize(("text", "value"), VALUES.items())
def test_evaluates_expression(text: str, value: str) -> None:
    assert WatchExpression(text, [*STATE]).evaluate(STATE) == value


@pytest.mark.parametrize("text", UNDETERMINED)
def test_does_not_guess_from_the_text_of_a_value(text: str, golden: Any) -> None:
    expression = WatchExpression(text, [*STATE])
    with pytest.raises(UsageError) as error:
        expression.evaluate(STATE)
    golden(error.value)


@pytest.mark.parametrize("text", INVALID)
def test_rejects_invalid_expression(text: str, golden: Any) -> None:
    with pytest.raises(UsageError) as error:
        WatchExpression(text, [*STATE])
    golden(error.value)


def test_javascript_implementation_agrees(page: Page) -> None:
    script = Path("reports/diagram/expression.js").read_text(encoding="utf-8")
    evaluate = """([text, state]) => {
        try { return compileExpression(text, Object.keys(state))(new Map(Object.entries(state))); }
        catch (error) { return error; }
    }"""
    page.tab.add_script_tag(content=script)
    assert {text: page.tab.evaluate(evaluate, [text, STATE]) for text in VALUES} == VALUES
    assert all(
        isinstance(page.tab.evaluate(evaluate, [text, STATE]), Exception)
        for text in (*INVALID, *UNDETERMINED)
    )
