"""Writing to standard output and to files, with every I/O failure converted to a `UsageError`.

While a command runs, a failure of one output is deferred, so that the result still reaches the other outputs.
"""

import codecs
import io
import os
import sys
from contextlib import contextmanager, suppress
from contextvars import ContextVar
lazy from pathlib import Path

from zabcheck.checker.errors import CheckerError, UsageError
lazy from zabcheck.reports.files.atomic_file import OutputFile
lazy from zabcheck.reports.text.job_log import escape_json, escape_line

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping
    from typing import BinaryIO, TextIO

    from zabcheck.reports.files.atomic_directory import OutputDirectory


_STDOUT_CLOSED = "cannot write the result: standard output is closed"

# The write errors of the running command; None outside `collect_write_errors`.
_deferred_errors: ContextVar[list[UsageError] | None] = ContextVar("deferred_errors", default=None)

_ASCII_FALLBACKS = str.maketrans(
    {
        "⟨": "<",
        "⟩": ">",
        "→": "->",
        "…": "...",
        "·": "-",
        "×": "x",
        "✓": "+",
        "✗": "x",
        # No ":" or "#": the substitution follows the escaping of workflow commands.
        **dict(zip("▁▂▃▄▅▆▇█", "..--||@@", strict=True)),
    }
)


def _replace_with_ascii(error: UnicodeError) -> tuple[str, int]:
    """Handle an encoding error by substituting ASCII look-alikes, or ``?`` for characters that have none."""
    if not isinstance(error, UnicodeEncodeError):
        raise error
    text = error.object[error.start : error.end].translate(_ASCII_FALLBACKS)
    return text.encode("ascii", "replace").decode(), error.end


def enable_ascii_fallback(stream: TextIO) -> None:
    """Make ``stream`` substitute ASCII for characters that it cannot encode, instead of raising."""
    codecs.register_error("zabcheck-plain", _replace_with_ascii)
    if isinstance(stream, io.TextIOWrapper):
        stream.reconfigure(errors="zabcheck-plain")


@contextmanager
def collect_write_errors() -> Iterator[None]:
    """Run a command to its end, then raise one `UsageError` for all outputs that it could not write."""
    errors: list[UsageError] = []
    token = _deferred_errors.set(errors)
    try:
        yield
    except CheckerError as error:
        if not errors:
            raise
        raise UsageError(_join_messages([*errors, error]), hint=error.hint) from error
    finally:
        _deferred_errors.reset(token)
    if errors:
        raise UsageError(_join_messages(errors), hint=errors[0].hint)


def _join_messages(errors: Iterable[CheckerError]) -> str:
    return "; ".join(dict.fromkeys(error.message for error in errors))


def defer_error(error: UsageError) -> None:
    """Report ``error`` when the running command ends. Outside `collect_write_errors`, raise it at once."""
    if (errors := _deferred_errors.get()) is None:
        raise error
    errors.append(error)


@contextmanager
def continue_on_error() -> Iterator[None]:
    """Defer a `UsageError` from the block, which writes one of several outputs."""
    try:
        yield
    except UsageError as error:
        defer_error(error)


def print_lines(lines: Iterable[str]) -> bool:
    """Print lines with control characters and workflow commands escaped; return whether they were written."""
    with open_stdout() as stream:
        stream.writelines(f"{escape_line(line)}\n" for line in lines)
        stream.flush()
        return stream is sys.stdout
    return False


def print_annotations(commands: str) -> None:
    """Print zabcheck's own workflow commands on standard error, without the escaping of `print_stderr`."""
    if sys.stderr is not None:
        with suppress(OSError, ValueError):
            sys.stderr.write(commands)
            sys.stderr.flush()


@contextmanager
def open_stdout() -> Iterator[TextIO]:
    """Yield standard output and flush it afterwards. A failure ends the block and is passed to `defer_error`.

    A broken pipe (``| head``) is no error. Print untrusted text through a console or with `print_lines`.
    """
    if sys.stdout is None:
        defer_error(UsageError(_STDOUT_CLOSED))
        yield io.StringIO()
        return
    try:
        yield sys.stdout
        sys.stdout.flush()
    except BrokenPipeError:
        _redirect_stdout_to_devnull()
    except OSError as error:
        _redirect_stdout_to_devnull()
        defer_error(UsageError(f"cannot write to standard output: {error.strerror or error}"))


def _redirect_stdout_to_devnull() -> None:
    """Redirect standard output to /dev/null, so that the flush at interpreter exit does not fail again."""
    with suppress(OSError, ValueError):
        if sys.stdout.fileno() == 1:
            os.dup2(os.open(os.devnull, os.O_WRONLY), 1)


def discard_unwritten_stderr() -> None:
    """Drop the messages that standard error rejects. Otherwise the flush at exit would change the status to 120."""
    try:
        if sys.stderr is not None:
            sys.stderr.flush()
    except OSError, ValueError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), 2)


def check_destination(name: str | None, option: str) -> OutputFile | None:
    """Return the output file ``name`` after checking that it is writable, or None if ``option`` was not given."""
    if name is None:
        return None
    target = OutputFile(name)
    try:
        target.check_writable()
    except (OSError, ValueError) as error:
        raise UsageError(f"{option}: cannot write '{name}': {_describe_error(error)}") from error
    return target


def require_writable_folder(target: OutputDirectory, option: str) -> None:
    """Raise a `UsageError` unless the output directory given by ``option`` can be written."""
    try:
        target.check_writable()
    except (OSError, ValueError) as error:
        raise UsageError(f"{option}: cannot write '{target.name}': {_describe_error(error)}") from error


def require_empty(folder: Path, option: str) -> None:
    """Raise a `UsageError` if ``folder`` exists and has any content."""
    if folder.is_dir() and any(folder.iterdir()):
        raise UsageError(
            f"{option}: directory '{folder}' is not empty", hint="choose a new or empty directory"
        )


@contextmanager
def open_empty_folder(name: str, option: str) -> Iterator[Path]:
    """Yield the directory ``name``, which must be new or empty. An `OSError` in the block becomes a `UsageError`."""
    folder = Path(name)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        require_empty(folder, option)
        yield folder
    except OSError as error:
        raise UsageError(f"{option}: cannot write '{name}': {_describe_error(error)}") from error


def write_file(target: OutputFile, data: bytes) -> None:
    """Write ``data`` to a file or to standard output, raising `UsageError` on failure."""
    if target.is_standard_output:
        with open_stdout() as stream:
            if stream is sys.stdout:
                target.write(data)
        return
    try:
        target.write(data)
    except OSError as error:
        raise UsageError(f"cannot write '{target.name}': {_describe_error(error)}") from error


def write_folder(target: OutputDirectory, files: Mapping[str, bytes]) -> None:
    """Replace the directory's contents with ``files``, keyed by name, raising `UsageError` on failure."""
    try:
        target.write(files)
    except OSError as error:
        raise UsageError(f"cannot write '{target.name}': {_describe_error(error)}") from error


@contextmanager
def open_stream(target: OutputFile) -> Iterator[BinaryIO]:
    """Yield a stream for JSON Lines that are too large to build in memory. A broken pipe is ignored."""
    if target.is_standard_output and sys.stdout is None:
        raise UsageError(_STDOUT_CLOSED)
    try:
        with target.open() as stream:
            yield _JsonLinesEscaper(stream) if target.is_standard_stream else stream  # type: ignore[misc]
    except OSError as error:
        if target.is_standard_output:
            _redirect_stdout_to_devnull()
        if not isinstance(error, BrokenPipeError):
            raise UsageError(f"cannot write '{target.name}': {_describe_error(error)}") from error


class _JsonLinesEscaper:
    """A stream that makes JSON safe to print. Each write must consist of whole lines."""

    def __init__(self, stream: BinaryIO) -> None:
        self._stream = stream

    def write(self, lines: bytes) -> None:
        self._stream.write(escape_json(lines))


def _describe_error(error: Exception) -> str:
    return (isinstance(error, OSError) and error.strerror) or str(error)
