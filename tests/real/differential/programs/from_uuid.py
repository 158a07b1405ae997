"""Correct: random names, with uuid4 imported by name."""

from uuid import uuid4


def work(client, me):
    client.create(f"/job-{uuid4()}")
