"""The incremental tracking of claims, compared with the definition applied to each claim separately."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.traces.event import Claim, Operation
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.rule_engine import Validator

PATHS = ["/a", "/a/", "/a/b", "/ab", "/"]


def generate_history(random):
    events = []
    for seen in range(1, 40):
        client = random.choice("xyz")
        common = {
            "track": client,
            "seq": seen,
            "client": client,
            "seen": seen,
            "session": 1 + (random.random() < 0.1),
        }
        if random.random() < 0.5:
            fields = {"holds": random.random() < 0.7, "shared": random.random() < 0.5}
            events.append(Claim(belief=random.choice("pq"), of=random.choice(PATHS[:3]), **fields, **common))
        else:
            op, ok = random.choice(["get", "get", "delete"]), random.choice([True, True, False, None])
            events.append(Operation(op=op, ok=ok, path=random.choice(PATHS), zxid=seen, **common))
    return events


def find_end(claim, events):
    """Return the last zxid at which the claim was certainly valid."""
    end, is_asserted = claim.seen, True
    for event in (event for event in events if event.client == claim.client and event.seq > claim.seq):
        if isinstance(event, Claim):
            is_asserted &= event.holds or (event.of, event.belief) != (claim.of, claim.belief)
        elif event.session != claim.session:
            break
        elif event.op == "delete" and f"{event.path}/".startswith(claim.of.rstrip("/") + "/"):
            return event.zxid - 1 if event.ok else end
        elif is_asserted and event.ok is not None:
            end = event.seen
    return end


@pytest.mark.slow
@given(st.randoms(use_true_random=True))
def test_reports_exactly_the_overlapping_claims(random):
    events = generate_history(random)
    claims = [event for event in events if isinstance(event, Claim) and event.holds]
    expected = [
        (first.seq, second.seq)
        for first in claims
        for second in claims
        if first.of == second.of and first.client != second.client and not (first.shared and second.shared)
        if first.seen < second.seen <= find_end(first, events)
    ]
    validator = Validator(build_recorded_ensemble(frozenset({1})), detect_gaps=False)
    validator.feed(events)
    findings = [item for item in validator.build_outcome().findings if item.property == "MutualExclusion"]
    assert sorted((item.events[0].seq, item.events[-1].seq) for item in findings) == expected
