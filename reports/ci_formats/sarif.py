"""SARIF 2.1.0 output. It follows the rules of GitHub code scanning, which rejects a file for one invalid result."""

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
_MAX_DESCRIPTION_LENGTH = 1000  # GitHub accepts 1,024 characters


def render_sarif(suites: Sequence[Suite]) -> bytes:
    """Render a SARIF log with one result per failed, undecided or vacuous case, and one rule per case name."""
    reported = [(suite, case) for suite in suites for case in suite.cases if case.level]
    rules = {sanitize_text(case.name): case.description for _, case in reported}
    driver = {
        "name": "zabcheck",
        "version": __version__,
        "rules": [_build_rule(*rule) for rule in rules.items()],
    }
    results = [_build_result(suite, case, list(rules)) for suite, case in reported]
    run: dict[str, Any] = {"tool": {"driver": driver}, "results": results}
    if recordings := [
        {"status": suite.overall_status, "recording": sanitize_text(suite.name)}
        for suite in suites
        if suite.overall_status
    ]:
        run = {"properties": {"recordings": recordings}} | run
    return encode_verbatim(
        {
            "$schema": SCHEMA_URL,
            "version": "2.1.0",
            "runs": [run],
        }
    )


def _build_rule(name: str, description: str) -> dict[str, Any]:
    """Build a SARIF rule. GitHub shows its descriptions as the title and text of an alert."""
    text = {"text": sanitize_line(description or name, _MAX_DESCRIPTION_LENGTH)}
    return {"id": name, "shortDescription": text, "fullDescription": text, "help": text}


def _build_result(suite: Suite, case: Case, rules: list[str]) -> dict[str, Any]:
    """Build the SARIF result of ``case``. Locations inside the checkout are preferred as the primary location."""
    name = sanitize_text(case.name)
    text = "\n".join(filter(None, (f"{case.message} ({suite.name})", case.details)))
    locations = case.locations or (Location(suite.subject or suite.name),)
    locations = tuple(sorted(locations, key=lambda location: relative_to_checkout(location).is_absolute()))
    # SARIF requires related locations to be unique.
    first, *others = dict.fromkeys((_format_uri(location), location.line) for location in locations)
    fingerprint = fingerprint_file_line(Path(sanitize_text(locations[0].file)), locations[0].line)
    return {
        "ruleId": name,
        "ruleIndex": rules.index(name),
        "level": case.level,
        "message": {"text": sanitize_text(text)},
        "locations": [_build_location(*first)],
        "relatedLocations": [_build_location(*other) for other in others],
        "partialFingerprints": {
            "primaryLocationLineHash": fingerprint or _compute_fallback_fingerprint(name, suite.name)
        },
    }


def _format_uri(location: Location) -> str:
    """Return the file's URI, relative to the checkout if possible, since GitHub resolves only relative URIs."""
    file = relative_to_checkout(location)
    return file.as_uri() if file.is_absolute() else quote(str(file))


def _build_location(uri: str, line: int) -> dict[str, Any]:
    return {"physicalLocation": {"artifactLocation": {"uri": uri}, "region": {"startLine": line}}}


def _compute_fallback_fingerprint(*names: str) -> str:
    """Hash ``names`` into a stable fingerprint for a result that has no source line."""
    return hashlib.sha256("\0".join(map(sanitize_text, names)).encode()).hexdigest()[:16] + ":1"
