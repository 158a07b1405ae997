"""Reads the one history among a test's files. Jepsen stores it in several forms, of which the most exact is read.

Parsing every form would multiply the time. A file therefore counts as a copy if it has Jepsen's name and place for one,
and no more results than the file that is read.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE
from zabcheck.input_limits import JEPSEN_HISTORY_SIZE
from zabcheck.traces.readers.jepsen import read_jepsen_history
from zabcheck.traces.readers.jepsen_format import LOGGER, STORE_NAME_PATTERN, JepsenFormat
from zabcheck.traces.readers.logs.saved_forms import open_as_lines

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.results.linearization import RegisterHistory

# Jepsen writes the history of each key again below this folder.
INDEPENDENT_FOLDER = "independent/"
# A complete test has these although they cannot be read: the binary forms, and a log in another layout.
OPAQUE_COPY_PATTERN = re.compile(r".*\.(?:fressian|jepsen)(?:\.\w+)?|jepsen\.log")
_RESULT = r"[ \t]++:(?:ok|fail)[ \t]"
_LINE_PATTERNS = (rf"{LOGGER}[ \t]++\S++{_RESULT}", rf"(?m)^[ \t]*+\S++{_RESULT}")
# As in the reader, a pattern applies only if those before it match nothing.
RESULT_PATTERNS = {
    JepsenFormat.EDN: (r":type[\s,]++:(?:ok|fail)\b",),
    JepsenFormat.JSON: (r'type"\s*+:\s*+":?(?:ok|fail)"',),
    JepsenFormat.TEXT: _LINE_PATTERNS,
    JepsenFormat.LOG: _LINE_PATTERNS,
}


def read_stored_history(
    forms: Mapping[Source, JepsenFormat], unread: Sequence[str], initial: str | None
) -> RegisterHistory:
    """Read the history of which all other files are copies. ``unread`` names the histories that have no known form.

    Raises:
        UsageError: the history is malformed, or some file is not a copy of it.
    """
    if not forms:
        raise _make_unread_error(unread[0])
    stored = {source for source in forms if STORE_NAME_PATTERN.fullmatch(source.basename)}
    first = min(forms, key=lambda source: (source not in stored, source.name.count("/"), forms[source]))
    folder = first.name.removesuffix(first.basename)
    for name in unread:
        base = name.rpartition("/")[2]
        is_copy = STORE_NAME_PATTERN.fullmatch(base) and OPAQUE_COPY_PATTERN.fullmatch(base)
        if not (first in stored and is_copy and name == folder + base):
            raise _make_unread_error(name)
    others = [source for source in forms if source is not first]
    parts = {source for source in others if source.name.startswith(folder + INDEPENDENT_FOLDER)}
    for other in others:
        is_other_form = other.name == folder + other.basename and forms[other] != forms[first]
        if not (other in stored and (is_other_form or other in parts)):
            raise _make_separate_error(first, other)
    history = read_jepsen_history(first, initial)
    has_keys = any(operation.key for operation in history.operations)
    total = _count_results(first, forms[first]) if others else 0
    counts = Counter[tuple[bool, JepsenFormat]]()
    for other in others:
        copy = other in parts, forms[other]  # the keys' histories in one form add up to one copy
        counts[copy] += _count_results(other, forms[other])
        if counts[copy] > total or (other in parts and not has_keys):
            raise _make_separate_error(first, other, ", or the first is incomplete")
    return history


def _count_results(source: Source, form: JepsenFormat) -> int:
    """Return the number of ``ok`` and ``fail`` entries, without parsing them."""
    for pattern in RESULT_PATTERNS[form]:
        count = 0
        with open_as_lines(source) as stream:
            while chunk := stream.read(CHUNK_SIZE) + stream.readline(JEPSEN_HISTORY_SIZE.maximum):
                count += len(re.findall(pattern.encode(), chunk))
        if count:
            return count
    return 0


def _make_separate_error(first: Source, other: Source, alternative: str = "") -> UsageError:
    return UsageError(
        f"'{first.name}' and '{other.name}' are separate Jepsen histories{alternative}",
        hint="name each file as a PATH, and add `--each`",
    )


def _make_unread_error(name: str) -> UnreadableError:
    reason = "the file looks like a history, but is empty or in an unsupported format"
    return UnreadableError(name, None, reason, hint="give the test's history.edn, or remove the file")
