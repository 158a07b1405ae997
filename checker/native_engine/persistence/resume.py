"""Saves a native search, and decides whether a saved search can be resumed.

Before a search resumes, the model's transitions and properties are called again, and must give the stored results. This
is skipped for a built-in model if the same installation wrote the checkpoint, unless ``--no-cache`` is given.

Comments, function names, file locations, liveness properties, the number of workers and Python's patch release may
change. The search restarts after a change of:

- the behavior on the explored states, whether through code, a data file or an environment variable;
- state fields, value classes, enum members, other properties, ``Model(version=...)`` or the name of the model's file;
- Python's minor version, for recipes and kazoo code, and also file names and line numbers, for kazoo code;
- ``PYTHONHASHSEED``, if dictionary keys or ``choose`` options come from an unsorted set.

A checkpoint of another query is an error, as is one that is damaged or has a newer format. Nothing is saved before the
initial states are evaluated, while a checkpoint loads, or after states were dropped at the memory limit. The result
then has the note ``CHECKPOINT_NOT_WRITTEN``, or ``CHECKPOINT_NOT_LOADED`` if it was loading the file to be written.
"""

import dataclasses
import hashlib
import re
import secrets
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.declarations import LIVENESS_KINDS, PropertyKind
from zabcheck.checker.dsl.scope import list_former_values
from zabcheck.checker.dsl.values import explain_invalid_value, render
from zabcheck.checker.errors import (
    SHAPE_ERRORS,
    CheckpointError,
    ContractError,
    StaleCheckpointError,
    TableMismatchError,
)
from zabcheck.checker.exploration.query import read_options
from zabcheck.checker.native_engine.persistence.checkpoint import Checkpoint, write_checkpoint
from zabcheck.checker.native_engine.persistence.header import SCOPE_PREFIX
from zabcheck.checker.native_engine.persistence.journal_validation import get_layout, validate_records
from zabcheck.checker.native_engine.persistence.verification import TableVerifier
from zabcheck.checker.native_engine.session import NativeSession
from zabcheck.former_names import FORMER_RELEASE_NAMES, translate_variants

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.evaluation.selection import Selection
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.native_engine.persistence.tables import Journal

# The version of every model in the release that wrote format 5.
HEADERLESS_MODEL_VERSION = 1
# The largest symmetry group under which releases up to 0.2.0 tested every step.
MAX_FORMERLY_TESTED_GROUP = 24


def save_search(session: NativeSession, path: Path, progress: dict[str, Any]) -> None:
    """Write a checkpoint. Other ranks write first, under new names, so that one checkpoint is always complete."""
    problem, distributed, stamp = session.problem, session.distributed, secrets.token_hex(4)
    header = {
        "model_version": problem.model.version,
        "bounds": read_options(problem.requested_scope),
        "query": _describe_query(problem),
        "properties": _describe_properties(problem),
        "initial_states": _hash_initial_states(problem),
        "table_key": session.table_key,
    }
    journal = session.committed_journal
    progress = progress | {
        "store": problem.options.store,
        "journal": journal,
        "evaluations": session.builder.evaluations,
        "instances": problem.selection.list_labels(),
        "value_hash": _hash_values(session, journal),
        "stamp": stamp,
        "assumes_symmetry": False,  # releases up to 0.2.0 omit it
        "ranks": distributed.ranks if distributed else 1,
    }
    if distributed:
        progress["owner_blocks"] = distributed.local_shard.owner_blocks
        distributed.call_all("save", path, stamp)
    write_checkpoint(path, header, session.local_core, progress)
    if distributed:
        distributed.call_all("delete_old_files", path, stamp)


def load_search(problem: Problem, path: Path) -> tuple[NativeSession, dict[str, Any]]:
    """Return a session that holds a saved search, and the progress that was passed to `save_search`.

    Raises:
        StaleCheckpointError: The stored states are no longer valid, so the search must start again.
        CheckpointError: The file is unreadable or belongs to another query.
    """
    checkpoint, selection = Checkpoint(path), problem.selection
    try:
        return _load_checkpoint(problem, checkpoint)
    except CheckpointError:
        problem.selection = problem.evaluator.selection = selection  # the checkpoint may have reordered it
        raise


def _load_checkpoint(problem: Problem, checkpoint: Checkpoint) -> tuple[NativeSession, dict[str, Any]]:
    try:
        _check_header(problem, checkpoint)
        progress = checkpoint.read_progress(problem.model)
        return _restore_core(problem, checkpoint, progress), progress
    except TableMismatchError as error:
        if checkpoint.header:
            raise
        raise StaleCheckpointError(f"{error}, and format 5 does not record its options") from error
    except SHAPE_ERRORS as error:
        raise checkpoint.make_corruption_error() from error


def _check_header(problem: Problem, checkpoint: Checkpoint) -> None:
    """Raise unless the checkpoint has the same query, model version, properties and initial states."""
    header, model = checkpoint.header, problem.model
    if header and (difference := _find_other_choice(problem, header["query"])):
        raise _make_query_error(checkpoint.path, difference)
    version = header.get("model_version", HEADERLESS_MODEL_VERSION)
    if version != model.version:
        raise StaleCheckpointError(
            f"model '{model.name}' has changed from version {version} to {model.version}"
        )
    if header and _omit_liveness(header["properties"]) != _omit_liveness(_describe_properties(problem)):
        raise StaleCheckpointError("the model's properties have changed")
    if header and header["initial_states"] != _hash_initial_states(problem):
        raise StaleCheckpointError("the model's initial states have changed")


def _find_other_choice(problem: Problem, stored: dict[str, str]) -> str:
    """Describe the first of the user's choices that differs from the ``stored`` one; return ``""`` if none does."""
    model, query = problem.model, _describe_query(problem)
    former = {SCOPE_PREFIX + name: render(value) for name, value in list_former_values(model.scope).items()}
    stored = former | stored
    stored["--variant"] = ", ".join(translate_variants(stored["--variant"].split(", "), model.variants))
    release = f"{SCOPE_PREFIX}release"
    if stored.get(release) in FORMER_RELEASE_NAMES.get(query.get(release, ""), ()):
        del stored[release]
    # The model, and not the user, adds coverage goals and sets the fields behind a variant. Later tests compare those.
    if {*stored["--property"].split(", "), *problem.coverage_goals} == {*query["--property"].split(", ")}:
        del stored["--property"]
    for name in _list_variant_fields(problem):
        stored.pop(SCOPE_PREFIX + name, None)
    differing = (name for name, value in stored.items() if query.get(name, value) != value)
    return next((f"{name} was {stored[name]} and is now {query[name]}" for name in differing), "")


def _list_variant_fields(problem: Problem) -> list[str]:
    """List the fields of the scope, other than its options, that the variants have changed."""
    scope, requested = problem.scope, problem.requested_scope
    names = {field.name for field in dataclasses.fields(scope)} - read_options(scope).keys()
    return [
        name
        for name in names
        if hasattr(requested, name) and getattr(requested, name) != getattr(scope, name)
    ]


def _restore_core(problem: Problem, checkpoint: Checkpoint, progress: dict[str, Any]) -> NativeSession:
    """Build a session from a checkpoint, verifying its tables against the model unless the code is identical."""
    path, journal = checkpoint.path, progress["journal"]
    if progress["store"] != problem.options.store:
        raise _make_query_error(path, f"--store was {progress['store']} and is now {problem.options.store}")
    if not progress["hits"].keys() <= _describe_properties(problem).keys():
        raise TableMismatchError("the properties differ")
    labels = progress.get("instances", [])
    liveness_trees = _find_liveness_trees(problem.selection, checkpoint.header, labels)
    other_labels = [label for tree, label in enumerate(labels) if tree not in liveness_trees]
    problem.selection = problem.evaluator.selection = problem.selection.reorder(other_labels)
    layout = get_layout(journal)
    try:
        session = NativeSession(problem, layout)
    except (IndexError, ValueError) as error:
        raise TableMismatchError("the state has different fields") from error
    if progress.get("assumes_symmetry", len(session.mappings) > MAX_FORMERLY_TESTED_GROUP):
        raise StaleCheckpointError("an earlier release tested only some permutations of its ids for symmetry")
    distributed, builder = session.distributed, session.builder
    validate_records(journal, builder)
    if progress["ranks"] != (distributed.ranks if distributed else 1):
        ranks = progress["ranks"]
        raise CheckpointError(
            f"the checkpoint {path} was written with a different number of MPI ranks",
            hint=f"resume it with `mpirun -n {ranks}`" if ranks > 1 else "resume it without mpirun",
        )
    if session.table_key and session.table_key == checkpoint.header.get("table_key"):
        try:
            session.initialize_tables(journal)
        except ContractError as error:  # the same code wrote the journal without an error
            raise checkpoint.make_corruption_error() from error
    else:
        TableVerifier(builder, journal).verify(liveness_trees, has_header=bool(checkpoint.header))
        session.initialize_tables([])
    if checkpoint.header and progress["value_hash"] != _hash_values(session, journal):
        raise TableMismatchError("the stored values have different names")
    if not _has_valid_counters(session, progress):
        raise checkpoint.make_corruption_error()
    builder.evaluations = progress["evaluations"]
    if distributed:
        distributed.set_owner_blocks(progress.get("owner_blocks", ()))
    checkpoint.load_into(session.local_core, session.memory_limit)
    if distributed:
        distributed.call_all("restore", path, progress["stamp"], session.memory_limit)
    if sum(progress["levels"]) > session.core.statistics()["states"]:
        raise checkpoint.make_corruption_error()
    if not checkpoint.header:
        _check_headerless_search(session, path, progress["levels"][0])
    return session


def _has_valid_counters(session: NativeSession, progress: dict[str, Any]) -> bool:
    """Return whether the stored values that only the resumed search reads have the right types and ranges."""
    levels, evaluations = progress["levels"], progress["evaluations"]
    counts = [*levels, *evaluations.values()]
    for depth, ids in progress["hits"].values():
        counts += [depth - 1, len(levels) + 1 - depth, *ids]
        if type(ids) is not tuple or len(ids) != len(session.builder.schema.fields):
            return False
        session.builder.decode_state(ids)
    return (
        type(levels) is list
        and type(evaluations) is type(session.builder.evaluations)
        and all(type(name) is str for name in evaluations)
        and bool(re.fullmatch("[0-9a-f]{8}", progress["stamp"]))  # part of the file names of shards
        and bool(levels)
        and all(levels)
        and all(type(count) is int and 0 <= count < 2**63 for count in counts)
    )


def _check_headerless_search(session: NativeSession, path: Path, initial_count: int) -> None:
    """Check the symmetry setting and the initial states, which neither a header nor the tables record."""
    problem, distributed, builder = session.problem, session.distributed, session.builder
    if bool(session.core.statistics()["orbit_states"]) != problem.options.symmetry:
        raise _make_query_error(path, "--symmetry differs")
    initial = {builder.fingerprint(builder.intern_state(state)) for state in problem.evaluator.initial}
    visited = (
        all(distributed.call_all("has_initial_states")) if distributed else session.core.has_initial_states()
    )
    if len(initial) != initial_count or not visited:
        raise TableMismatchError("the initial states differ")


def _describe_query(problem: Problem) -> dict[str, str]:
    """Describe the user's choices. A difference here is a usage error, not a change of the model."""
    options, scope, selection = problem.options, problem.scope, problem.selection
    bounds = {field.name: getattr(scope, field.name) for field in dataclasses.fields(scope)}
    selected = sorted(prop.name for prop in selection.checked) if options.properties else ["all"]
    unchecked = (problem.model.properties[name].kind for name in selection.unchecked)
    return {
        "model": problem.model.name,
        "--variant": ", ".join(problem.variants) or "none",
        **{
            SCOPE_PREFIX + name: render(value)
            for name, value in bounds.items()
            if not explain_invalid_value(value)
        },
        "--property": ", ".join(selected),
        "--symmetry": str(options.symmetry),
        "--all-violations": str(selection.clears_failed_assertions),
        "--no-liveness": str(not options.liveness and any(kind in LIVENESS_KINDS for kind in unchecked)),
    }


def _describe_properties(problem: Problem) -> dict[str, str]:
    return {prop.name: prop.kind.value for prop in problem.selection.checked}


def _omit_liveness(kinds: dict[str, str]) -> dict[str, str]:
    """Liveness is decided after the search, so a stored search is valid for any liveness properties."""
    return {name: kind for name, kind in kinds.items() if PropertyKind(kind) not in LIVENESS_KINDS}


def _find_liveness_trees(selection: Selection, header: dict[str, Any], labels: list[str]) -> range:
    """Return the numbers that the liveness predicates have in a checkpoint with these instance ``labels``."""
    trees, stored = selection.liveness_trees, header.get("properties", {})
    found = range(trees.start, len(labels) - len(selection.step_properties))
    names = tuple(stored.keys() - _omit_liveness(stored).keys())
    is_liveness = (
        header and found.start <= found.stop and all(labels[tree].startswith(names) for tree in found)
    )
    return found if is_liveness else trees


def _hash_initial_states(problem: Problem) -> str:
    fingerprints = sorted(map(problem.fingerprint, problem.evaluator.initial))
    return hashlib.sha256(str(fingerprints).encode()).hexdigest()


def _hash_values(session: NativeSession, journal: Journal) -> int:
    """Hash the journal's values, to detect renamed classes or enum members, which change fingerprints."""
    return session.builder.hash_values(sum(record[0] == "value" for record in journal))


def _make_query_error(path: Path, difference: str) -> CheckpointError:
    return CheckpointError(
        f"the checkpoint {path} belongs to another query ({difference})",
        hint="repeat the original options, or omit --resume to start over",
    )
