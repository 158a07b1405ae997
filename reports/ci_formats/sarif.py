"""SARIF 2.1.0 output. It follows the rules of GitHub code scanning, which rejects a file for one invalid result."""

import hashlib
import re
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from zabcheck import __version__
from zabcheck.reports.ci_formats.sarif_fingerprint import read_fingerprints
from zabcheck.reports.ci_formats.source_location import make_path_resolver
from zabcheck.reports.json import encode_verbatim
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_text

if TYPE_CHECKING:
    from zabcheck.reports.ci_formats.sarif_fingerprint import LineFingerprints
    from zabcheck.reports.ci_formats.source_location import PathResolver
    from zabcheck.reports.ci_formats.suite import Case, Suite

SCHEMA_URL = "https://json.schemastore.org/sarif-2.1.0.json"
_MAX_DESCRIPTION_LENGTH = (
    1000  # GitHub accepts 1,024 characters, which leaves room for the note of a truncation
)
_CACHED_FILES = 8
# The middle of an embedded link, or an escape sequence of link text.
_LINK_SYNTAX = re.compile(r"\]\(|\\[\\\[\]]")


def render_sarif(suites: Sequence[Suite]) -> bytes:
    """Render a SARIF log with one result per annotated case, and one rule per case name."""
    reported = [(suite, case) for suite in suites for case in suite.annotated_cases]
    rules = {sanitize_text(case.name): case.description for _, case in reported}
    driver = {
        "name": "zabcheck",
        "version": __version__,
        "rules": [_build_rule(*rule) for rule in rules.items()],
    }
    indexes = {name: index for index, name in enumerate(rules)}
    resolve, read_cached = make_path_resolver(), lru_cache(_CACHED_FILES)(read_fingerprints)
    results = [_build_result(suite, case, indexes, resolve, read_cached) for suite, case in reported]
    run: dict[str, Any] = {"tool": {"driver": driver}, "results": results}
    if notes := [_build_notification(suite, text) for suite in suites for text in suite.remarks]:
        run["invocations"] = [{"executionSuccessful": True, "toolExecutionNotifications": notes}]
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


def _build_notification(suite: Suite, text: str) -> dict[str, Any]:
    return {"level": "note", "message": {"text": _escape_message(sanitize_text(f"{text} ({suite.name})"))}}


def _escape_message(text: str) -> str:
    """Escape placeholders (SARIF 2.1.0, section 3.11.5) and embedded links (section 3.11.6).

    Some viewers show a backslash outside a link, so brackets are escaped only in a message that could be misread.
    """
    if _LINK_SYNTAX.search(text):
        text = re.sub(r"[\\\[\]]", r"\\\g<0>", text)
    return text.replace("{", "{{").replace("}", "}}")


def _build_rule(name: str, description: str) -> dict[str, Any]:
    """Build a SARIF rule. GitHub shows its descriptions as the title and text of an alert."""
    escaped = _escape_message(sanitize_line(description or name, _MAX_DESCRIPTION_LENGTH))
    if len(escaped) > _MAX_DESCRIPTION_LENGTH:  # escaping at most doubles the length
        escaped = _escape_message(sanitize_line(description or name, _MAX_DESCRIPTION_LENGTH // 2))
    text = {"text": escaped}
    return {"id": name, "shortDescription": text, "fullDescription": text, "help": text}


def _build_result(
    suite: Suite,
    case: Case,
    rule_indexes: Mapping[str, int],
    resolve: PathResolver,
    read_file: Callable[[Path], LineFingerprints | None],
) -> dict[str, Any]:
    """Build the SARIF result of ``case``. Locations inside the checkout are preferred as the primary location."""
    name = sanitize_text(case.name)
    text = "\n".join(filter(None, (f"{case.message} ({suite.name})", case.details)))
    locations = case.locations or (suite.default_location,)
    locations = tuple(sorted(locations, key=lambda location: resolve(location).is_absolute()))
    # SARIF requires related locations to be unique.
    first, *others = dict.fromkeys((_format_uri(resolve(location)), location.line) for location in locations)
    fingerprints = read_file(Path(sanitize_text(locations[0].file)))
    fingerprint = fingerprints.compute(locations[0].line) if fingerprints else None
    return {
        "ruleId": name,
        "ruleIndex": rule_indexes[name],
        "level": case.level,
        "message": {"text": _escape_message(sanitize_text(text))},
        "locations": [_build_location(*first)],
        "relatedLocations": [_build_location(*other) for other in others],
        "partialFingerprints": {
            "primaryLocationLineHash": fingerprint or _compute_fallback_fingerprint(name, suite.name)
        },
    }


def _format_uri(file: Path) -> str:
    """Return the file's URI. A path inside the checkout stays relative, since GitHub resolves only relative URIs."""
    return file.as_uri() if file.is_absolute() else quote(str(file))


def _build_location(uri: str, line: int) -> dict[str, Any]:
    return {"physicalLocation": {"artifactLocation": {"uri": uri}, "region": {"startLine": line}}}


def _compute_fallback_fingerprint(*names: str) -> str:
    """Hash ``names`` into a stable fingerprint for a result that has no source line."""
    return hashlib.sha256("\0".join(map(sanitize_text, names)).encode()).hexdigest()[:16] + ":1"
