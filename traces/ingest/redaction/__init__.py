"""Replaces user data with pseudonyms, so that a recording or a report can be shared.

Events are redacted as they are read, so neither rules nor reports see the originals. Redaction works by allow-list:
text is kept only if it is a known phrase, a known name or a protocol number. A pattern may choose the *kind* of a
pseudonym, such as ``host-1`` rather than ``message-1``, but never decides that user text is safe.

`pseudonyms` maps structured values. `phrases` finds known phrases in free text; they are listed in `known_text` and
`java_exceptions`, or extracted from zabcheck's source by `own_text`. `free_text` replaces the remainder, `redactor`
applies a policy to each event field, and `recording` wraps a whole recording.

May import the same packages as `zabcheck.traces.ingest`, and its modules `inputs` and `recording`.
"""

from zabcheck.traces.ingest.redaction.recording import RedactedRecording, redact_recording, redact_stream
from zabcheck.traces.ingest.redaction.redactor import Redactor, redact_error_message

__all__ = ["RedactedRecording", "Redactor", "redact_error_message", "redact_recording", "redact_stream"]
