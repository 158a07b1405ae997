"""The marks of every kind of evidence. A file that bears them, but that no reader accepts, rules out a pass.

The marks are looser than the readers' tests, so that they survive a cut, an unknown layout, compression, and
UTF-16 within another file.
"""

import re
from contextlib import suppress
from enum import Enum
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.disk.snapshot import MAGIC as SNAPSHOT_MAGIC
from zabcheck.formats.disk.transaction_log import HEADER_BYTES
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams import snappy
from zabcheck.formats.streams.preview import read_preview
from zabcheck.traces.readers.jepsen_format import STORE_NAME_PATTERN
from zabcheck.traces.readers.supervision import report_reading

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

# A file is searched in windows of this many bytes, which overlap so that no mark is split.
WINDOW_BYTES, OVERLAP_BYTES = 16 << 20, 1 << 16
LOG_NAME_PATTERN = re.compile(r"\.(?:log|out)(?![a-z])", re.IGNORECASE)


class Kind(Enum):
    """A kind of evidence. The value names it in a message."""

    CAPTURE = "a packet capture"
    DATA_FILE = "a transaction log or a snapshot"
    ARCHIVE = "an archive"
    EVENT_FILE = "an event file"
    CLIENT_HISTORY = "a client history"
    JEPSEN_HISTORY = "a Jepsen history"
    STEP_LOG = "a step log"
    ITF_TRACE = "an ITF trace"
    SERVER_LOG = "a server log"
    PROBE = "a probe's output"
    CONFIGURATION = "a zoo.cfg"


class Marks(NamedTuple):
    """The signs of one kind, of which the name, the start or the text suffices."""

    remedy: str
    name: str = ""  # a pattern for the end of the path
    starts: tuple[bytes, ...] = ()
    text: tuple[bytes, ...] = ()  # patterns that must all occur; a literal start makes the search fast


def _match_keys(*keys: bytes) -> tuple[bytes, ...]:
    """Return patterns for keys of JSON, also within a string, or as Python prints them."""
    return tuple(rb"""%b(?<=["']%b)\\?["']\s*:""" % (key, key) for key in keys)


_LINE_START = rb"^[ \t\xbb-\xff]*+"  # with any byte order mark
_COMPRESSED = r"(?:\.(?:gz|bz2|xz|zst|lz4))?$"
_WHOLE_JSON = "save all of it as JSON Lines in UTF-8, without other text"
_WITH_MODEL = "validate it separately, with `--model`"
# In a line of text, in EDN or in JSON.
_INVOCATION = (
    rb"(?is)\d[ \t]++:invoke[ \t]++:\w|:type[\s,]++:invoke\b"
    rb'|process".{0,200}type"\s*+:\s*+":?invoke"|type"\s*+:\s*+":?invoke".{0,200}process"'
)
# A harness's own records may quote a probe within a line.
_SERVER_MODE = (
    rb'(?m)(?:%b(?:Mode:|zk_server_state)|"server_state"\s*+:)\s*+"?(?:leader|follower|observer|standalone|read-only)\b'
    rb"|%bThis ZooKeeper instance is not currently serving" % (_LINE_START, _LINE_START)
)
MARKS = {
    Kind.CAPTURE: Marks(
        "save it as pcap or pcapng",
        name=rf"\.p?cap(?:ng)?[0-9]*{_COMPRESSED}",  # tcpdump numbers the files that it rotates
        # pcap (microseconds and nanoseconds, each in both byte orders) and pcapng.
        starts=(
            b"\xd4\xc3\xb2\xa1",
            b"\xa1\xb2\xc3\xd4",
            b"\x4d\x3c\xb2\xa1",
            b"\xa1\xb2\x3c\x4d",
            b"\n\r\r\n",
        ),
    ),
    Kind.DATA_FILE: Marks(
        "restore its name and its format",
        name=rf"(?:^|/)version-2/log\.[0-9a-f]+{_COMPRESSED}",
        starts=(HEADER_BYTES[:8], SNAPSHOT_MAGIC + HEADER_BYTES[4:8], snappy.MAGIC),
    ),
    # `is_packed` tests the start. The name is for the other formats, such as .tar.lzma or an encrypted archive.
    Kind.ARCHIVE: Marks(
        "unpack it and any archive around it",
        name=r"(?i)\.(?:tar|t[gbxl]z2?|tzst|zip|7z|rar|cpio)(?:\.[^/]*)?$",
    ),
    Kind.EVENT_FILE: Marks(_WHOLE_JSON, text=_match_keys(b"track", b"seq", b"kind")),
    Kind.CLIENT_HISTORY: Marks(_WHOLE_JSON, text=_match_keys(b"client", b"op")),
    Kind.JEPSEN_HISTORY: Marks(
        "give the test's history.edn",
        # The exceptions are lists of commands, logs that are named after a host, and reports.
        name=rf"(?i)(?:^|/)(?:{STORE_NAME_PATTERN.pattern}|(?![^/]*(?:(?:sh|cli|client|command)[-_.]?history(?!.*\.edn)"
        r"|\.(?:log|out|cfg)(?![a-z])|(?:report|result)s?\.txt$))(?=[^/]*(?:history|jepsen|\.edn(?![a-z])))[^/]*)$",
        text=(rb"(?i)invoke", _INVOCATION),
    ),
    # "action" alone is also the key of a harness's list of faults.
    Kind.STEP_LOG: Marks(
        _WITH_MODEL, text=(rb'"action"', rb'(?m)^\W{0,4}\{(?=.*"action"\s*:).*"(?:args|state)"\s*:\s*[{\[]')
    ),
    Kind.ITF_TRACE: Marks(_WITH_MODEL, text=(rb'"states"\s*:\s*\[', rb'"(?:vars|#meta)"\s*:')),
    Kind.SERVER_LOG: Marks(
        "copy it again as plain text", text=(rb"\[myid", rb":\d\d:\d\d.{0,200}\[myid[:=]")
    ),
    Kind.PROBE: Marks(
        "save the output of each probe alone, as plain text",
        text=(rb"Mode:|server_state|This ZooKeeper", _SERVER_MODE),
    ),
    Kind.CONFIGURATION: Marks(
        "save it as zoo.cfg in plain text, with lines such as server.1=HOST:2888:3888",
        text=(rb"server\.\d", rb"(?m)%bserver\.\d+[ \t=:]++\S+:\d+:\d+" % _LINE_START),
    ),
}
# The lines of a log and the members of an archive decide whether it matters; see `unread_logs` and `unread_archives`.
JUDGED_BY_CONTENT = frozenset({Kind.SERVER_LOG, Kind.ARCHIVE})
# These may quote evidence: hidden files, the results of Jepsen's checkers, documents, plots, code and heap dumps.
QUOTING_NAME_PATTERN = re.compile(
    r"^\.|^(?:results|deps)\.edn|^readme"
    r"|\.(?:html?|md|rst|adoc|pdf|svg|png|xml|sarif|clj|py|sh|jar|toml|ya?ml|hprof)(?:\.gz)?$",
    re.IGNORECASE,
)
# So do zabcheck's own results, in JSON or as text.
OWN_RESULT_PATTERN = re.compile(
    rb'\s*\{(?s:(?=.*?"headline":)(?=.*?"(?:status|verdict)":)|'
    rb'(?=.*?"verdict":)(?=.*?"zabcheck_version":))|(?:conforms|violates|inconclusive): '
)


def find_kinds(source: Source) -> list[Kind]:
    """Return the kinds of evidence whose marks a file bears, the most specific first."""
    if QUOTING_NAME_PATTERN.search(source.basename):
        return []
    preview = read_preview(source, WINDOW_BYTES)
    kinds = match_marks(preview.content, source.name)
    if preview.is_complete or preview.compression or _is_own_result(preview.content):
        return kinds
    with suppress(UnreadableError), source.open() as stream:  # evidence may follow long build output
        window = stream.read(WINDOW_BYTES)
        while part := stream.read(WINDOW_BYTES):
            report_reading()
            window = window[-OVERLAP_BYTES:] + part
            kinds += match_marks(window, source.name)
    return [kind for kind in MARKS if kind in kinds]


def _is_own_result(content: bytes) -> bool:
    return OWN_RESULT_PATTERN.match(content.replace(b"\0", b"")) is not None


def match_marks(content: bytes, name: str = "") -> list[Kind]:
    """Return the kinds of evidence whose marks occur in the content or the name."""
    text = content.replace(b"\0", b"")  # NUL pads the characters of UTF-16 and UTF-32
    if _is_own_result(text):
        return []
    kinds = [
        kind
        for kind, marks in MARKS.items()
        if content.startswith(marks.starts)
        or (marks.name and re.search(marks.name, name))
        or (marks.text and all(re.search(pattern, text) for pattern in marks.text))
    ]
    is_log = Kind.SERVER_LOG in kinds or LOG_NAME_PATTERN.search(name.rpartition("/")[2])
    return [kind for kind in kinds if not (is_log and kind is Kind.CONFIGURATION)]  # a log quotes its servers


def make_marked_error(name: str, kind: Kind) -> UnreadableError:
    reason = f"looks like {kind.value}, but is not read; {MARKS[kind].remedy}, or remove it"
    return UnreadableError(name, None, reason)
