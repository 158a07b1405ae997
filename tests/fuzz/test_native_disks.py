"""On any input, the native disk readers give the results of the Python ones."""

from __future__ import annotations

from random import Random

import pytest
from hypothesis import strategies as st

from tests.fuzz.harness import fuzz, write_files
from tests.fuzz.mutations import mutate_bytes
from tests.traces.random_disks import (
    Chaos,
    assert_files_agree,
    assert_recordings_agree,
    count_replayed_steps,
    generate_disks,
    needs_extension,
    shrink_limits,
)
from tests.traces.zookeeper_files import log, record, sealed

pytestmark = [pytest.mark.slow, needs_extension]
RANDOMS = st.integers(0, 2**64).map(Random)


@fuzz(40)
def test_mutated_transaction_with_a_valid_checksum(data):
    chaos = Chaos(data.draw(RANDOMS))
    payloads = [chaos.transaction(zxid) for zxid in range(1, 5)]
    payloads[2] = data.draw(mutate_bytes(payloads[2]))
    with shrink_limits(chaos.random):
        count_replayed_steps(sealed(chaos.unsealed_snapshot()), payloads)
        assert_files_agree({"log.1": log(*map(record, payloads))})


@fuzz(30)
def test_mutated_snapshot_with_a_valid_checksum(data):
    chaos = Chaos(data.draw(RANDOMS))
    snapshot = sealed(data.draw(mutate_bytes(chaos.unsealed_snapshot())))
    with shrink_limits(chaos.random):
        count_replayed_steps(snapshot, [chaos.transaction(zxid) for zxid in range(1, 5)])
        assert_files_agree({"snapshot.1": snapshot})


@fuzz(30)
def test_damaged_files(data):
    chaos = Chaos(data.draw(RANDOMS))
    files = {
        "log.1": data.draw(mutate_bytes(log(*(record(chaos.transaction(zxid)) for zxid in range(1, 6))))),
        "snapshot.1": data.draw(mutate_bytes(sealed(chaos.unsealed_snapshot()))),
    }
    with shrink_limits(chaos.random):
        assert_files_agree(files)


@fuzz(3)
def test_generated_ensemble(data):
    random = data.draw(RANDOMS)
    with write_files(generate_disks(random)) as folder, shrink_limits(random):
        assert_recordings_agree(folder)
