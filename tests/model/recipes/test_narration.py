"""The wording of recipe steps, and the rendered requests that stored traces contain."""

from __future__ import annotations

import pytest

from zabcheck.checker import Answer, Id
from zabcheck.model.recipes import narration
from zabcheck.model.recipes.requests import (
    Belief,
    Create,
    Delete,
    Event,
    Exists,
    GetChildren,
    Multi,
    NextEvent,
    Rest,
    Use,
)
from zabcheck.model.recipes.tree import Change

C1 = Id("c1")


@pytest.mark.parametrize(
    ("client_request", "rendered", "step"),
    [
        (Exists("/x", watch=True), "look for /x with a watch", "c1 checks whether /x exists (with a watch)"),
        (GetChildren(""), "list /", "c1 lists the children of /"),
        (
            Multi((Delete("/x"), Create("/x"))),
            "delete /x and create /x",
            "c1 runs a multi (delete /x, create /x)",
        ),
        (NextEvent(), "wait for an event", "c1 waits for a watch event"),
        (Rest(), "wait a while", "c1 sleeps between polls"),
        (Use(2), "use what is protected with token 2", "c1 uses the protected resource with fencing token 2"),
    ],
)
def test_steps_are_worded_independently_of_stored_states(
    client_request: object, rendered: str, step: str
) -> None:
    assert (str(client_request), narration.describe_request(C1, client_request)) == (rendered, step)


def test_a_rejected_write_names_its_error() -> None:
    rejected = Change(answer=Answer(error="NodeExists"))
    assert narration.describe_write(C1, Create("/x"), rejected) == "c1 fails to create /x (NodeExists)"


def test_events_have_zookeepers_names() -> None:
    assert narration.format_event(Event("children", "")) == "NodeChildrenChanged for /"


def test_a_withdrawn_claim_is_negated() -> None:
    assert narration.describe_withdrawal(C1, Belief("holds the lock")) == "c1 no longer holds the lock"
    assert narration.describe_withdrawal(C1, Belief("is the master")) == "c1 is no longer the master"


def test_a_failure_is_named_once() -> None:
    assert narration.describe_ending("failed: KeyError: 'x'") == "has failed with KeyError: 'x'"
    assert narration.describe_ending("ConnectionLoss") == "has failed with ConnectionLoss"
