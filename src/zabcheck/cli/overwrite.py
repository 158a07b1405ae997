"""Refuse a command line whose outputs would destroy an input or another of the user's files.

The check runs before every command, and before earlier reports are removed, so a refusal leaves all files unchanged.

======================================================  ======================================================
Option                                                  May replace
======================================================  ======================================================
--json, --junit, --sarif, --markdown, --html, --charts  a report
--export, --record                                      a report, or a trace written by either option
--output                                                a report, a graph, or the output of ``trace``
--write-test                                            a report, or a test without added functions or classes
--checkpoint                                            a checkpoint
--evidence                                              an evidence directory that contains no other data
--data of ``replay``, --smtlib                          an empty directory
--data of ``run``                                       the configuration of an ensemble that ``run`` created
======================================================  ======================================================

A pipe or a device is always written. `classify_file` decides which empty and placeholder files may be replaced.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import combinations
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.output import require_empty
from zabcheck.cli.paths import FILE_OUTPUTS
from zabcheck.reports.file_kind import FileKind, classify_file
from zabcheck.reports.files.atomic_directory import OutputDirectory
from zabcheck.reports.files.atomic_file import STANDARD_STREAMS, OutputFile

if TYPE_CHECKING:
    from zabcheck.cli.paths import CommandPaths

# Files in an evidence folder that are not reports, but are removed with it.
_EVIDENCE_EXTRAS = (".gitignore", "README.txt", "events.jsonl", ".DS_Store")


def require_safe_outputs(paths: CommandPaths) -> None:
    """Raise a `UsageError` unless every output is new, or replaces only an earlier output that is not an input."""
    _require_distinct(paths.outputs)
    for option, name in paths.outputs:
        inputs = [path for source, path in paths.inputs if (source, option) != ("--resume", "--checkpoint")]
        try:
            if option in FILE_OUTPUTS:
                _check_file(option, name, inputs)
            elif option == "--evidence":
                _check_evidence(name, inputs)
            elif paths.command != "run":  # `run` reuses the folder of its own ensemble, and checks it itself.
                require_empty(Path(name), option)
        except FileNotFoundError:
            continue  # Another MPI rank has just removed the earlier report.
        except OSError as error:
            raise UsageError(f"{option}: cannot write '{name}': {error.strerror or error}") from error


def _require_distinct(outputs: Sequence[tuple[str, str]]) -> None:
    """Raise a `UsageError` if two options write the same file, or an output is inside the evidence directory."""
    for (option, name), (other, other_name) in combinations(outputs, 2):
        if option == other:
            continue
        both_print = OutputFile(name).is_standard_output and OutputFile(other_name).is_standard_output
        if both_print or (not _is_stream(name) and _is_same_file(name, other_name)):
            raise UsageError(
                f"{option} and {other} both write to '{other_name}'", hint="give each output its own path"
            )
    evidence = [name for option, name in outputs if option == "--evidence"]
    for option, name in outputs:
        if option != "--evidence" and any(_is_inside(name, folder) for folder in evidence):
            raise UsageError(
                f"{option}: '{name}' is inside the evidence directory, which every run replaces",
                hint=f"give {option} a path outside that directory",
            )


def _check_file(option: str, name: str, inputs: Sequence[str]) -> None:
    """Raise a `UsageError` if the output ``name`` is an input, or a kind of file that ``option`` may not replace."""
    path = _resolve_target(name)
    if _is_stream(name) or path.is_dir():
        return
    if any(_is_same_file(name, source) for source in inputs):
        raise _make_overwrite_error(option, name, "is an input of this command")
    if not path.exists() or (option == "--markdown" and name == os.environ.get("GITHUB_STEP_SUMMARY")):
        return
    kind = classify_file(path)
    if kind is not FileKind.EMPTY and kind not in FILE_OUTPUTS[option]:
        expected = {"--checkpoint": FileKind.CHECKPOINT, "--write-test": FileKind.TEST}.get(option)
        raise _make_overwrite_error(
            option, name, f"is not {expected.value}" if expected else f"is {kind.value}"
        )
    # Commands skip the reports in an input folder, but read its traces.
    if kind in (FileKind.RECORDING, FileKind.EXPORTED_TRACE):
        for folder in inputs:
            if any(_is_same_file(name, entry) for entry in _walk_files(folder)):
                raise _make_overwrite_error(option, name, f"is part of the input '{folder}'")


def _check_evidence(name: str, inputs: Sequence[str]) -> None:
    """Raise a `UsageError` if replacing the evidence directory would delete an input or a foreign file."""
    for source in inputs:
        if _is_inside(source, name):
            raise _make_overwrite_error("--evidence", name, f"contains the input '{source}'")
    folder = _resolve_target(name)
    if not folder.exists():
        return
    OutputDirectory(name).check_writable()
    for entry in _walk_files(folder):
        if (
            entry.is_file()
            and entry.name not in _EVIDENCE_EXTRAS
            and classify_file(entry) is not FileKind.REPORT
        ):
            raise _make_overwrite_error("--evidence", name, f"contains '{entry}' ({FileKind.OTHER.value})")


def _resolve_target(name: str) -> Path:
    """Return the path that would be written: writers resolve ``missing/../file`` to ``file``."""
    return Path(name if Path(name).exists() else os.path.realpath(name))


def _make_overwrite_error(option: str, name: str, reason: str) -> UsageError:
    """Return the error for a refused output. ``reason`` is a verb phrase about the path ``name``."""
    return UsageError(
        f"{option}: refusing to overwrite '{name}', which {reason}",
        hint=f"give {option} another path to write to",
    )


def _is_stream(name: str) -> bool:
    """Return whether writing to ``name`` cannot replace stored data."""
    with suppress(OSError):
        return name in STANDARD_STREAMS or Path(name).is_char_device() or Path(name).is_fifo()
    return False


def _is_same_file(one: str | Path, other: str | Path) -> bool:
    """Compare two paths, which need not exist, through symbolic and hard links."""
    try:
        return Path(one).samefile(other)
    except OSError:
        return os.path.realpath(one) == os.path.realpath(other)


def _is_inside(name: str, folder: str) -> bool:
    return Path(os.path.realpath(name)).is_relative_to(os.path.realpath(folder))


def _walk_files(folder: str | Path) -> Iterator[Path]:
    """Yield the files below ``folder``, following symbolic links to each directory once."""
    seen = set()
    for parent, folders, files in os.walk(folder, followlinks=True):
        seen.add(os.path.realpath(parent))
        folders[:] = [child for child in folders if os.path.realpath(Path(parent, child)) not in seen]
        yield from (Path(parent, file) for file in files)
