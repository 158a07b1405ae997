"""Suites in the formats that CI services show: files by the options that ask for them, and annotations of GitHub."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.junit import junit
from zabcheck.reports.ci_formats.markdown import markdown
from zabcheck.reports.ci_formats.sarif import sarif
from zabcheck.reports.ci_formats.source_location import in_checkout
from zabcheck.reports.text.sanitize import passage

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.reports.ci_formats.suite import Case, Suite

FILES = {"junit": junit, "sarif": sarif, "markdown": markdown}

_LONGEST = 4000
"""Characters of an annotation, which stands beside a line of a file."""


def github_annotations(suites: Sequence[Suite]) -> str:
    """A line for each case that failed, is undecided or is vacuous."""
    return "".join(
        f"::{case.level} {_place(case)}title={_attribute(_title(case))}"
        f"::{_command(passage(_text(suite, case), _LONGEST))}\n"
        for suite in suites
        for case in suite.cases
        if case.level
    )


def _title(case: Case) -> str:
    return f"{case.name}: {'vacuous' if case.vacuous else case.status}"


def _text(suite: Suite, case: Case) -> str:
    return "\n\n".join(filter(None, (f"{case.message} ({suite.name})", case.details)))


def _place(case: Case) -> str:
    """The first place in the checkout: GitHub knows no others."""
    files = ((in_checkout(at), at.line) for at in case.locations)
    return next((f"file={_attribute(str(f))},line={n}," for f, n in files if not f.is_absolute()), "")


def _command(text: str) -> str:
    return text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")


def _attribute(text: str) -> str:
    return _command(passage(text, _LONGEST)).replace(":", "%3A").replace(",", "%2C")
