"""Scores the rule on the runs of Interleavings.java, which describes the scopes."""

from __future__ import annotations

from base64 import b64decode
from dataclasses import replace

from tests.real.loader.oracle import Load, Score, run_program
from tests.real.loader.prediction import predict_load
from zabcheck.formats.streams.source import source_from_bytes

SMALL_SCOPES = ("all 3 1 /a,/a/c", "all 2 2 /a,/a/c", "drawn 0 300")
LARGE_SCOPES = (
    "all 3 2 /a,/a/c",
    "all 2 3 /a,/a/c,/b",
    "all 4 1 /a,/a/c,/a/c/d CREATE2",
    "all 2 2 /a ROOT,SET_DATA,TAIL",
    "all 3 1 /a,/a/c MULTI,SET_DATA",
    "all 3 1 /a,/a/c EPHEMERAL",
    "all 2 1 /a,/a/c,/b EPHEMERAL,BARE_CLOSE",
    "all 4 1 /a,/a/c CONTAINER,TAIL",
)


def is_zookeeper_3145(real, predicted, steps):
    """Return whether a closeSession without paths, while the snapshot was written, explains a disagreement.

    Replay cannot tell which znodes such a record deleted, so a later znode with the same path may keep the Stat,
    data or ACL of the earlier one, and the parent a stale Stat. The rule does not describe this defect.
    """
    if "bare closeSession" not in steps.partition("[start]")[2].partition("[end]")[0]:
        return False
    if real != predicted:
        is_missed = real.low_cversion >= predicted.low_cversion and real.wrong_acl >= predicted.wrong_acl
        rest = replace(real, low_cversion=predicted.low_cversion, wrong_acl=predicted.wrong_acl)
        return is_missed and rest == predicted
    kinds = {difference.split()[0] for difference in real.other}
    return not real.faults and bool(kinds) and kinds <= {"pzxid", "stat", "data"}


def score_interleavings(jars, release, scopes):
    score = Score()
    with run_program(jars, "Interleavings", *scopes) as process:
        for line in process.stdout:
            fields = line.removesuffix("\n").split("\t")
            files = (file.split("=", 1) for file in fields[7:])
            snapshot, *logs = (source_from_bytes(name, b64decode(content)) for name, content in files)
            predicted = Load.from_prediction(predict_load(snapshot, logs, release))
            real, steps = Load.parse(fields[:6]), fields[6]
            if is_zookeeper_3145(real, predicted, steps):
                score.counts.update(["loads", "ZOOKEEPER-3145"])
            else:
                score.add(real, predicted, steps)
        assert process.wait() == 0
    return score
