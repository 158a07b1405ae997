"""The status updates of ``zabcheck validate --follow``, as text and as JSON Lines."""

import json
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from zabcheck.format_versions import RESULT
from zabcheck.reports.commands.validate import build_validation_document
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.reports.text.job_log import escape_json
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.status import format_status_line
from zabcheck.reports.text.status_changes import describe_silence
from zabcheck.traces.event import Recording

if TYPE_CHECKING:
    from zabcheck.traces.results.outcome import Outcome

# The keys that an update shares with the JSON report.
RESULT_KEYS = ("status", "headline", "answer", "problems", "incident", "disruptions", "action", "rejection")


@dataclass(frozen=True)
class StatusUpdate:
    """The status of a followed ensemble at one moment."""

    outcome: Outcome
    # Set while no server has logged for longer than the threshold.
    silent_seconds: float | None = None
    is_last: bool = False

    def format_lines(self) -> list[str]:
        """Return the status with its labelled lines. The command's verdict line describes the last update."""
        lines = [format_status_line(self.outcome), *describe_outcome(self.outcome)[1:]]
        if self.silent_seconds is not None:
            lines[:1] = [f"silent: {describe_silence(self.silent_seconds)}", f"Before that: {lines[0]}"]
        if self.is_last:
            lines = [] if self.silent_seconds is None else lines[:1]
        return [sanitize_line(line) for line in lines]

    def encode(self) -> str:
        """Return one line of JSON. Silence ends a healthy status, but must not clear the alert for any other."""
        result = build_validation_document(self.outcome, Recording(track="recording", seq=0), ())
        document = {
            "event": "end" if self.is_last else "status" if self.silent_seconds is None else "silence",
            "time": datetime.now(UTC).isoformat(timespec="seconds"),
            **{key: value for key, value in result.items() if key in RESULT_KEYS},
            "silent_seconds": self.silent_seconds and round(self.silent_seconds, 1),
            **RESULT.fields,
        }
        if self.silent_seconds is not None and self.outcome.shows_no_fault:
            notice = describe_silence(self.silent_seconds)
            document |= {"status": "silent", "headline": notice, "answer": [notice]}
        return escape_json(json.dumps(document, allow_nan=False).encode()).decode()
