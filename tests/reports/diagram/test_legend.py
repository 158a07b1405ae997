"""Each line of a sequence diagram means what its legend says, however a model represents its network."""

import re
from xml.etree import ElementTree as ET

import pytest

from zabcheck.cli.main import main

MODEL = """\
from dataclasses import dataclass, field
from zabcheck.checker import Channel, Model, SetOf, choose, require

@dataclass(frozen=True)
class Scope: ...

@dataclass
class State:
    seen: dict[int, int]
    inbox: dict[int, Channel[str]]
    network: SetOf[str] = field(default_factory=SetOf)
    wire: Channel[str] = field(default_factory=Channel)
    steps: int = 0

model = Model("ping", "One message", Scope)
model.initial(lambda scope: State({{1: 0, 2: 0}}, {{1: Channel(), 2: Channel()}}))

@model.transition(over=lambda scope: (1, 2))
def send(s, node):
    require(node == 1 and s.steps == 0)
    s.steps += 1
    {send}

@model.transition({options})
def end(s{parameter}):
    {end}
    s.steps += 1

model.invariant(name="unfinished")(lambda s: s.steps < 2)
"""
BY_NODE, INBOX = "over=lambda scope: (2,)", "s.inbox[2].send('ping')"
# By name: how the message is sent, the options and the body of the step that ends it, and the lines to draw.
NETWORKS = {
    "set": ("s.network.add('ping')", "", "s.network.remove(choose(s.network))", []),
    "channel": (INBOX, BY_NODE, "s.inbox[node].receive()", ["received"]),
    "unknown receiver": ("s.wire.send('ping')", "", "s.wire.receive()", []),
    "dropped by a fault": (INBOX, f"{BY_NODE}, fault=True", "s.inbox[node].receive()", ["lost"]),
    "handled in a fault": (
        INBOX,
        f"{BY_NODE}, fault=True",
        "s.inbox[node].receive(); s.seen[node] = 1",
        ["received"],
    ),
}


@pytest.mark.parametrize("network", NETWORKS)
def test_only_a_lost_message_is_dashed_and_only_a_received_one_an_arrow(
    network, tmp_path, monkeypatch, capsys
):
    send, options, end, fates = NETWORKS[network]
    monkeypatch.chdir(tmp_path)
    source = MODEL.format(send=send, options=options, parameter=", node" if options else "", end=end)
    (tmp_path / "ping.py").write_text(source)
    assert (
        main(
            [
                "check",
                "ping.py",
                "--diagram",
                "--export",
                "a.steps.svg",
                "--export",
                "a.mmd",
                "--html",
                "a.html",
            ]
        )
        == 1
    )
    is_shared, is_lost, is_received = not options, "lost" in fates, "received" in fates

    svg = ET.parse("a.steps.svg").getroot()  # noqa: S314 - written just now
    rules = re.findall(r"\.([\w-]+) \{[^}]*stroke-dasharray: \d", svg.findtext(".//{*}style"))
    classes = {name for element in svg.iter() for name in element.get("class", "").split()}
    assert classes.intersection(rules) == ({"lost"} if is_lost else set())
    assert [each.get("data-fate") for each in svg.iter() if each.get("data-fate")] == fates
    assert ("shared" in classes) == is_shared

    page = (tmp_path / "a.html").read_text()
    assert re.findall(r'data-fate="(\w+)" data-sent', page) == fates
    assert "shaded band: step without a single actor" in page

    mermaid = (tmp_path / "a.mmd").read_text()
    assert ("--x" in mermaid, "->>" in mermaid) == (is_lost, is_received)

    legend, _, drawing = capsys.readouterr().out.partition("Diagram")[2].partition("\n")
    assert ("╳" in drawing, "▶" in drawing, "░" in drawing) == (is_lost, is_received, is_shared)
    assert {mark for mark in drawing if not mark.isascii()} <= {*legend, *"│─▶"}
