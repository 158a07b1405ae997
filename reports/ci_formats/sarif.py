"""Suites as SARIF 2.1.0, by the rules of GitHub's code scanning, which refuses a whole file for one result."""

from __future__ import annotations

import hashlib
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from zabcheck import __version__
from zabcheck.reports.ci_formats.sarif_fingerprint import fingerprint
from zabcheck.reports.ci_formats.source_location import Location, in_checkout
from zabcheck.reports.json import encode_verbatim
from zabcheck.reports.text.sanitize import bounded, passage

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.reports.ci_formats.suite import Case, Suite

SCHEMA = "https://json.schemastore.org/sarif-2.1.0.json"
_LONGEST_DESCRIPTION = 1000
"""Characters of the description of a rule, of which GitHub takes 1,024."""


def sarif(suites: Sequence[Suite]) -> bytes:
    """Suites as a log with one run: a result for each case with a problem, a rule for each name of such a case."""
    shown = [(suite, case) for suite in suites for case in suite.cases if case.level]
    rules = {passage(case.name): case.about for _, case in shown}
    driver = {"name": "zabcheck", "version": __version__, "rules": [_rule(*rule) for rule in rules.items()]}
    results = [_result(suite, case, list(rules)) for suite, case in shown]
    return encode_verbatim(
        {"$schema": SCHEMA, "version": "2.1.0", "runs": [{"tool": {"driver": driver}, "results": results}]}
    )


def _rule(name: str, about: str) -> dict[str, Any]:
    """A rule with the descriptions that GitHub shows as the title and the text of an alert."""
    text = {"text": bounded(about or name, _LONGEST_DESCRIPTION)}
    return {"id": name, "shortDescription": text, "fullDescription": text, "help": text}


def _result(suite: Suite, case: Case, rules: list[str]) -> dict[str, Any]:
    name = passage(case.name)
    text = "\n".join(filter(None, (f"{case.message} ({suite.name})", case.details)))
    places = case.locations or (Location(suite.asked or suite.name),)
    places = tuple(sorted(places, key=lambda at: in_checkout(at).is_absolute()))
    first, *others = dict.fromkeys((_uri(at), at.line) for at in places)  # related locations are a set
    known = fingerprint(Path(passage(places[0].file)), places[0].line) or _digest(name, suite.name)
    return {
        "ruleId": name,
        "ruleIndex": rules.index(name),
        "level": case.level,
        "message": {"text": passage(text)},
        "locations": [_location(*first)],
        "relatedLocations": [_location(*place) for place in others],
        "partialFingerprints": {"primaryLocationLineHash": known},
    }


def _uri(at: Location) -> str:
    """The address of a file, relative to the checkout where it is in that: GitHub knows no others."""
    file = in_checkout(at)
    return file.as_uri() if file.is_absolute() else quote(str(file))


def _location(uri: str, line: int) -> dict[str, Any]:
    return {"physicalLocation": {"artifactLocation": {"uri": uri}, "region": {"startLine": line}}}


def _digest(*words: str) -> str:
    """The fingerprint of a result that is about no line: it is the same for the same question."""
    return hashlib.sha256("\0".join(map(passage, words)).encode()).hexdigest()[:16] + ":1"
