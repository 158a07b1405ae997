"""Recognizes the files that no reader accepted, but that evidently hold a Jepsen history and so rule out a pass."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from zabcheck.formats.streams.preview import read_preview
from zabcheck.traces.readers.jepsen_format import STORE_NAME_PATTERN, decode_text

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

# In bytes. Operations may follow long build output. A compressed file costs more to search.
SEARCHED_BYTES, SEARCHED_COMPRESSED_BYTES = 16 << 20, 1 << 20
# Hidden files, the results of Jepsen's checkers, documents, plots and code. They may quote operations.
OTHER_FILE_PATTERN = re.compile(
    r"^\.|^(?:results|deps)\.edn|^readme"
    r"|\.(?:html?|md|rst|adoc|pdf|svg|png|xml|sarif|clj|py|sh|jar|toml|ya?ml|cfg)(?:\.gz)?$",
    re.IGNORECASE,
)
NAME_PATTERN = re.compile(r"history|jepsen|\.edn(?![a-z])", re.IGNORECASE)
# Only their content makes histories of these: lists of commands, logs that are named after a host, and reports.
AMBIGUOUS_NAME_PATTERN = re.compile(
    r"(?:sh|cli|client|command)[-_.]?history(?!.*\.edn)|\.(?:log|out)(?![a-z])|(?:report|result)s?\.txt$",
    re.IGNORECASE,
)
JSON_REPORT_PATTERN = re.compile(r'"(?:headline|verdict|zabcheck_version)":')
# An invocation in a line of text, in EDN or in JSON.
INVOCATION_PATTERN = re.compile(r'\d[ \t]++:invoke[ \t]++:\w|:type[\s,]++:invoke\b|type"\s*+:\s*+":?invoke"')


def _is_named_like_history(basename: str) -> bool:
    """Return whether the name alone marks a file as a history."""
    is_other = OTHER_FILE_PATTERN.search(basename) or AMBIGUOUS_NAME_PATTERN.search(basename)
    return bool(STORE_NAME_PATTERN.fullmatch(basename) or (NAME_PATTERN.search(basename) and not is_other))


def is_unread_history(source: Source) -> bool:
    """Return whether an unread file is a history, by its name or by an invocation in it."""
    if OTHER_FILE_PATTERN.search(source.basename):
        return False
    preview = read_preview(source, SEARCHED_COMPRESSED_BYTES)
    if _is_named_like_history(source.basename):
        return bool(preview.compression) or not JSON_REPORT_PATTERN.search(decode_text(preview.content))
    if not (preview.is_complete or preview.compression or source.size is None):
        preview = read_preview(source, SEARCHED_BYTES)
    text = decode_text(preview.content).lower()
    is_candidate = ":invoke" in text or ('"invoke"' in text and '"process"' in text)
    return is_candidate and bool(INVOCATION_PATTERN.search(text))
