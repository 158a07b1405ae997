import queue


def work(client, me):
    q = queue.Queue()
    if me == "c1":
        client.create("/go")
    elif not client.exists("/go", watch=q.put):
        try:
            q.get(timeout=5)
        except queue.Empty:
            assert False, "timed out"
