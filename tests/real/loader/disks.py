"""Compares zabcheck's account of recorded disks with the trees that real builds load from them.

    python -m tests.real.loader.disks RECORDING...

Each disk draws its loading release from its path, independently of the release that wrote it. The account is the tree
of an ideal replay, and the znodes that it predicts the release to get wrong. The build runs whatever the account says.

A standalone server must exit if the account predicts an exit. Otherwise, its tree may differ from the predicted tree
only in znodes that zabcheck warned of, and in their parents. Both trees are read with zabcheck's code, which compares
data by length and checksum.

The score in docs/accuracy.md is that of the tests' recordings and the copies of `tests.real.diagnosis busy`, with nine
releases from 3.6.2 to 3.9.6.
"""

import sys
from collections import Counter
from concurrent.futures import ProcessPoolExecutor

from tests.real.jars import draw_release, find_builds
from zabcheck.conformance.builds.disk_loader import JarBuild
from zabcheck.formats.data_tree import get_parent_path
from zabcheck.traces.disks.account import DiskReader
from zabcheck.traces.disks.directory_loads import DirectoryLoads, open_directory
from zabcheck.traces.disks.next_start import predict_next_start
from zabcheck.traces.ingest.opening import open_recording


def compare_disk(path, sid, jars):
    """Return the outcome, which is in capitals if the account is wrong, and its details."""
    build = JarBuild(jars, ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djute.maxbuffer=16000000"])
    recording = open_recording([str(path)], build.release)
    files = recording.layouts[sid].files
    # A standalone server reads no epoch file, and has no peer.
    directory = DiskReader(recording, {}).read(sid, files).directory
    directory = directory.without(list(directory.epochs))
    ours = predict_next_start(sid, directory, recording.members, {}, DirectoryLoads(files, (), recording))
    real = open_directory(sid, files, recording).load_with(build, sid, directory)
    if bool(real.error) == ours.starts:
        return "START DIFFERS", real.error or ours.reason
    if real.error:
        return "exits, as predicted", ours.reason
    named = ours.faults.paths
    if real.zxid != ours.zxid:
        return "ZXID DIFFERS", f"{real.zxid:#x}, not {ours.zxid}"
    if ours.resumes_at and real.wrong_paths:
        return "differs after a predicted gap", len(real.wrong_paths)
    if others := real.wrong_paths.difference(named, map(get_parent_path, named)):
        return "TREE DIFFERS", sorted(others)[:5]
    if named and not real.wrong_paths:
        return "NEEDLESS WARNING", ours.faults
    return ("faulty, as predicted" if named else "equal"), len(real.wrong_paths)


def compare_recording(path):
    builds, recording, results = find_builds(), open_recording([path]), []
    for sid in recording.list_final_disks():
        loader = draw_release(builds, f"{path} {sid}")
        outcome, detail = compare_disk(path, sid, builds[loader])
        results.append((outcome, recording.members.release, loader))
        if outcome.isupper():
            print(f"{outcome}: {path}, server {sid}, loaded by {loader}: {detail}", flush=True)  # noqa: T201
    return results


if __name__ == "__main__":
    with ProcessPoolExecutor(2) as pool:
        rows = [row for results in pool.map(compare_recording, sys.argv[1:]) for row in results]
    for label, column in zip(
        (f"{len(rows)} disks", "written by", "loaded by"), zip(*rows, strict=True), strict=True
    ):
        print(f"{label}: {dict(Counter(column))}")  # noqa: T201
    sys.exit(any(outcome.isupper() for outcome, *_ in rows))
