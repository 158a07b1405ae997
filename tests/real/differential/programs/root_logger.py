"""Correct; logs through the root logger."""

import logging


def work(client, me):
    logging.info("registering")
    client.create("/" + me)
