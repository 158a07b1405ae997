"""c2 takes an ephemeral znode as proof that its owner is alive, but the znode outlives a crash."""

import time


def work(client, me):
    if me == "c2":
        return bool(client.exists("/member"))
    client.create("/member", ephemeral=True)
    time.sleep(0.01)
    return True


def after(client, results):
    assert results["c1"] or not results["c2"]
