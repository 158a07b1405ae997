"""Compositional checking of `failover`: both parts against the vote-by-vote model, and the mutants that they catch."""

from dataclasses import dataclass, replace
from itertools import product

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.checker import Limits, Options, UsageError, check
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.ensemble import Disk, boot
from zabcheck.model.zookeeper.presets import failover, voter
from zabcheck.model.zookeeper.presets.failover import FailoverScope
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.scope import server
from zabcheck.model.zookeeper.state.log import make_log
from zabcheck.model.zookeeper.state.messages import Role, Vote
from zabcheck.model.zookeeper.state.vote_history import CastVotes, VoteHistory, can_support


def compose(scope=None, variant=(), **options):
    return zabcheck.check("failover", scope, Options(compose=True, **options), variant=variant)


def list_verdicts(result):
    return [part.verdict for part in result.composition]


@pytest.mark.slow
@needs_core
def test_checkpoint_holds_the_part_that_was_running(tmp_path):
    scope, path = {"servers": 2, "rounds": 1}, tmp_path / "search"

    def run(depth=None, **options):
        result = compose(scope, limits=Limits(depth=depth), **options)
        return result, [note.kind for note in result.search_notes]

    def list_counts(result):
        return [(part.verdict, part.distinct_states) for part in result.composition]

    whole, _ = run()
    election_depth = whole.composition[0].depth
    for depth, verdicts in [
        (2, ["incomplete", "not checked"]),
        (election_depth + 1, ["holds", "incomplete"]),
    ]:
        stopped, notes = run(depth, checkpoint=path)
        assert (list_verdicts(stopped), notes) == (verdicts, [NoteKind.CHECKPOINT_WRITTEN])
        resumed, notes = run(resume=path)
        assert (list_counts(resumed), notes) == (list_counts(whole), [NoteKind.CHECKPOINT_RESUMED])
    zab_part = path.read_bytes()
    assert run(2, resume=path, checkpoint=path)[1] == [NoteKind.CHECKPOINT_NOT_WRITTEN]
    assert path.read_bytes() == zab_part


def collect(model, scope, project, **limits):
    """Return ``project(state)`` for all reachable states. The engine evaluates each distinct set of reads."""
    seen = set()
    model = model.make_preset("collector", "", type(scope))
    model.invariant(name="Collect")(lambda state: seen.add(project(state)) or True)
    result = check(model, scope, Options(("Collect",), Limits(**limits)))
    assert limits or result.verdict == "holds"
    return seen


def project_histories(state):
    """Return the epochs, logs and commits of a state."""
    ghosts = state.ghosts
    servers = tuple((me.accepted_epoch, me.current_epoch, me.disk.log) for me in state.servers.values())
    return servers, ghosts.established_epoch, ghosts.initial_history, ghosts.committed.value


def get_chosen_leader(me):
    return me.sid if me.role is Role.LEADING else me.leader


@dataclass(frozen=True)
class RecordingScope(FailoverScope):
    """The vote-by-vote model with the history variable of the abstract election."""

    records_votes = True


def check_interface(scope, variant=None, **limits):
    model = failover.model.make_preset("oracle", "", RecordingScope)

    @model.invariant(name="Interface", over=server)
    def is_allowed(state, sid):
        leader = get_chosen_leader(state.servers[sid])
        return leader is None or state.ghosts.votes.allows(leader)

    return check(model, scope, Options(("Interface",), Limits(**limits)), variant=variant)


# The interface


def test_a_server_is_eligible_once_a_quorum_has_cast_no_better_vote():
    scope, history = FailoverScope(), VoteHistory(CastVotes())
    steps = [
        (Vote(3, Zxid(1, 1), 1), set()),
        (Vote(1, Zxid(1, 2), 1), {1}),
        (Vote(2, Zxid(1, 1), 1), {1, 3}),  # a tie, which the higher id wins
        (Vote(3, Zxid(1, 2), 2), {1, 3}),
        (Vote(2, Zxid(1, 1), 2), {1, 2, 3}),  # supported by the earlier votes of the others
    ]
    for vote, eligible in steps:
        history.record(vote, scope)
        assert {sid for sid in scope.voters if history.allows(sid)} == eligible


@pytest.mark.parametrize("servers", [2, 3, 4])
def test_a_premise_covers_every_ordering_in_which_a_server_is_not_eligible(servers):
    scope = voter.VoterScope(servers=servers)
    premises = list(voter.list_premises(scope))
    assert not any(voter.may_lead(premise, scope, premise.highest.leader) for premise in premises)
    for lowest in product(*(voter.list_votes(scope, sid) for sid in scope.voters)):
        for highest in lowest:
            if 2 * sum(can_support(own, highest) for own in lowest) <= servers:
                assert any(
                    premise.highest == highest and all(_is_covered(premise, own) for own in lowest)
                    for premise in premises
                )


def _is_covered(premise, own):
    return any(floor.leader == own.leader and can_support(floor, own) for floor in premise.lowest)


@pytest.mark.slow
@pytest.mark.parametrize("transactions", [0, pytest.param(1, marks=pytest.mark.long)])
def test_the_vote_by_vote_failover_chooses_only_eligible_leaders(transactions):
    assert check_interface({"transactions": transactions}).verdict == "holds"


@pytest.mark.slow
def test_the_oracle_rejects_an_election_by_server_id():
    assert check_interface({}, "vote-order=sid").verdict == "violated"


@pytest.mark.slow
def test_the_full_election_chooses_exactly_the_eligible_leaders_in_every_ordering():
    model = failover.model.make_preset("orderings", "", RecordingScope)
    disks = [Disk(epoch, make_log()) for epoch in (1, 2, 3)]
    model.initial(
        lambda scope: [
            boot(scope, dict(zip(scope.sids, chosen, strict=True))) for chosen in product(disks, repeat=3)
        ]
    )
    scope = RecordingScope(phases="election", start="cold", history=0, crashes=0, rounds=1, epochs=9)

    def project(state):
        epochs = tuple(me.current_epoch for me in state.servers.values())
        leaders = frozenset(map(get_chosen_leader, state.servers.values())) - {None}
        return epochs, state.ghosts.votes.value.eligible, leaders

    seen = collect(model, scope, project)
    chosen = {(epochs, sid) for epochs, _, leaders in seen for sid in leaders}
    assert chosen == {(epochs, sid) for epochs, eligible, _ in seen for sid in eligible}
    assert len(chosen) == 2 * 27


# The reductions


@pytest.mark.slow
@pytest.mark.parametrize("servers", [3, 5])
def test_both_elections_start_serving_in_the_same_states(servers):
    def list_servers(granularity):
        states = failover.model.initial_states(FailoverScope(servers=servers, election=granularity))
        unused = dict.fromkeys(("scope", "round", "elected", "connecting", "electing"))
        return [replace(me, **unused) for s in states for me in s.servers.values()]

    assert list_servers("abstract") == list_servers("fine")


@pytest.mark.slow
@pytest.mark.parametrize("limits", [{"states": 2_000_000}, pytest.param({}, marks=pytest.mark.long)])
def test_the_abstract_election_reaches_all_histories_of_the_vote_by_vote_election(limits):
    scope = FailoverScope()
    fine = collect(failover.model, scope, project_histories, **limits)
    assert fine <= collect(failover.model, replace(scope, election="abstract"), project_histories)
    assert not fine <= collect(failover.model, replace(scope, election="coarse"), project_histories)


@pytest.mark.slow
@pytest.mark.parametrize("bounds", [{}, {"crashes": 0, "partitions": 1}, {"crashes": 0, "timeouts": 1}])
def test_deferring_decisions_keeps_all_histories(bounds):
    scope = FailoverScope(election="abstract", **bounds)
    full = collect(failover.model, replace(scope, reduced=False), project_histories)
    assert collect(failover.model, scope, project_histories) == full


@pytest.mark.slow
def test_forgetting_votes_keeps_all_outcomes(monkeypatch):
    monkeypatch.setattr(voter, "HISTORIES", voter.HISTORIES[:1])

    def project(state):
        running = [me for me in state.servers.values() if me.role is not Role.DOWN]
        return state.premise.value, *((me.sid, me.proposal, get_chosen_leader(me)) for me in running)

    scope = voter.VoterScope(rounds=2)
    full = collect(voter.model, replace(scope, reduced=False), project)
    assert collect(voter.model, scope, project) == full


# Verdicts


@pytest.mark.slow
def test_both_guarantees_hold_across_two_failovers():
    result = compose({"crashes": 2, "rounds": 1}, properties=("P1s", "P2"))
    assert (result.verdict, list_verdicts(result), result.vacuous) == ("holds", ["holds", "holds"], ())
    goals = [result.properties[name].coverage_goal for name in ("P1s", "P2")]
    assert [(goal.name, goal.reached) for goal in goals] == [
        ("SecondCommitSurvives", True),
        ("SecondProposalTruncated", True),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variants", "caught_by"),
    [
        (["vote-by-sid"], "VoteAllowed"),
        (["vote-order=zxid-sid", "checks-recency=no"], "VoteAllowed"),
        (["ZOOKEEPER-1419"], "VoteAllowed"),
        (["ZOOKEEPER-975"], "DecisionSupport"),
        (["ZOOKEEPER-1514"], "OwnRound"),
    ],
)
def test_the_election_part_catches_election_mutants(variants, caught_by):
    result = compose({"rounds": 2}, variants)
    assert list_verdicts(result) == ["violated", "not checked"]
    assert result.counterexample.property == caught_by
    assert result.properties["P1s"].verdict == "incomplete"


@pytest.mark.slow
def test_the_election_part_catches_a_decision_without_a_quorum(monkeypatch):
    monkeypatch.setattr(election, "has_quorum", lambda _me, _votes: True)
    assert compose({"rounds": 1}, properties=("P1s",)).counterexample.property == "LeaderEligible"


HISTORY_CHANGES = {
    "last zxid": lambda me: me.tree.set_zxid(Zxid(1, 2)),
    "disk": lambda me: me.disk.set_zxid(Zxid(1, 2)),
    "currentEpoch": lambda me: setattr(me, "current_epoch", 1),
    "acceptedEpoch": lambda me: me.set_accepted_epoch(3),
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("function", "part", "caught_by"),
    [
        ("leave_election", "last zxid", "ElectionKeepsHistory"),
        ("start_round", "disk", "ElectionKeepsHistory"),
        ("start_round", "last zxid", "VoteAllowed"),
        ("resend_vote", "currentEpoch", "ElectionKeepsHistory"),
        ("count_vote", "acceptedEpoch", "ElectionKeepsHistory"),
    ],
)
def test_the_election_part_catches_a_change_of_the_history(monkeypatch, function, part, caught_by):
    original = getattr(election, function)

    def change_history(me, *arguments):
        original(me, *arguments)
        HISTORY_CHANGES[part](me)

    monkeypatch.setattr(election, function, change_history)
    result = compose({"servers": 2, "rounds": 1}, properties=("P2",), cache=False)
    assert result.counterexample.property == caught_by


@pytest.mark.slow
def test_the_election_part_catches_a_change_by_a_server_that_has_a_leader(monkeypatch):
    original = election.on_notification

    def answer_and_change(me, *arguments):
        if me.role is not Role.LOOKING:
            me.set_accepted_epoch(3)
        original(me, *arguments)

    monkeypatch.setattr(election, "on_notification", answer_and_change)
    result = compose({"servers": 2, "rounds": 1}, properties=("P2",), cache=False)
    assert result.counterexample.property == "ElectionKeepsHistory"


ZAB_VARIANTS = [
    name for name in failover.CAUGHT_VARIANTS if name not in ("vote-by-sid", "vote-by-zxid", "ZOOKEEPER-975")
]


@pytest.mark.slow
@pytest.mark.long_except("zxid-without-epoch")
@pytest.mark.parametrize("variant", sorted(ZAB_VARIANTS, key=lambda name: name != "no-trunc"))
def test_the_zab_part_catches_the_other_variants(variant):
    caught_by = failover.model.variants[variant].caught_by[0]
    result = compose({"rounds": 1}, variant, properties=(caught_by,))
    assert list_verdicts(result) == ["holds", "violated"]
    assert result.counterexample.property == caught_by
    assert any("may not realize" in remark for remark in result.remarks)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("depth", "verdicts"), [(2, ["incomplete", "not checked"]), (9, ["holds", "incomplete"])]
)
def test_a_limit_in_either_part_makes_the_check_inconclusive(depth, verdicts):
    result = compose({"servers": 2, "rounds": 1}, limits=Limits(depth=depth))
    assert (result.verdict, result.model, list_verdicts(result)) == ("incomplete", "failover", verdicts)
    assert result.properties["P1s"].verdict == "incomplete"
    assert not result.assumptions


@pytest.mark.parametrize(
    "scope",
    [
        {"observers": 1},
        {"reconfigurations": 1},
        {"election": "coarse"},
        {"discovery": "coarse"},
        {"phases": "election"},
    ],
)
def test_an_unsupported_scope_is_a_usage_error(scope):
    with pytest.raises(UsageError, match=f"--compose needs --{next(iter(scope))}"):
        compose(scope)


def test_the_voter_model_rejects_observers():
    with pytest.raises(UsageError, match="only a fixed set of voters"):
        zabcheck.check("fle-voter", {"observers": 1})


def test_liveness_symmetry_other_models_and_the_plain_checker_are_usage_errors():
    with pytest.raises(UsageError, match="--compose does not support --symmetry"):
        compose(symmetry=True)
    with pytest.raises(UsageError, match="'Recovery' cannot be selected"):
        compose(properties=("Recovery",))
    with pytest.raises(UsageError, match="does not apply to the model 'zab'"):
        zabcheck.check("zab", options=Options(compose=True))
    with pytest.raises(UsageError, match="two exhaustive searches"):
        check(failover.model, options=Options(compose=True))
