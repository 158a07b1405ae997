"""The run in a file that `check --json` or `simulate --json` wrote."""

from __future__ import annotations

from codecs import BOM_UTF8
from typing import TYPE_CHECKING, Annotated

import msgspec

from zabcheck.checker.counterexample.lifecycle import Followed  # noqa: TC001 - read by msgspec
from zabcheck.checker.errors import UsageError
from zabcheck.checker.result import Step, Trace
from zabcheck.format_versions import RESULT, FormatVersionError
from zabcheck.reports.commands.check_summary import wrong

if TYPE_CHECKING:
    from pathlib import Path

Count = Annotated[int, msgspec.Meta(ge=0)]


class WrittenTrace(msgspec.Struct):
    """A run as `reports.json` writes it: a `Trace` whose fields of the state are objects."""

    property: str
    arguments: dict[str, str]
    clause: str
    evidence: dict[str, str]
    initial: dict[str, str]
    steps: tuple[Step, ...]
    since: Count | None = None
    cycle_from: Count | None = None
    when: str = ""
    followed: Followed | None = None

    def trace(self) -> Trace:
        """The run, without its messages."""
        fields = msgspec.structs.asdict(self)
        fields.update((name, tuple(fields[name].items())) for name in ("evidence", "initial"))
        return Trace(**fields)


class WrittenProperty(msgspec.Struct):
    """A property that was asked."""

    sentence: str = ""
    fault: str = ""


class WrittenDifference(msgspec.Struct):
    """A run that real servers took another way, in ``conform --json``."""

    scope: dict[str, int | str]
    trace: WrittenTrace
    seed: int


class WrittenSimulation(msgspec.Struct):
    """The parameters of the random walks that produced a result."""

    seed: int
    walks: int
    length: int


class WrittenResult(msgspec.Struct):
    """The question that a result answers, and the runs that it shows."""

    model: str
    scope: dict[str, int | str]
    variants: tuple[str, ...]
    counterexample: WrittenTrace | None
    witness: WrittenTrace | None = None
    subject: str = ""
    property_details: dict[str, WrittenProperty] = {}
    differences: tuple[WrittenDifference, ...] = ()
    properties: dict[str, str] = {}
    simulation: WrittenSimulation | None = None
    store: str = "fingerprint"
    symmetric_states: int | None = None

    @property
    def claim(self) -> str:
        """The fault in a sentence; empty if the run shows that something is possible."""
        if self.counterexample is None:
            return ""
        name = self.counterexample.property
        broken = self.property_details.get(name, WrittenProperty())
        return f"{self.subject or self.model} {wrong(name, broken.fault, broken.sentence)}"


class _Versioned(msgspec.Struct):
    """Decoded first, because a newer format may not match `WrittenResult`."""

    format_version: object = None


def read_result(path: Path) -> WrittenResult:
    """The result in a file; a `UsageError` where there is none, or no run in it."""
    try:
        content = path.read_bytes().removeprefix(BOM_UTF8)
        RESULT.require_supported(msgspec.json.decode(content, type=_Versioned).format_version)
        read = msgspec.json.decode(content, type=WrittenResult)
    except FormatVersionError as error:
        raise UsageError(f"{path}: {error}") from error
    except OSError as error:
        raise UsageError(f"cannot read {path}: {error.strerror}") from error
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise UsageError(f"{path}: this is no result of `zabcheck check --json FILE`: {error}") from error
    if read.counterexample is None and read.witness is None and not read.differences:
        raise UsageError(f"{path}: there is no run in it: nothing was violated, and no goal was to be shown")
    return read
