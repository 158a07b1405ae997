"""A history with an unknown initial value is a violation exactly if the brute-force check rejects every value."""

from collections import Counter
from random import Random

import pytest

from tests.traces.linearizability.oracle import corrupt, is_valid, simulate
from zabcheck.traces.linearizability.initial_value import check_with_unknown_initial
from zabcheck.traces.results.linearization import NIL, Consistency, RegisterHistory

VALUES = ("0", "1", "2", "9")


def swap(operations, value):
    """Exchange ``value`` and ``nil``, since the oracle's registers start as ``nil``."""
    names = {value: NIL, NIL: value}
    return [
        each._replace(
            expected=names.get(each.expected, each.expected), written=names.get(each.written, each.written)
        )
        for each in operations
    ]


def compare_with_oracle(seed, consistency):
    random = Random(seed)
    operations = simulate(random, 6, keys=random.choice((1, 2)), lag=random.choice((0, 3)))
    start = random.choice((NIL, *VALUES))
    operations = [each._replace(expected=start) if each.expected == NIL else each for each in operations]
    operations = corrupt(random, operations) if random.random() < 0.6 else operations
    is_strict = consistency is Consistency.LINEARIZABLE
    valid = [value for value in (NIL, *VALUES) if is_valid(swap(operations, value), is_strict=is_strict)]
    check = check_with_unknown_initial(RegisterHistory(tuple(operations), NIL), consistency, None)
    assert bool(check.violations) == (not valid), seed
    if valid:
        assert check.history.initial in valid, seed
        assert (f"`--initial {check.history.initial}`" in check.unfinished) == (NIL not in valid), seed
        assert check.verdict != "conforms" or NIL in valid, seed
    return check.verdict


@pytest.mark.slow
@pytest.mark.parametrize("consistency", Consistency)
def test_verdicts_agree_with_the_oracle(consistency):
    verdicts = Counter(compare_with_oracle(seed, consistency) for seed in range(300))
    assert min(verdicts[name] for name in ("conforms", "violates", "inconclusive")) > 20
