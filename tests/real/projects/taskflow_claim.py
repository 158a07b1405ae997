"""TaskFlow: one conductor claims a job."""

from contextlib import suppress

from taskflow.exceptions import UnclaimableJob
from taskflow.jobs.backends.impl_zookeeper import ZookeeperJobBoard

from zabcheck.testing import exclusive

# Without connect(), the board has no watcher, whose threads would multiply the states.
SETTINGS = {"path": "/board/jobs"}


def before(client):
    client.create("/board/jobs/job", b'{"uuid": "1", "name": "backup"}', makepath=True, sequence=True)
    client.create("/board/.trash")


def work(client, me):
    board = ZookeeperJobBoard(me, SETTINGS, client, emit_notifications=False)
    for job in board.iterjobs(ensure_fresh=True):
        with suppress(UnclaimableJob):
            board.claim(job, me)
            with exclusive("the job"):
                pass
