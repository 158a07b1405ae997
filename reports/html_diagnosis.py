"""Renders labelled lines, recovery plans and commands as HTML, for the reports and the explorer.

A page that shows the result needs ``diagnosis.css`` and ``copy.js``.
"""

from collections.abc import Iterable, Sequence
from itertools import groupby
from typing import TYPE_CHECKING

from markupsafe import Markup

from zabcheck.reports.commands.validate import list_closing_fields
from zabcheck.reports.diagram.page import TEMPLATES
from zabcheck.reports.text.answer import list_answer_lines
from zabcheck.reports.text.plan_steps import StepText

if TYPE_CHECKING:
    from zabcheck.reports.text.plan_steps import AnswerLine
    from zabcheck.traces.results.outcome import Outcome


def render_diagnosis(outcome: Outcome, names: Sequence[str]) -> Markup:
    """Return the lines that the terminal has for the recording at the paths ``names``, with every plan."""
    return render_lines([*list_answer_lines(outcome, names), *list_closing_fields(outcome, names)])


def render_lines(lines: Iterable[AnswerLine]) -> Markup:
    """Return the lines as a list of terms, in which the steps of each procedure are numbered."""
    groups = groupby(lines, key=lambda line: isinstance(line[1], StepText))
    template = TEMPLATES.get_template("diagnosis.html")
    return Markup(template.render(groups=[(are_steps, [*each]) for are_steps, each in groups]))  # noqa: S704 - escaped
