"""Reads the ensemble picture as a user does, and derives the same facts from a model's state without `picture.py`."""

import re
from xml.etree import ElementTree as ET

from zabcheck.checker.dsl.values import render
from zabcheck.model.zookeeper.properties.ordering import get_delivered

# The first word of a label, where it is not the name of the message's class.
MESSAGE_KINDS = dict.fromkeys(("vote", "query", "LEADING,", "FOLLOWING,", "OBSERVING,"), "NOTIFICATION")


def find_all(element, css_class):
    return [each for each in element.iter() if css_class in each.get("class", "").split()]


def get_text(element, css_class):
    (found,) = find_all(element, css_class)
    return found.text or ""


def read_entry(cell):
    zxid = get_text(cell, "zxid")
    return (
        zxid.removesuffix(" ✓"),
        get_text(cell, "place"),
        zxid.endswith("✓"),
        bool(find_all(cell, "delivered")),
    )


def read_picture(svg):
    """Return the facts that the picture's text and marks state. Entries are (zxid, place, committed, delivered)."""
    root = ET.fromstring(svg)  # noqa: S314 - the product's own output
    servers, removed, removed_commits, messages, lost, hidden = {}, {}, {}, [], [], 0
    for card in find_all(root, "server"):
        name, entries = get_text(card, "name").removeprefix("server "), find_all(card, "entry")
        elided = sum(int(get_text(cell, "zxid").split()[0]) for cell in find_all(card, "elided"))
        epochs = [int(number) for number in re.findall(r"\d+", get_text(card, "epoch"))]
        gone = find_all(card, "removed")
        removed[name] = {read_entry(cell)[:2] for cell in gone}
        removed_commits[name] = {zxid for zxid, _, is_committed, _ in map(read_entry, gone) if is_committed}
        servers[name] = {
            "role": get_text(card, "role"),
            "epochs": (epochs[0], epochs[-1]),
            "vote": tuple(re.findall(r"[\d.]*\d", get_text(card, "vote"))),
            "round": next(map(int, re.findall(r"round (\d+)", get_text(card, "activity"))), None),
            "leader": next(iter(re.findall(r"leader (\d+)", get_text(card, "activity"))), None),
            "log": [None] * elided + [read_entry(cell) for cell in entries if cell not in gone],
        }
    for inbox in find_all(root, "inbox"):
        hidden += sum(int(more.text.split()[0]) for more in find_all(inbox, "more"))
        for packet in find_all(inbox, "packet"):
            sender, label = get_text(packet, "sender"), get_text(packet, "what")
            kind = MESSAGE_KINDS.get(label.split()[0], label.split()[0].rstrip(","))
            row = (sender.split()[-1], inbox.get("data-server").removeprefix("s"), kind, label)
            (lost if sender.startswith("lost") else messages).append(row)
    links = {
        tuple(link.get("data-between").replace("s", "").split()): link for link in find_all(root, "link")
    }
    lines = " ".join(line.text for line in find_all(root, "guarantee"))
    return {
        "servers": servers,
        "removed": removed,
        "removed commits": removed_commits,
        "messages": messages,
        "lost": lost,
        "hidden": hidden,
        "partitions": {pair for pair, link in links.items() if "partitioned" in "".join(link.itertext())},
        "connections": {pair for pair, link in links.items() if find_all(link, "connected")},
        "arrows": sum(len(find_all(link, "head")) for link in links.values()),
        "guarantees": dict(re.findall(r"\((\w+) is (not violated|violated|not checked)", lines)),
        "committed": re.findall(r"\d+\.\d+", get_text(root, "history")),
    }


def describe_state(evaluator, values):
    """Return the servers, messages, partitions, connections and commits of a state of either model."""
    state = evaluator.load_proxy(values)
    describe = describe_zab if hasattr(state, "oracle") else describe_zookeeper
    facts = describe(state)
    facts["messages"] = [
        (str(field.path[2]).removeprefix("s"), str(field.path[1]).removeprefix("s"), message)
        for field, value in zip(evaluator.schema.fields, values, strict=True)
        for message in field.cell.in_transit(value)
    ]
    if describe is describe_zookeeper:
        for name, server in facts["servers"].items():
            # Whatever field of a server holds a transaction, the picture must show the transaction.
            texts = " ".join(
                render(value)
                for field, value in zip(evaluator.schema.fields, values, strict=True)
                if field.path[:2] == ("servers", int(name)) and field.path[2] not in ("disk", "committed_log")
            )
            on_disk = {entry[0] for entry in server["log"]}
            applied = {str(txn.zxid) for txn in get_delivered(state.servers[int(name)])}
            in_memory = set(re.findall(r"(\d+\.\d+)=", texts)) - on_disk
            server["log"] += [
                (zxid, "memory", zxid in facts["committed"], zxid in applied)
                for zxid in sorted(in_memory, key=lambda zxid: tuple(map(int, zxid.split("."))))
            ]
    return facts


def describe_zookeeper(state):
    committed, servers = state.ghosts.committed.value, {}
    for sid, me in state.servers.items():
        vote = ()
        if me.role.name == "LOOKING":
            cast = me.proposal or me.vote
            is_cast = cast.leader > 0 and (me.proposal or sid in me.configuration.voters)
            vote = (cast.epoch, cast.zxid, cast.leader) if is_cast else ()
        elif me.role.name != "DOWN":
            vote = (me.leader or sid,)
        servers[str(sid)] = {
            "role": me.role.name,
            "epochs": (me.current_epoch, me.accepted_epoch),
            "vote": tuple(map(str, vote)),
            "round": me.round if me.proposal and me.role.name == "LOOKING" else None,
            "leader": me.leader and str(me.leader),
            "log": [
                (str(txn.zxid), "on disk", txn in committed, txn in get_delivered(me)) for txn in me.disk.log
            ],
        }
    return {
        "servers": servers,
        "partitions": {tuple(map(str, pair)) for pair in state.apart if state.apart[pair]},
        "connections": {(str(a), str(b)) for a, b in state.apart if state.links[a][b].is_open},
        "committed": [str(txn.zxid) for txn in sorted(committed)],
    }


def describe_zab(state):
    committed, servers = {each.txn for each in state.ghosts.committed.value}, {}
    for me in state.servers.values():
        committed.update(me.history.txns[: max(me.last_committed.index, 0)])
    for name, me in state.servers.items():
        servers[str(name)[1:]] = {
            "role": me.role.name,
            "epochs": (me.current_epoch, me.accepted_epoch),
            "vote": (),
            "round": None,
            "leader": me.leader and str(me.leader)[1:],
            "log": [
                (str(txn.zxid), "on disk", txn in committed, index < me.last_committed.index)
                for index, txn in enumerate(me.history.txns)
            ],
        }
    return {
        "servers": servers,
        "partitions": set(),
        "connections": {tuple(sorted((name, me["leader"]))) for name, me in servers.items() if me["leader"]},
        "committed": [str(txn.zxid) for txn in sorted(committed)],
    }


def list_zxids_of(message):
    """Return the zxids that a message's label must name."""
    kind = type(message).__name__
    if kind == "Notification":
        return [str(message.vote.zxid)] * (message.role.name == "LOOKING" and message.vote.leader > 0)
    if hasattr(message, "txn"):
        return [str(message.txn.zxid)]
    is_named = hasattr(message, "zxid") and kind != "Diff" and (kind != "Ack" or message.zxid.counter)
    return [str(message.zxid)] if is_named else []


def assert_picture_shows(svg, evaluator, values):
    """Assert that a picture states exactly the facts of the state ``values``, and return what it states."""
    shown, actual = read_picture(svg), describe_state(evaluator, values)
    for name, server in actual["servers"].items():
        elided = shown["servers"][name]["log"].count(None)
        assert all(entry[1:3] == ("on disk", True) for entry in server["log"][:elided])
        assert shown["servers"][name] == server | {"log": [None] * elided + server["log"][elided:]}
    assert shown["servers"].keys() == actual["servers"].keys()
    assert (shown["partitions"], shown["connections"]) == (actual["partitions"], actual["connections"])
    assert shown["committed"] == actual["committed"][-12:]
    assert shown["arrows"] == len({message[:2] for message in actual["messages"]})
    unmatched = list(actual["messages"])
    for sender, receiver, kind, label in shown["messages"]:
        key = (sender, receiver, kind)
        match = next(each for each in unmatched if (*each[:2], type(each[2]).__name__.upper()) == key)
        unmatched.remove(match)
        assert set(list_zxids_of(match[2])) <= set(re.findall(r"\d+\.\d+", label))
        if kind == "NOTIFICATION" and label.split()[0] != "query":
            vote = match[2].vote
            parts = (
                (vote.epoch, vote.zxid, vote.leader, match[2].round) if label[0] == "v" else (vote.leader,)
            )
            assert re.findall(r"[\d.]*\d", label) == list(map(str, parts))
    assert len(unmatched) <= shown["hidden"] <= len(unmatched) + 99 * bool(shown["lost"])
    return shown
