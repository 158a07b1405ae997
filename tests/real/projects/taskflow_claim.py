"""TaskFlow: one conductor claims a job."""

from contextlib import suppress

from taskflow.exceptions import UnclaimableJob
from taskflow.jobs.backends.impl_zookeeper import ZookeeperJobBoard

from zabcheck.testing import exclusive

# The compatibility check sends a four-letter command.
SETTINGS = {"path": "/board/jobs", "check_compatible": False}


def before(client):
    client.create("/board/jobs/job", b'{"uuid": "1", "name": "backup"}', makepath=True, sequence=True)
    client.create("/board/.trash")


def work(client, me):
    board = ZookeeperJobBoard(me, SETTINGS, client, emit_notifications=False)
    board.connect()
    for job in board.iterjobs(ensure_fresh=True):
        with suppress(UnclaimableJob):
            board.claim(job, me)
            with exclusive("the job"):
                pass
