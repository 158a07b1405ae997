"""A handler that uses what a reduction erases or drops never passes a check with that reduction."""

# ruff: noqa: SLF001 - private functions are mutated too

import inspect
import pickle
import textwrap
from dataclasses import replace
from types import CodeType

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.diagnostics import NoteKind, StopCause
from zabcheck.checker.dsl.erased import Erased, ErasedReadError
from zabcheck.checker.dsl.values import Exact, encode_canonical, permute
from zabcheck.checker.exploration.query import build_query
from zabcheck.checks.abstract_refinement import check_as_property
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.premises import explain_failure
from zabcheck.model.zookeeper.presets import failover, voter
from zabcheck.model.zookeeper.protocol import election, leader, learner, threads
from zabcheck.model.zookeeper.state.erased import ANY_REQUEST
from zabcheck.model.zookeeper.state.server import Server
from zabcheck.model.zookeeper.transitions.abstract_election import defers_decisions

SMALL = {"servers": 2, "transactions": 0}
SAFETY = Options(("Leadership1",), cache=False)


@pytest.fixture
def mutate(monkeypatch):
    """Replace text in the source of a function, for every module that has imported it."""

    def apply(function, old, new):
        source = textwrap.dedent(inspect.getsource(function))
        assert source.count(old) == 1
        module = compile(source.replace(old, new), function.__code__.co_filename, "exec")
        (code,) = (c for c in module.co_consts if isinstance(c, CodeType) and c.co_name == function.__name__)
        monkeypatch.setattr(function, "__code__", code)

    return apply


# Erased values

READS = (
    "x == None", "x != 1", "1 == x", "frozenset() == x", "x < 1", "1 < x", "(1, 2) < x", "not x", "x or 1", "1 in x",
    "x in (1, 2)", "x in {1, 2}", "{1: 2}.get(x)", "list(x)", "len(x)", "x[0]", "x.zxid", "x + 1", "1 - x", "max(1, x)",
    "x | {1}", "frozenset() | x", "frozenset() >= x", "frozenset().union(x)", "range(x)", "x == Erased('other')",
)  # fmt: skip


@pytest.mark.parametrize("expression", READS)
def test_every_read_of_an_erased_value_names_the_field(expression):
    with pytest.raises(ErasedReadError, match=r"reads Server\.field"):
        eval(compile(expression, __file__, "eval"), vars(leader) | {"x": Erased("Server.field")})  # noqa: S307


def test_the_checker_can_store_an_erased_value():
    copies = pickle.loads(pickle.dumps(ANY_REQUEST)), permute(ANY_REQUEST, {})  # noqa: S301
    for copy in copies:
        assert Exact((copy,)) == Exact((ANY_REQUEST,)) != Exact((replace(ANY_REQUEST, round=1),))
        assert encode_canonical(copy) == encode_canonical(ANY_REQUEST)


# By field: a harmless read after discovery. Only a second election reaches it, so that the initial states can be built.
FIELD_READS = {
    "connecting": "learner in me.connecting",
    "electing": "me.electing == None",
    "elected": "bool(me.elected)",
    "round": "me.round > 1",
}


def read_in_on_ack(mutate, expression):
    mutate(leader.on_ack, "    stage = me", f"    me.epoch > 2 and ({expression})\n    stage = me")


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("field", ["connecting", "electing", "elected"])
def test_the_vote_by_vote_search_falls_back_if_a_handler_reads_an_erased_field(mutate, field):
    read_in_on_ack(mutate, FIELD_READS[field])
    result, unreduced = zabcheck.check("failover", SMALL, SAFETY), check(failover.model, SMALL, SAFETY)
    assert (result.verdict, result.reductions, result.distinct_states) == (
        "holds",
        (),
        unreduced.distinct_states,
    )
    assert f"on_ack reads Server.{field}" in result.remarks[-1]


@pytest.mark.slow
@pytest.mark.parametrize("engine", [pytest.param("native", marks=needs_core), "interpreted"])
@pytest.mark.parametrize("field", FIELD_READS)
def test_the_abstract_election_is_inconclusive_if_a_handler_reads_an_erased_field(mutate, field, engine):
    read_in_on_ack(mutate, FIELD_READS[field])
    result = zabcheck.check("failover", SMALL | {"election": "abstract"}, SAFETY, engine=engine)
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.PREMISE)
    assert f"on_ack reads Server.{field}" in result.reason


def test_a_read_during_start_up_is_inconclusive_too(mutate):
    mutate(leader.record_newleader_ack, "|= {learner}", "|= me.electing | {learner}")
    result = zabcheck.check("failover", SMALL | {"election": "abstract"}, SAFETY)
    assert (result.verdict, "Server.electing" in result.reason) == ("incomplete", True)


@pytest.mark.slow
def test_a_refinement_check_is_inconclusive_if_a_handler_reads_an_erased_field(mutate):
    read_in_on_ack(mutate, FIELD_READS["electing"])
    result = check_as_property(build_query(failover.model, SMALL | {"election": "abstract"}, Options(), ()))
    assert (result.verdict, "Server.electing" in result.reason) == ("incomplete", True)


@pytest.mark.slow
@needs_core
def test_a_search_with_erased_values_resumes(tmp_path):
    scope, path = SMALL | {"election": "abstract"}, tmp_path / "search"
    whole = zabcheck.check("failover", scope, SAFETY)
    zabcheck.check("failover", scope, replace(SAFETY, limits=Limits(depth=9), checkpoint=path))
    resumed = zabcheck.check("failover", scope, replace(SAFETY, resume=path))
    assert [note.kind for note in resumed.search_notes] == [NoteKind.CHECKPOINT_RESUMED]
    assert (resumed.verdict, resumed.distinct_states) == ("holds", whole.distinct_states)


# Dropped messages and steps

DECIDED = "    elif me.role is not Role.LOOKING:\n"
RECORD = "    me.recvset[sender] = notification\n"
# A premise, a mutant that breaks it, and a part of the explanation.
MUTANTS = {
    "late-vote-read": (
        "late votes",
        election.on_notification,
        DECIDED,
        DECIDED + "        notification.round > 1\n",
        "content",
    ),
    "late-reply-ends-role": (
        "late votes",
        election.on_notification,
        DECIDED,
        DECIDED + "        if notification.role is Role.LEADING: me.role = Role.LOOKING\n",
        "changes Server.role",
    ),
    "late-reply-in-one-phase": (
        "late votes",
        election.on_notification,
        DECIDED,
        DECIDED + "        if notification.role is Role.FOLLOWING and me.phase is None: pass\n",
        "reads Server.phase",
    ),
    "late-reply-closes": (
        "late votes",
        election.on_notification,
        DECIDED,
        DECIDED + "        if notification.role is Role.FOLLOWING: out.close(sender)\n",
        "calls Outbox.close",
    ),
    "final-vote-sets-epoch": (
        "late votes",
        Server.update_election_vote,
        "vote = self.elected.vote",
        "vote, self.current_epoch = self.elected.vote, epoch",
        "changes Server.current_epoch",
    ),
    "losing-vote-adopted": (
        "losing votes",
        election.on_looking_notification,
        "elif beats_proposal(me, notification.vote)",
        "elif notification.vote.zxid > me.proposal.zxid",
        "changes Server.proposal",
    ),
    "losing-vote-sets-zxid": (
        "losing votes",
        election.on_looking_notification,
        RECORD,
        RECORD + "    me.tree.set_zxid(notification.vote.zxid)\n",
        "reads Server.tree",
    ),
    "losing-vote-ends-wait": (
        "losing votes",
        election.count_vote,
        "vote):\n            return\n",
        "vote):\n            pass\n",
        "Server.finalizing",
    ),
    "any-vote-counts": (
        "losing votes",
        election.has_quorum,
        "view_item(votes, sid, is_vote_for, proposal)",
        "votes[sid]",
        "Server.finalizing",
    ),
    "stale-vote-counts": (
        "losing votes",
        election.on_looking_notification,
        "        return\n",
        "        pass\n",
        "Server.recvset",
    ),
    "losing-vote-confirms": (
        "losing votes",
        election._is_leading,
        " and notification.role is Role.LEADING",
        "",
        "counts it",
    ),
    "election-reads-promise": (
        "election inputs",
        election.on_looking_notification,
        "        own = ",
        "        me.accepted_epoch\n        own = ",
        "reads Server.accepted_epoch",
    ),
    "election-sets-epoch": (
        "election inputs",
        election.leave_election,
        "    me.proposal = None\n",
        "    me.proposal, me.epoch = None, 9\n",
        "changes Server.epoch",
    ),
    "leader-promises-at-once": (
        "brief roles",
        leader.become_leader,
        "    me.phase =",
        "    me.accepted_epoch += 1\n    me.phase =",
        "changes Server.accepted_epoch",
    ),
    "learner-truncates-at-once": (
        "brief roles",
        threads.become_learner,
        "    me.phase =",
        "    me.disk.truncate(me.last_committed)\n    me.phase =",
        "reads Server.disk",
    ),
    "leader-keeps-epoch": (
        "brief roles",
        threads.clear_role_state,
        "    me.epoch = 0\n",
        "",
        "changes Server.epoch",
    ),
    "empty-step-acknowledges": (
        "no-op steps",
        learner._log_rest,
        "    me.to_acknowledge = ()\n",
        "    out.send(1, Ack(Zxid(1, 1)))\n",
        "calls Outbox.send",
    ),
    "empty-step-drops-proposals": (
        "no-op steps",
        learner._log_committed,
        "me.packets_committed.clear()",
        "me.not_logged.clear()",
        "Server.not_logged",
    ),
}


@pytest.mark.parametrize("name", MUTANTS)
def test_a_mutant_breaks_its_premise(mutate, name):
    premise, function, old, new, explanation = MUTANTS[name]
    mutate(function, old, new)
    assert explanation in explain_failure(Scope(release="fixed"), premise)


@pytest.mark.slow
@pytest.mark.parametrize("premise", sorted({mutant[0] for mutant in MUTANTS.values()}))
@pytest.mark.parametrize(
    "bounds", [{"release": "fixed"}, {"servers": 1}, {"servers": 2, "observers": 1}], ids=str
)
def test_the_handlers_satisfy_the_premise(premise, bounds):
    assert explain_failure(Scope(**bounds), premise) == ""


@pytest.mark.slow
@pytest.mark.parametrize("variant", model.variants)
def test_no_variant_turns_a_reduction_off_that_its_switches_allow(variant, monkeypatch):
    scope = build_query(model, {}, Options(), variant).varied_scope
    assert scope.may_assume("late votes")
    assert scope.may_assume("no-op steps")
    assert scope.may_assume("losing votes") or not scope.switches.decides_by_quorum
    defers = defers_decisions(scope)
    monkeypatch.setattr(Scope, "may_assume", lambda *_: True)
    assert defers == defers_decisions(scope)


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize(
    ("name", "bounds"),
    [
        ("losing-vote-ends-wait", {"election": "fine", "phases": "election", "rounds": 1}),
        ("late-reply-in-one-phase", {"election": "fine", "phases": "election", "rounds": 1, "servers": 3}),
        ("empty-step-drops-proposals", {}),
        ("leader-keeps-epoch", {"election": "abstract", "grain": "coarse", "epochs": 2}),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_reduction_whose_premise_fails_is_off(mutate, name, bounds):
    def count_states():
        return check(model, Scope(**SMALL | bounds, release="fixed", crashes=0), SAFETY).distinct_states

    reduced = count_states()
    mutate(*MUTANTS[name][1:4])
    assert count_states() > reduced


@pytest.mark.slow
@needs_core
def test_the_vote_by_vote_search_falls_back_if_a_dropped_reply_matters(mutate):
    mutate(*MUTANTS["late-reply-in-one-phase"][1:4])
    result = zabcheck.check("failover", SMALL, SAFETY)
    assert (result.verdict, result.reductions) == ("holds", ())
    assert "a FOLLOWING server that receives a vote reads Server.phase" in result.remarks[-1]


# The composition


@pytest.fixture
def compose(monkeypatch):
    monkeypatch.setattr(voter, "HISTORIES", voter.HISTORIES[:1])
    return lambda: zabcheck.check("failover", SMALL, replace(SAFETY, compose=True))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["late-reply-in-one-phase", "election-reads-promise"])
def test_the_composition_is_inconclusive_if_its_election_part_omits_an_input(mutate, compose, name):
    mutate(*MUTANTS[name][1:4])
    result = compose()
    assert (result.verdict, [part.verdict for part in result.composition]) == (
        "incomplete",
        ["incomplete", "not checked"],
    )
    assert MUTANTS[name][-1] in result.reason


@pytest.mark.slow
@needs_core
def test_the_composition_uses_numbered_servers_if_a_handler_compares_a_number(mutate, compose):
    assert compose().symmetric_states is not None
    read_in_on_ack(mutate, "me.sid == 2")
    result = compose()
    assert (result.verdict, result.symmetric_states) == ("holds", None)
