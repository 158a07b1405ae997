"""Correct: short random names."""

import uuid


def work(client, me):
    client.create("/job-" + str(uuid.uuid4())[:8])
