"""P1s is violated by zookeeper with acknowledged-before-logged.

What was ever committed is in the initial history of every epoch that is established
later: it is never lost.

The defect is there on purpose. The test takes the steps below and passes as long as P1s
is false on the way: it fails when the model is no longer caught. For a defect to be
mended, let it claim keeps.

Written by zabcheck check --write-test.
"""

STEPS = (
    "elect(2, ⟨1, 2⟩)",
    "connect(1, 2)",
    "leader_process_followerinfo(2, 1)",
    "learner_process_leaderinfo(1, 2)",
    "leader_process_ackepoch(2, 1)",
    "learner_process_diff(1, 2)",
    "leader_send_newleader(2, 1)",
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
    "learner_process_diff(1, 2)",
    "leader_send_newleader(2, 1)",
    "learner_process_newleader(1, 2)",
    "leader_process_ack(2, 1)",
)


def test_p1s(check):
    question = check(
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
        rounds=3,
        window=500,
        counter=4294967295,
        grain="coarse",
        election="coarse",
        discovery="fine",
        storage="coarse",
        phases="all",
        release="mended",
        variant="acknowledged-before-logged",
    )
    question.along(*STEPS).violates("P1s")
