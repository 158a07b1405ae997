"""A brute-force check of the definitions, and a simulated replicated register that produces histories."""

import math
from itertools import combinations, permutations

from zabcheck.traces.results.linearization import NIL, RegisterOperation


def is_valid(operations, *, is_strict, until=math.inf):
    """Try every order of the writes. Only the operations that returned by ``until`` need take effect."""
    required = [each for each in operations if each.is_acknowledged and each.returned <= until]
    writes = [each for each in required if each.written is not None]
    optional = [each for each in operations if each.written is not None and each not in required]
    reads = sorted((each for each in required if each.written is None), key=lambda each: each.invoked)
    return any(
        explains(order, reads, is_strict=is_strict)
        for count in range(len(optional) + 1)
        for chosen in combinations(optional, count)
        for order in permutations([*writes, *chosen])
    )


def precedes(one, other):
    """Equal times order only the acknowledged operations of one session."""
    is_ordered = one.session == other.session and other.is_acknowledged
    return one.returned < other.invoked or (is_ordered and one.returned == other.invoked)


def explains(order, reads, *, is_strict):
    """Return whether the writes are legal in this order, and each read can be given a prefix of it."""
    states = [{}]
    for index, write in enumerate(order):
        if write.expected not in (None, states[-1].get(write.key, NIL)):
            return False
        if any(precedes(later, write) for later in order[index:]):
            return False
        states.append(states[-1] | {write.key: write.written})
    seen = {write: length for length, write in enumerate(order, 1)}
    for read in reads:  # the shortest possible prefix leaves the most choice to later reads
        earlier = (each for each in seen if precedes(each, read))
        shortest = max(
            (seen[each] for each in earlier if is_strict or each.session == read.session), default=0
        )
        longest = next((n for n, write in enumerate(order) if precedes(read, write)), len(order))
        lengths = [n for n in range(shortest, longest + 1) if states[n].get(read.key, NIL) == read.expected]
        if not lengths:
            return False
        seen[read] = lengths[0]
    return True


def simulate(  # noqa: PLR0913
    random, count, *, clients=3, keys=1, values=3, unknown=0.2, lag=0, readers=0, pipelines=False
):
    """Return a history that satisfies ZooKeeper's model, and is linearizable if reads ``lag`` by no writes.

    With ``values=None`` each write has its own value. The first ``readers`` clients never write.
    """
    states, seen, sessions = [{}], {}, list(range(clients))
    running, lost, operations, time = {}, [], [], 0

    def apply(request):
        key, session = request["key"], request["session"]
        if request["is_read"]:
            seen[session] = random.randint(max(seen.get(session, 0), len(states) - 1 - lag), len(states) - 1)
            request["expected"] = states[seen[session]].get(key, NIL)
        elif request["expected"] in (None, states[-1].get(key, NIL)):
            states.append(states[-1] | {key: request["written"]})
            seen[session] = len(states) - 1
        else:
            return "failed"
        return "applied"

    def record(request, returned):
        fields = (request[name] for name in ("session", "session", "key", "expected", "written", "invoked"))
        operations.append(RegisterOperation(*fields, returned, f"history:{request['invoked']}"))

    while len(operations) < count or running:
        time, client = time + 1, random.randrange(clients)
        if lost and random.random() < 0.1:
            apply(lost.pop(random.randrange(len(lost))))
        if client not in running:
            if len(operations) + len(running) < count:
                key = f"k{random.randrange(keys)}"
                function = "read" if client < readers else random.choice(("read", "read", "write", "cas"))
                compared = random.choice(states[-2:]).get(key, NIL)
                running[client] = {
                    "session": f"c{sessions[client // 2 if pipelines else client]}",
                    "key": key,
                    "is_read": function == "read",
                    "expected": compared if function == "cas" else None,
                    "written": None
                    if function == "read"
                    else str(random.randrange(values) if values else time),
                    "invoked": time,
                    "stage": "sent",
                }
        elif not running[client]["is_read"] and random.random() < unknown / 2:
            request, sessions[client] = running.pop(client), clients + time
            record(request, math.inf)
            if request["stage"] == "sent" and random.random() < 0.5:
                lost.append(request)
        elif running[client]["stage"] == "sent":
            running[client]["stage"] = apply(running[client])
        elif (request := running.pop(client))["stage"] == "applied":
            record(request, time)
    return operations


def corrupt(random, operations):
    """Return the history with one observed value replaced by another that some operation has."""
    observers = [n for n, each in enumerate(operations) if each.expected is not None and each.is_acknowledged]
    if not observers:
        return operations
    index, value = random.choice(observers), random.choice(operations).written or NIL
    return [each._replace(expected=value) if n == index else each for n, each in enumerate(operations)]


def coarsen(operations, unit):
    """Round the times outward, as a clock with a low resolution does, so that some become equal."""
    return [
        each._replace(
            invoked=each.invoked // unit,
            returned=-(-each.returned // unit) if each.is_acknowledged else math.inf,
        )
        for each in operations
    ]
