"""Edits a drawn model as a user might after a check that did not pass."""

import re
from dataclasses import replace

from tests.checker.drawn.oracle import Oracle
from tests.checker.drawn.templates import ASSERTION, SKIPPING_KEYWORDS

# Edits after a violation, as (pattern, replacement). None adds a state.
REPAIRS = (
    (r"fair=(True|False)", "fair='strongly'"),
    (r"(fault|intervention)=True", "fair=True"),
    (r"fair=False", "fault=True"),
    (r"require\(", "require_bound("),
    *((rf"(def t{number}\(.*\n)", r"\1    require(False)\n") for number in range(3)),
)
FINAL = r"@model.final\n.*\n.*\n"
# Each accepts every end. Only the first reads no field.
LENIENT_FINALS = tuple(f"@model.final\ndef final(s):\n    return {body}\n" for body in ("True", "s.g >= 0"))


def remove_violations(draws, source, query):
    """Return a source and a query that leave out the violated properties, and perhaps the inconclusive ones."""
    oracle = Oracle(source)
    answer = oracle.answer(oracle.reselect(query, oracle.selectable))
    verdicts = ("violated", "incomplete") if draws.random() < 0.8 else ("violated",)
    # A goal counts only if it is selected.
    return _leave_out(
        draws, source, query, [name for name in answer.list_with_verdict(*verdicts) if name != "goal"]
    )


def settle_doubts(draws, source, query):
    """Return a source and a query that most often have nothing vacuous, which would hide the later doubts."""
    if draws.random() < 0.6:
        for name in Oracle(source).answer(query).graph.unfired:
            source = re.sub(rf"@model.transition.*\ndef {name}\(.*\n(?: .*\n)+", "", source)
    answer = Oracle(source).answer(query)
    if draws.random() < 0.85:
        vacuous = [name for name in answer.verdicts if answer.is_vacuous(name) and name != "flag"]
        source, query = _leave_out(draws, source, query, vacuous)
    return source, query


def _leave_out(draws, source, query, names):
    for name in names:
        if name == "Deadlock":
            source = re.sub(FINAL, draws.choice(("", "", "", *LENIENT_FINALS)), source)
        elif name == "asserted":
            source = re.sub(r" +checked.check.*\n", "", source).replace(ASSERTION, "")
        else:  # an omitted property stays in the model, where a front end could mistake it for one that holds
            decorator = rf"(@model\.\w+\()(?!.*(?:opt_in|needs))(.*\ndef {name}\()"
            keyword = draws.choice(SKIPPING_KEYWORDS)
            source = re.sub(decorator, rf"\1{keyword}, \2", source)
            source = re.sub(rf"(leads_to\((?!.*(?:opt_in|needs)).*, {name})\b", rf"\1, {keyword}", source)
    return source, replace(query, properties=tuple(name for name in query.properties if name not in names))
