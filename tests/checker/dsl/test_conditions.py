"""A condition that is true by accident is refused. Data from the state follows Python's truth rules."""

from __future__ import annotations

import pytest

from tests.checker.user_models import COUNTER, ENGINE_NAMES, check_source, expect_refusal, write_model
from zabcheck.checker import ContractError, check
from zabcheck.model_loader import load_model_file

HELPERS = """
MESSAGE = "too large"
HANDLERS = {0: len, 1: len}
async def is_ready(s): return False
def judge(s): return s.x < 2, "too large"
def find_pair(s): return (s.x, True) if s.x < 2 else None
def find_name(s): return "a" if s.x < 2 else ""
def collect(s):
    checks = []
    checks.append(s.x < 2)
    return checks
Result = typing.NamedTuple("Result", [("ok", bool), ("reason", str)])
Outcome = make_dataclass("Outcome", ["ok"])
STRICT = 1
def unpack(s):
    checks, _ = [s.x < 2], 0
    return checks
MESSAGES = {2: "too large"}
def ensure(condition, message): return condition or message
def unpack_message(s):
    ok, message = judge(s)
    return ok or message
def find_text(s):
    for text in s.bits[1:]:
        return s.x < 2 and text
    return False
def explain(s):
    text = "x is " + str(s.x)
    return text
"""

ACCIDENTS = [
    'f"x is {s.x}"',
    's.x < 2 or "large"',
    "s.x < 2 or MESSAGE",
    'True if s.x < 2 else "x is %d" % s.x',
    's.x < 2 or because("x is {}").format(s.x)',
    's.x < 2 or because("x is ") + s.name',
    '"" if s.x < 2 else "too large"',
    "str(s.x < 2)",
    "s.describe()",
    "explain(s)",
    's.name == "a" or "b"',
    "s.x == 0 or 1",
    "s.role is Role.B or Role.A",
    '(s.x < 2, "too large")',
    '(s.x, "zero")',
    "(s.x < 2,)",
    "judge(s)",
    "[s.x < 2, s.x > 0]",
    "[s.x, s.leader]",
    "{s.x < 2, s.x < 3}",
    '{"small": s.x < 2}',
    "[m > 0 for m in s.sent]",
    "[s.flags[n] for n in (1, 2)]",
    "[flag for flag in s.flags.values()]",
    "tuple(s.x < n for n in (1, 2))",
    "{n: s.x < n for n in (1, 2)}",
    "list(map(bool, (s.x, 1)))",
    "collect(s)",
    "unpack_message(s)",
    'ensure(s.x < 2, "too large")',
    "s.x < 2 or MESSAGES[s.x]",
    "MESSAGES.get(s.x, True)",
    '[f"{n} is exceeded" for n in (1, 2) if s.x > n] or True',
    "...",
    "unpack(s)",
    "[s.x < 2] + [True]",
    'Result(s.x < 2, "large")',
    "Outcome(s.x < 2)",
    '" ".join(["x is", str(s.x)])',
    "s.flags.values()",
    "(s.x < n for n in (1, 2))",
    "map(bool, (s.x,))",
    "filter(None, (s.x,))",
    "zip((), ())",
    "s.is_small",
    "judge",
    "(lambda: s.x < 2)",
    "functools.partial(judge, s)",
    "because",
    "because(s.x < 2)",
    "is_ready(s)",
    'ValueError("large")',
    "s.cell",
]

# Each is true for x = 0 and x = 1, and false for x = 2.
DATA = [
    "2 - s.x",
    "s.x < 2 and s.name",
    "s.name[: 2 - s.x]",
    "s.name.upper() * (2 - s.x)",
    "s.x < 2 and s.bits",
    "s.bits[s.x :]",
    "s.x < 2 and s.bits[1]",
    "s.x < 2 and s.role",
    "s.x < 2 or s.leader and True",
    "s.x < 2 or s.sent",
    "s.x < 2 or s.net",
    "s.x < 2 and s.flags",
    "s.x < 2 or s.sent.of(int)",
    "frozenset({0, 1}) & {s.x}",
    "[n for n in (1, 2) if s.x < n]",
    "[True for n in (1, 2) if s.x < n]",
    "[bit for bit in s.bits if s.x < 2]",
    "{n: s.name for n in (1, 2) if s.x < n}",
    "range(s.x, 2)",
    "find_name(s)",
    "find_text(s)",
    "s.x < 2 or s.flags.get(3)",
    "list(s.bits[s.x :])",
    "s.x != 2 and (s.x == 0 or STRICT)",
    "judge if s.x < 2 else None or False",
    'because("large") if s.x >= 2 else True',
    's.x < 2 or because(f"x is {s.x}")',
]

PLACES = {
    "invariant": "model.invariant(name='p')(lambda s: {})",
    "goal": "model.goal(name='p')(lambda s: {})",
    "step": "model.step_property(name='p')(lambda before, s: {})",
    "final": "model.final(lambda s: {})",
    "eventually": "model.eventually(name='p')(lambda s: {})",
    "recoverable": "model.recoverable(name='p')(lambda s: {})",
    "when": "model.eventually(name='p', when=lambda s: {})(lambda s: s.x == 3)",
    "leads_to": "model.leads_to(lambda s: {}, lambda s: s.x == 3)",
    "constraint": "model.constraint(lambda s: {})",
    "constrained liveness": "model.constraint(State.is_small); model.eventually(name='p')(lambda s: {})",
    "require": "model.transition(name='t')(lambda s: require({}))",
    "require_bound": "model.transition(name='t')(lambda s: require_bound({}))",
    "assertion": "a = model.assertion('a', 'A.'); model.transition(name='t')(lambda s: a.check({}))",
}


@pytest.mark.slow
@pytest.mark.parametrize("expression", ACCIDENTS)
def test_refuses_a_result_that_is_true_by_accident(tmp_path, expression):
    model = load_model_file(path := write_model(tmp_path, HELPERS + PLACES["invariant"].format(expression)))
    with pytest.raises(ContractError) as raised:
        check(model)
    assert raised.value.where.startswith(f"{path}:")
    assert raised.value.message.removeprefix(f"{raised.value.where}: ").startswith(
        ("property 'p' returned", "because")
    )


@pytest.mark.parametrize("expression", ACCIDENTS[::3])
def test_refuses_a_guard_that_is_true_by_accident(tmp_path, expression):
    expect_refusal(tmp_path, HELPERS + PLACES["require"].format(expression) + "  # here", ENGINE_NAMES[-1:])


@pytest.mark.slow
@pytest.mark.parametrize("place", PLACES)
def test_checks_every_kind_of_condition(tmp_path, place):
    expect_refusal(tmp_path, PLACES[place].format('(s.x < 2, "too large")') + "  # here")


@pytest.mark.slow
@pytest.mark.parametrize("expression", DATA)
def test_data_follows_the_truth_rules_of_python(tmp_path, expression):
    source = HELPERS + "\n".join(PLACES[place].format(expression) for place in ("invariant", "require"))
    result = check_source(tmp_path, source)
    assert (result.verdict, result.properties["p"].depth, result.transitions["t"].fired) == ("violated", 3, 2)


@pytest.mark.parametrize("expression", ["find_pair(s)", "HANDLERS.get(s.x)"])
def test_a_guard_may_test_the_result_of_a_lookup(tmp_path, expression):
    assert check_source(tmp_path, HELPERS + PLACES["require"].format(expression)).transitions["t"].fired == 2


def test_locates_the_return_statement(tmp_path):
    source = """
        @model.invariant()
        def small(s):
            if s.x < 2:
                return s.name
            if s.x >= 2:
                return "large"  # here
    """
    expect_refusal(tmp_path, source)


def test_refuses_a_reason_that_is_not_returned(tmp_path):
    source = """
        @model.invariant()
        def small(s):
            if s.x >= 2:
                because("too large")  # here
            return True
    """
    expect_refusal(tmp_path, source)


@pytest.mark.slow
def test_a_missing_return_is_not_data(tmp_path):
    source = """
        @model.invariant()  # here
        def has_leader(s):
            if s.x:
                return s.leader
    """
    expect_refusal(tmp_path, source)


@pytest.mark.slow
@pytest.mark.parametrize("expression", ['f"x is {s.x}"', '(s.x < 2, "large")', "[s.x < 2]", "s.is_small"])
def test_refuses_accidents_without_the_source(expression):
    namespace = {}
    exec(COUNTER + PLACES["invariant"].format(expression), namespace)  # noqa: S102 - code without a file
    with pytest.raises(ContractError, match="property 'p' returned"):
        check(namespace["model"])
