"""Release ``fixed`` is safe with one write and each mix of three faults, under the abstract election."""

import pytest

from tests.checker.agreement import needs_core
from tests.model.zookeeper.test_composition import compose
from tests.verdicts import ignore_vacuity

pytestmark = needs_core

FAULTS = 3
MIXES = [
    (crashes, partitions, FAULTS - crashes - partitions)
    for crashes in range(FAULTS + 1)
    for partitions in range(FAULTS + 1 - crashes)
]


@pytest.mark.slow
@pytest.mark.long_except("0-3-0")
@pytest.mark.parametrize(("crashes", "partitions", "timeouts"), MIXES)
def test_fixed_is_safe_with_three_faults(crashes, partitions, timeouts):
    # The initial leader has epoch 2, so each fault can lead to a new epoch.
    scope = {"crashes": crashes, "partitions": partitions, "timeouts": timeouts, "epochs": 2 + FAULTS}
    result = compose({"release": "fixed", "transactions": 1, **scope}, workers=1)
    assert ignore_vacuity(result) == "holds"
    for goal in ("TwoEpochsEstablished", "OldProposalCommitted", "OrphanDiscarded"):
        assert result.properties[goal].verdict == "reached"
