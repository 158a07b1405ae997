"""A release before 3.6 does not load a compressed snapshot."""

import gzip

import pytest

from zabcheck import validate
from zabcheck.cli.main import main


@pytest.mark.slow
@pytest.mark.parametrize(("release", "status"), [("3.5.10", "inconclusive"), ("3.6.4", "healthy")])
def test_a_rollback_with_a_compressed_snapshot_does_not_pass(release, status, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    main(["demo", "discarded-write"])
    for snapshot in list(tmp_path.glob("*/s2/version-2/snapshot.*")):
        snapshot.with_name(f"{snapshot.name}.gz").write_bytes(gzip.compress(snapshot.read_bytes()))
        snapshot.unlink()
    outcome = validate(tmp_path / "discarded-write", release=release)
    assert outcome.status == status
    assert [each.server for each in outcome.recoveries if not each.starts] == (
        [] if status == "healthy" else [2]
    )
