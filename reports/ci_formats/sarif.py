"""Suites as SARIF 2.1.0, by the rules of GitHub's code scanning, which refuses a whole file for one result."""

from __future__ import annotations

import hashlib
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from zabcheck import __version__
from zabcheck.reports.ci_formats.sarif_fingerprint import fingerprint_file_line
from zabcheck.reports.ci_formats.source_location import Location, relative_to_checkout
from zabcheck.reports.json import encode_verbatim
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_text

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.reports.ci_formats.suite import Case, Suite

SCHEMA_URL = "https://json.schemastore.org/sarif-2.1.0.json"
_MAX_DESCRIPTION_LENGTH = 1000
"""Characters of the description of a rule, of which GitHub takes 1,024."""


def render_sarif(suites: Sequence[Suite]) -> bytes:
    """Suites as a log with one run: a result for each case with a problem, a rule for each name of such a case."""
    shown = [(suite, case) for suite in suites for case in suite.cases if case.level]
    rules = {sanitize_text(case.name): case.description for _, case in shown}
    driver = {
        "name": "zabcheck",
        "version": __version__,
        "rules": [_build_rule(*rule) for rule in rules.items()],
    }
    results = [_build_result(suite, case, list(rules)) for suite, case in shown]
    return encode_verbatim(
        {
            "$schema": SCHEMA_URL,
            "version": "2.1.0",
            "runs": [{"tool": {"driver": driver}, "results": results}],
        }
    )


def _build_rule(name: str, about: str) -> dict[str, Any]:
    """A rule with the descriptions that GitHub shows as the title and the text of an alert."""
    text = {"text": sanitize_line(about or name, _MAX_DESCRIPTION_LENGTH)}
    return {"id": name, "shortDescription": text, "fullDescription": text, "help": text}


def _build_result(suite: Suite, case: Case, rules: list[str]) -> dict[str, Any]:
    name = sanitize_text(case.name)
    text = "\n".join(filter(None, (f"{case.message} ({suite.name})", case.details)))
    places = case.locations or (Location(suite.subject or suite.name),)
    places = tuple(sorted(places, key=lambda at: relative_to_checkout(at).is_absolute()))
    first, *others = dict.fromkeys((_format_uri(at), at.line) for at in places)  # related locations are a set
    known = fingerprint_file_line(
        Path(sanitize_text(places[0].file)), places[0].line
    ) or _compute_fallback_fingerprint(name, suite.name)
    return {
        "ruleId": name,
        "ruleIndex": rules.index(name),
        "level": case.level,
        "message": {"text": sanitize_text(text)},
        "locations": [_build_location(*first)],
        "relatedLocations": [_build_location(*place) for place in others],
        "partialFingerprints": {"primaryLocationLineHash": known},
    }


def _format_uri(at: Location) -> str:
    """The address of a file, relative to the checkout where it is in that: GitHub knows no others."""
    file = relative_to_checkout(at)
    return file.as_uri() if file.is_absolute() else quote(str(file))


def _build_location(uri: str, line: int) -> dict[str, Any]:
    return {"physicalLocation": {"artifactLocation": {"uri": uri}, "region": {"startLine": line}}}


def _compute_fallback_fingerprint(*words: str) -> str:
    """The fingerprint of a result that is about no line: it is the same for the same question."""
    return hashlib.sha256("\0".join(map(sanitize_text, words)).encode()).hexdigest()[:16] + ":1"
