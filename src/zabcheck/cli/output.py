"""Writing to standard output and to files, with every I/O failure converted to a `UsageError`."""

from __future__ import annotations

import codecs
import io
import os
import sys
from contextlib import contextmanager

from zabcheck.checker.errors import UsageError

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path
    from typing import BinaryIO, TextIO

    from zabcheck.reports.files.atomic_directory import OutputDirectory
    from zabcheck.reports.files.atomic_file import OutputFile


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
        **dict(zip("▁▂▃▄▅▆▇█", "..::||##", strict=True)),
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
def open_stdout() -> Iterator[TextIO]:
    """Yield standard output and flush it afterwards. A broken pipe (``| head``) silently ends the block."""
    if sys.stdout is None:
        raise UsageError("cannot write the result: standard output is closed")
    try:
        yield sys.stdout
        sys.stdout.flush()
    except BrokenPipeError:
        _redirect_stdout_to_devnull()
    except OSError as error:
        _redirect_stdout_to_devnull()
        raise UsageError(f"cannot write to standard output: {error.strerror or error}") from error


def _redirect_stdout_to_devnull() -> None:
    """Redirect standard output to /dev/null, so that the flush at interpreter exit does not fail again."""
    try:
        if sys.stdout.fileno() == 1:
            os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    except (OSError, ValueError):
        pass


def check_destination(name: str | None, option: str) -> OutputFile | None:
    """Return the output file ``name`` after checking that it is writable, or None if ``option`` was not given."""
    if name is None:
        return None
    from zabcheck.reports.files.atomic_file import OutputFile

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
    from pathlib import Path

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
        with open_stdout():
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
    """Yield a binary stream to ``target``, for output too large to build in memory. A broken pipe is ignored."""
    try:
        with target.open() as stream:
            yield stream
    except BrokenPipeError:
        _redirect_stdout_to_devnull()
    except OSError as error:
        raise UsageError(f"cannot write '{target.name}': {_describe_error(error)}") from error


def _describe_error(error: Exception) -> str:
    return (isinstance(error, OSError) and error.strerror) or str(error)
