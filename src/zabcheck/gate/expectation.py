"""The expectation of a check, and its comparison with a result."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.model.properties import MODEL_GLOSSARY

if TYPE_CHECKING:
    from zabcheck.reports.ci_formats.suite import Status

EXPECTATION_PATTERNS = {
    "check": {
        "holds": "holds",
        "violated by PROPERTY": r"violated by (\S+)",
        "reaches GOAL": r"reaches (\S+)",
    },
    "validate": {"conforms": "conforms", "violates PROPERTY": r"violates (\S+)"},
}
"""The expectations that each command can have: as they are written, and as patterns."""


@dataclass(frozen=True)
class Expectation:
    """The result that a check must have; ``name`` is of a property or goal, where one is named."""

    form: str
    name: str = ""

    def __str__(self) -> str:
        return f"{self.form.rpartition(' ')[0]} {self.name}" if self.name else self.form

    @property
    def arguments(self) -> tuple[str, ...]:
        """The options that ask for this alone: the property, and for a goal a run that reaches it."""
        if self.form == "violated by PROPERTY":
            return ("--property", self.name)
        if self.form == "reaches GOAL":
            return ("--property", self.name, "--witness", self.name)
        return ()

    def evaluate(self, result: dict[str, Any]) -> tuple[Status, str]:
        """Compare with ``result``, the JSON of the command: passed or not, and the result in a few words."""
        verdict, aliases = result["verdict"], result.get("property_aliases") or {}
        properties = {name: found for name, found in result["properties"].items() if name not in aliases}
        incident, (first, *_) = result.get("incident") or {}, result.get("answer") or ("",)
        if verdict == self.form == "conforms" and (incident.get("loss") or incident.get("out")):
            return "failed" if incident["loss"] else "passed", f"{verdict}: {first}"
        of_name = properties.get(MODEL_GLOSSARY.present(aliases.get(self.name, self.name), properties))
        if verdict == self.form or (of_name in ("violated", "unreached") and self._expects_violation):
            return "passed", str(verdict) if verdict == self.form else f"{self.name} is {of_name}"
        if self.form == "reaches GOAL" and of_name == "reached":
            return "passed", f"{self.name} is reached"
        if verdict in ("incomplete", "inconclusive"):
            return "undecided", result["reason"] or verdict
        violated = [name for name, found in properties.items() if found == "violated"]
        if verdict in ("violated", "violates") and violated:
            return "failed", f"{', '.join(violated)} violated"
        unreached = [name for name, found in properties.items() if found == "unreached"]
        if verdict == "violated" and unreached:
            return "failed", f"{', '.join(unreached)} reached in no state"
        if of_name:
            return "failed", f"{self.name} {of_name}" if of_name == "holds" else f"{self.name} is {of_name}"
        return "failed", str(verdict)

    @property
    def _expects_violation(self) -> bool:
        return self.form in ("violated by PROPERTY", "violates PROPERTY")


def parse_expectation(command: str, text: object) -> Expectation:
    """The expectation that ``text`` states for a ``command``."""
    for form, pattern in EXPECTATION_PATTERNS[command].items():
        if isinstance(text, str) and (found := re.fullmatch(pattern, text)):
            return Expectation(form, *found.groups())
    forms = ", ".join(f'"{form}"' for form in EXPECTATION_PATTERNS[command])
    raise UsageError(f"expect is one of {forms}, not {text!r}")
