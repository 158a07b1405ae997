"""P1s is violated by zookeeper with acknowledged-before-logged.

Committed proposals survive: each is in the initial history of every later epoch.

The defect is injected. The test replays the steps below. If they do not violate P1s, it
searches the state space. It fails if no violation is found. To require a fix, replace
violates() with keeps().

Written by zabcheck check --write-test.
zabcheck 0.7.0, format version 2.
"""

STEPS = (
    "elect(2, ⟨1, 2⟩)",
    "connect(1, 2)",
    "leader_process_followerinfo(2, 1)",
    "learner_process_leaderinfo(1, 2)",
    "leader_process_ackepoch(2, 1)",
    "leader_send_newleader(2, 1)",
    "learner_process_diff(1, 2)",
    "learner_process_newleader(1, 2)",
    "leader_process_ack(2, 1)",
    "learner_process_uptodate(1, 2)",
    "leader_process_request(2)",
    "learner_process_proposal(1, 2)",
    "leader_process_ack(2, 1)",
    "leader_process_ack(2, 1)",
    "crash(2)",
    "learner_notice_end(1, 2)",
    "restart(2)",
    "elect(2, ⟨1, 2⟩)",
    "connect(1, 2)",
    "leader_process_followerinfo(2, 1)",
    "learner_process_leaderinfo(1, 2)",
    "leader_process_ackepoch(2, 1)",
    "leader_send_newleader(2, 1)",
    "learner_process_diff(1, 2)",
    "learner_process_newleader(1, 2)",
    "leader_process_ack(2, 1)",
)


def test_p1s(zabcheck):
    check = zabcheck(
        "zookeeper",
        servers=2,
        observers=0,
        absent=0,
        history=1,
        transactions=1,
        epochs=4,
        crashes=1,
        partitions=0,
        timeouts=0,
        resets=0,
        write_failures=0,
        reconfigurations=0,
        spares=1,
        change="any",
        change_by="reconfig",
        rounds=3,
        window=500,
        counter=4294967295,
        grain="coarse",
        election="coarse",
        discovery="fine",
        storage="coarse",
        phases="all",
        release="fixed",
        start="cold",
        revision=6,
        late_acks=0,
        snapshots=0,
        variant="acknowledged-before-logged",
    )
    check.along(*STEPS, search=True).violates("P1s")
