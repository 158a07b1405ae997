"""The run in a file that `check --json` or `simulate --json` wrote."""

from __future__ import annotations

from codecs import BOM_UTF8
from typing import TYPE_CHECKING, Annotated

import msgspec

from zabcheck.checker.counterexample.lifecycle import Lifecycle  # noqa: TC001 - read by msgspec
from zabcheck.checker.errors import UsageError
from zabcheck.checker.result import Step, Trace
from zabcheck.format_versions import RESULT, FormatVersionError
from zabcheck.reports.commands.check_summary import describe_violation

if TYPE_CHECKING:
    from pathlib import Path

NonNegativeInt = Annotated[int, msgspec.Meta(ge=0)]


class StoredTrace(msgspec.Struct):
    """A run as `reports.json` writes it: a `Trace` whose fields of the state are objects."""

    property: str
    arguments: dict[str, str]
    clause: str
    evidence: dict[str, str]
    initial: dict[str, str]
    steps: tuple[Step, ...]
    since: NonNegativeInt | None = None
    cycle_from: NonNegativeInt | None = None
    when: str = ""
    followed: Lifecycle | None = None

    def to_trace(self) -> Trace:
        """The run, without its messages."""
        fields = msgspec.structs.asdict(self)
        fields.update((name, tuple(fields[name].items())) for name in ("evidence", "initial"))
        return Trace(**fields)


class StoredProperty(msgspec.Struct):
    """A property that was asked."""

    sentence: str = ""
    fault: str = ""


class StoredDivergence(msgspec.Struct):
    """A run that real servers took another way, in ``conform --json``."""

    scope: dict[str, int | str]
    trace: StoredTrace
    seed: int


class StoredSimulation(msgspec.Struct):
    """The parameters of the random walks that produced a result."""

    seed: int
    walks: int
    length: int


class StoredResult(msgspec.Struct):
    """The question that a result answers, and the runs that it shows."""

    model: str
    scope: dict[str, int | str]
    variants: tuple[str, ...]
    counterexample: StoredTrace | None
    witness: StoredTrace | None = None
    subject: str = ""
    property_details: dict[str, StoredProperty] = {}
    differences: tuple[StoredDivergence, ...] = ()
    properties: dict[str, str] = {}
    simulation: StoredSimulation | None = None
    store: str = "fingerprint"
    symmetric_states: int | None = None

    @property
    def violation_summary(self) -> str:
        """The fault in a sentence; empty if the run shows that something is possible."""
        if self.counterexample is None:
            return ""
        name = self.counterexample.property
        broken = self.property_details.get(name, StoredProperty())
        return f"{self.subject or self.model} {describe_violation(name, broken.fault, broken.sentence)}"


class _VersionHeader(msgspec.Struct):
    """Decoded first, because a newer format may not match `WrittenResult`."""

    format_version: object = None


def read_result(path: Path) -> StoredResult:
    """The result in a file; a `UsageError` where there is none, or no run in it."""
    try:
        content = path.read_bytes().removeprefix(BOM_UTF8)
        RESULT.require_supported(msgspec.json.decode(content, type=_VersionHeader).format_version)
        read = msgspec.json.decode(content, type=StoredResult)
    except FormatVersionError as error:
        raise UsageError(f"{path}: {error}") from error
    except OSError as error:
        raise UsageError(f"cannot read {path}: {error.strerror}") from error
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise UsageError(f"{path}: this is no result of `zabcheck check --json FILE`: {error}") from error
    if read.counterexample is None and read.witness is None and not read.differences:
        raise UsageError(f"{path}: there is no run in it: nothing was violated, and no goal was to be shown")
    return read
