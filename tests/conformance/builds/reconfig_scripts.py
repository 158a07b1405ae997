"""The scripts of the reconfiguration schedules, which `generate` registers.

The setup of each contains the reconfig request, so a build that rejects the request is undecided.
"""

from zabcheck.model.zookeeper.catalog.switches import Sync

# Replay on servers supports reconfiguration only with separate discovery steps.
OPTIONS = {"release": "3.9.5", "reconfigurations": 1, "discovery": "fine"}
# For each script: the arguments of `generate.schedule`, its options, and the function.
RECONFIG_SCRIPTS = []


def schedule(*arguments, **options):
    def register(function):
        RECONFIG_SCRIPTS.append((arguments, OPTIONS | options, function))
        return function

    return register


def elect(run, leader, *followers, hold=()):
    run.take(f"elect({leader}, {tuple(sorted((leader, *followers)))})")
    run.drain(hold=["adopt_configuration", *hold])


@schedule(
    *("reconfig-forgotten", "two-restarts", "two-leaders", "QuorumsIntersect"),
    change="replace",
    crashes=2,
    partitions=4,
)
def restart_twice_before_commit(run):
    """A server acknowledges a reconfig, misses the commit, and restarts twice in a partition with the replaced one."""
    elect(run, 3, 1, 2)
    run.take("adopt_configuration(4, 3)", "join(4, 3)")
    run.drain()
    run.take("partition(1, 3)", "partition(1, 4)", "leader_process_reconfig(3, replace 1 by 4)")
    run.drain(hold=["learner_process_commit(2", "adopt_configuration"])
    run.take("crash(2)", "partition(2, 3)", "partition(2, 4)", "restart(2)", "crash(2)", "restart(2)")


@schedule(
    *("reconfig-old-quorum-epoch", "two-attempts", "lost-write", "P1s"),
    change="replace",
    crashes=2,
    timeouts=2,
    epochs=5,
)
def begin_epochs_without_joiner(run):
    """The replaced server begins two epochs without the joiner, which then helps to commit a write."""
    elect(run, 3, 1, 2)
    run.take("adopt_configuration(4, 3)", "join(4, 3)")
    run.drain()
    run.take("leader_process_reconfig(3, replace 2 by 4)")
    run.drain(hold=["learner_process_commit", "adopt_configuration"])
    run.take("crash(3)")
    run.drain()
    for attempt in range(2):
        run.take("elect(2, (1, 2, 4))", "connect(1, 2)", "connect(4, 2)")
        if attempt == 0:
            run.start_trigger()
        run.drain(hold=["leader_process_followerinfo(2, 4)"])
        run.take("learner_time_out(4, 2)")
        run.until("leader_lose_quorum(2)")
        run.drain()
    run.take("restart(3)", "adopt_configuration(4, 3)")
    elect(run, 4, 3)
    run.take("leader_process_request(4)")
    run.drain()
    run.take("crash(4)")


@schedule(
    "reconfig-leader-removed", "crash-at-commit", "removed-leader", "ChangeEnds", servers=2, change="remove"
)
def crash_after_removing_itself(run):
    """The leader of two servers commits its own removal, and crashes before its follower learns of the commit."""
    elect(run, 2, 1)
    run.take("leader_process_reconfig(2, remove 2)", "learner_process_proposal(1, 2)", "log_thread_write(1)")
    run.take("leader_process_ack(2, 1)", "log_thread_write(2)", "crash(2)")


@schedule(
    *("reconfig-activated-early", "sync-while-pending", "early-activation", "ConfigurationCommitted"),
    change="remove",
)
def synchronize_while_pending(run):
    """A follower receives NEWLEADER and UPTODATE while a reconfig is proposed, but logged by no server."""
    elect(run, 3, 1, 2, hold=["leader_send_newleader(3, 2)"])
    run.take("leader_process_reconfig(3, remove 1)")
    run.until("learner_process_uptodate(2, 3)", hold=["log_thread_write", "learner_process_proposal(1"])
    run.sync_through(2, Sync.START)


@schedule(
    *("reconfig-not-activated", "behind-a-write", "stale-configuration", "ConfigurationCurrent"),
    change="add",
)
def commit_before_uptodate(run):
    """A joining server receives a write and the reconfig that adds it, and both commits, before UPTODATE."""
    elect(run, 3, 1, 2)
    run.take("adopt_configuration(4, 3)", "join(4, 3)")
    hold = ["leader_process_ack(3, 4)"]
    run.drain(hold=hold)
    for request in ("leader_process_request(3)", "leader_process_reconfig(3, add 4)"):
        run.take(request)
        run.drain(hold=hold)


@schedule("reconfig-stalls-writes", "demoted-voter", "stalled-writes", "Progress", servers=2, change="role")
def lose_old_quorum(run):
    """One of two voters acknowledges its change to observer, and crashes before it receives the next write."""
    elect(run, 2, 1)
    run.take(
        "leader_process_reconfig(2, role 1)", "leader_process_request(2)", "learner_process_proposal(1, 2)"
    )
    run.take("log_thread_write(1)", "leader_process_ack(2, 1)", "log_thread_write(2)", "crash(1)")


@schedule("reconfig-strands-server", "unsent-proposal", "stranded-server", "Join", change="remove")
def crash_before_sending(run):
    """A leader proposes to remove a follower, and crashes before any follower receives the proposal."""
    elect(run, 3, 1, 2)
    run.take("leader_process_reconfig(3, remove 1)", "crash(3)")
