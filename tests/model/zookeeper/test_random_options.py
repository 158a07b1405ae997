"""The options that the walks of the model `zookeeper` draw."""

from collections import defaultdict
from dataclasses import fields
from random import Random

import pytest

from zabcheck.checker import Options, check
from zabcheck.checker.dsl.scope import list_options
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.random_options import NOT_VARIED, draw_options

pytestmark = pytest.mark.slow

# By option and choice: why no walk draws it.
NOT_DRAWN = {
    ("election", "abstract"): "it is for safety only, and walks can afford the vote-by-vote election",
    ("start", "serving"): "a cold start reaches the same states",
}


def collect_values():
    values, random = defaultdict(set), Random(0)
    for _ in range(2_000):
        options = draw_options(random)
        for field in fields(Scope):
            values[field.name].add(options.get(field.name, field.default))
    return values


def test_every_option_is_varied_or_has_a_reason():
    assert {name for name, values in collect_values().items() if len(values) == 1} == NOT_VARIED.keys()


def test_every_choice_is_drawn_or_has_a_reason():
    values = collect_values()
    varied = [option for option in list_options(Scope) if option.name not in NOT_VARIED]
    choices = {(option.name, choice) for option in varied for choice in option.metadata["choices"]}
    assert {(name, choice) for name, choice in choices if choice not in values[name]} == NOT_DRAWN.keys()
    assert values["servers"] == set(range(1, 8))


@pytest.mark.parametrize(("variant", "verdict"), [((), "holds"), ("reconfig-promotes-unlogged", "violated")])
def test_an_observer_that_a_rolling_restart_promotes_logs_before_its_ack_counts(variant, verdict):
    bounds = {
        "servers": 2,
        "observers": 1,
        "start": "divergent",
        "transactions": 0,
        "crashes": 0,
        "epochs": 2,
    }
    bounds |= {"reconfigurations": 1, "change": "role", "change_by": "restart", "release": "fixed"}
    bounds |= {"grain": "coarse", "discovery": "coarse", "history": 2}
    assert check(model, bounds, Options(("CommittedLogDurability",)), variant=variant).verdict == verdict
