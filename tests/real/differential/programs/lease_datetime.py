"""kazoo's NonBlockingLease: a holder that pauses longer than the lease overlaps with the next one."""

import datetime

from zabcheck.testing import exclusive


def work(client, me):
    if client.NonBlockingLease("/lease", datetime.timedelta(seconds=30), identifier=me):
        with exclusive("job"):
            pass
