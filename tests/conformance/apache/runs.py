"""Runs of the model at which it differed from Apache ZooKeeper, or still does."""

from tests.conformance.builds.script import Script
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.conformance.apache.random_runs import ModelRun

BOUNDS = {"storage": "fine", "transactions": 4, "epochs": 8, "crashes": 2, "timeouts": 9}


def start(release, **options):
    return Script(BOUNDS | {"release": release} | options, "P1s")


def finish(script):
    instances = {str(instance): instance for instance in script.evaluator.selection.transitions}
    path = (
        PathStep(instances[step], next(script.evaluator.successors(state, instances[step]))[0])
        for step, state in zip(script.steps, script.states, strict=False)
    )
    return ModelRun(script.evaluator, tuple(path), tuple(script.states))


def settle_after_each(script, *steps, hold=()):
    for step in steps:
        script.take(step)
        script.drain(hold=hold)


def join_after_write(release):
    """A follower receives a DIFF. The run ends as soon as it has joined."""
    script = start(release)
    settle_after_each(script, "elect(3, (2, 3))", "leader_process_request(3)")
    script.take("join(1, 3)")
    return finish(script)


def lose_snap(release):
    """The connection of a follower breaks before its SNAP arrives, while its tree differs from its disk."""
    script = start(release, history=0)
    settle_after_each(script, "elect(3, (1, 2, 3))", "learner_time_out(1, 3)", "learner_time_out(2, 3)")
    settle_after_each(script, "leader_lose_quorum(3)", "elect(2, (1, 2))")
    settle_after_each(script, "join(3, 2)", hold=["learner_process_snap"])
    script.take("learner_time_out(3, 2)")
    return finish(script)


def ack_of_removed_voter(release):
    """A write has its quorums while it waits behind another, and the next ACK for it is a removed voter's."""
    script = start(release, reconfigurations=1, change="replace")
    settle_after_each(script, "elect(3, (1, 3))", "join(4, 3)")
    slow = ["learner_process_proposal(1", "learner_process_commit(1", "leader_process_ack(3, 1"]
    script.take("leader_process_reconfig(3, replace 1 by 4)", "leader_process_request(3)")
    settle_after_each(script, "learner_process_proposal(1, 3)", "leader_process_request(3)", hold=slow)
    script.drain(hold=slow[2:])
    return finish(script)


def observer_misses_reconfig(release):
    """A write, a reconfig and a write commit while an observer synchronizes. The run ends at the last INFORM."""
    script = start(release, observers=1, reconfigurations=1, change="remove")
    settle_after_each(script, "elect(3, (2, 3))")
    write, hold = "leader_process_request(3)", ["leader_process_ack(3, 4"]
    settle_after_each(script, "join(4, 3)", write, "leader_process_reconfig(3, remove 1)", hold=hold)
    settle_after_each(script, write, hold=[*hold, "observer_process_inform"])
    script.take("observer_process_inform(4, 3)")
    return finish(script)


def stale_sync_mode(release):
    """Server 3 leaves a SNAP, leads an epoch, and then leaves a leader before it is synchronized."""
    script = start(release, history=0)
    settle_after_each(script, "elect(2, (1, 2))", "join(3, 2)")
    script.take("leader_process_request(2)", "log_thread_write(2)", "learner_time_out(1, 2)")
    settle_after_each(script, "learner_time_out(3, 2)", "leader_lose_quorum(2)")
    settle_after_each(script, "elect(2, (2, 3))", hold=["leader_send_newleader"])
    settle_after_each(script, "learner_time_out(3, 2)", "leader_lose_quorum(2)")
    settle_after_each(script, "elect(3, (1, 3))", "learner_time_out(1, 3)", "leader_lose_quorum(3)")
    script.take("elect(1, (1, 2))", "join(3, 1)", "learner_time_out(3, 1)")
    return finish(script)


def replace_log_file(release):
    """TRUNC keeps the first record of a follower's log, and the follower then logs the same proposal again."""
    script = start(release, history=0)
    settle_after_each(script, "elect(3, (1, 2, 3))")
    hold = ["log_thread_write(2", "log_thread_write(3"]
    settle_after_each(script, "leader_process_request(3)", "learner_time_out(1, 3)", "join(1, 3)", hold=hold)
    return finish(script)


def former_observer_leads(release):
    """Server 3 applies a write as an observer, is promoted, and then synchronizes a server that lacks the write."""
    script = start(release, servers=2, observers=2, reconfigurations=1, change="role")
    settle_after_each(script, "elect(2, (1, 2))", "join(3, 2)", "leader_process_request(2)")
    settle_after_each(
        script, "leader_process_reconfig(2, role 3)", "crash(2)", "elect(3, (1, 3))", "join(4, 3)"
    )
    return finish(script)


def rejoin_after_failed_epoch_write(release):
    """Server 1 fails to write acceptedEpoch, and receives the same LEADERINFO again."""
    script = start(release, write_failures=1)
    settle_after_each(script, "elect(3, (1, 2, 3))", hold=["learner_process_leaderinfo"])
    steps = "fail_during(1, learner_process_leaderinfo, (1, 3))", "join(1, 3)"
    settle_after_each(script, *steps, hold=["learner_process_leaderinfo(2"])
    return finish(script)


def weigh_single_voter(release):
    """A reconfig gives the only voter the weight 1, which a configuration file does not tell from the default."""
    script = start(release, servers=1, observers=1, reconfigurations=1, change="weight")
    settle_after_each(script, "elect(1, (1,))", "leader_process_reconfig(1, weight 1)")
    return finish(script)


def close_before_deferred_acks(release):
    """A follower's connection closes just after UPTODATE, while the commit of its DIFF is still buffered."""
    script = start(release)
    settle_after_each(script, "elect(3, (2, 3))", "leader_process_request(3)")
    settle_after_each(script, "join(1, 3)", hold=["learner_process_uptodate"])
    script.take("learner_process_uptodate(1, 3)", "leader_time_out(3, 1)")
    script.drain()
    return finish(script)
