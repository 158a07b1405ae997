"""Writing to standard output and to report files, with every failure turned into one line."""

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
    if not isinstance(error, UnicodeEncodeError):
        raise error
    text = error.object[error.start : error.end].translate(_ASCII_FALLBACKS)
    return text.encode("ascii", "replace").decode(), error.end


def enable_ascii_fallback(stream: TextIO) -> None:
    """Let ``stream`` substitute characters it cannot encode instead of raising."""
    codecs.register_error("zabcheck-plain", _replace_with_ascii)
    if isinstance(stream, io.TextIOWrapper):
        stream.reconfigure(errors="zabcheck-plain")


@contextmanager
def open_stdout() -> Iterator[TextIO]:
    """Standard output, flushed at the end. A reader that went away (``| head``) is not an error."""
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
    """Point standard output at nothing, so that the interpreter does not fail again when it ends."""
    try:
        if sys.stdout.fileno() == 1:
            os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    except (OSError, ValueError):
        pass


def check_destination(name: str | None, option: str) -> OutputFile | None:
    """The file that ``option`` names, after making sure that it can be written."""
    if name is None:
        return None
    from zabcheck.reports.files.atomic_file import OutputFile

    where = OutputFile(name)
    try:
        where.check_writable()
    except (OSError, ValueError) as error:
        raise UsageError(f"{option}: cannot write {name}: {_describe_error(error)}") from error
    return where


def require_writable_folder(where: OutputDirectory, option: str) -> None:
    """Make sure that the folder for evidence that ``option`` names can be written."""
    try:
        where.check_writable()
    except (OSError, ValueError) as error:
        raise UsageError(f"{option}: cannot write {where.name}: {_describe_error(error)}") from error


def require_empty(folder: Path, option: str) -> None:
    """Raise a `UsageError` if ``folder`` exists and has any content."""
    if folder.is_dir() and any(folder.iterdir()):
        raise UsageError(f"{option}: {folder} is not empty; take another folder, or remove it")


@contextmanager
def open_empty_folder(name: str, option: str) -> Iterator[Path]:
    """The folder that ``option`` names, to write to: a new one, or one with nothing in it."""
    from pathlib import Path

    folder = Path(name)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        require_empty(folder, option)
        yield folder
    except OSError as error:
        raise UsageError(f"{option}: cannot write {name}: {_describe_error(error)}") from error


def write_file(where: OutputFile, data: bytes) -> None:
    """Write a report."""
    if where.is_standard_output:
        with open_stdout():
            where.write(data)
        return
    try:
        where.write(data)
    except OSError as error:
        raise UsageError(f"cannot write {where.name}: {_describe_error(error)}") from error


def write_folder(where: OutputDirectory, files: Mapping[str, bytes]) -> None:
    """Write a folder of files."""
    try:
        where.write(files)
    except OSError as error:
        raise UsageError(f"cannot write {where.name}: {_describe_error(error)}") from error


@contextmanager
def open_stream(where: OutputFile) -> Iterator[BinaryIO]:
    """A stream to ``where``, for what is too long to be made first."""
    try:
        with where.open() as stream:
            yield stream
    except BrokenPipeError:
        _redirect_stdout_to_devnull()
    except OSError as error:
        raise UsageError(f"cannot write {where.name}: {_describe_error(error)}") from error


def _describe_error(error: Exception) -> str:
    return (isinstance(error, OSError) and error.strerror) or str(error)
