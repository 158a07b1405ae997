"""The pieces of source from which models are drawn."""

HEADER = """\
from dataclasses import dataclass, field, replace

from zabcheck.checker import Id, Model, SetOf, choose, ignored, option, require, require_bound

IDS = tuple(map(Id, {names!r}))

@dataclass(frozen=True)
class Scope:
    limit: int = option(2, "the highest value to which g counts")
    quorum: int = option(2, "a number of nodes, and not the name of a zoo.cfg")
    audit: int = option(0, "1 enables more properties, and changes no step")

@dataclass(frozen=True)
class Msg:
    to: object
    v: int

@dataclass
class Box:
    n: int = 0

@ignored("seen")
@dataclass
class State:
    scope: Scope
    x: dict
    g: int = 0
    owner: object = None
    seen: int = 0
    net: SetOf = field(default_factory=SetOf)
    error: bool = False
    left: Box = field(default_factory=Box)
    right: Box = field(default_factory=Box)

def count(messages, i):
    return sum(m.to == i for m in messages)

model = Model("drawn", "A drawn model", Scope)
ids = model.identities(lambda scope: IDS)
model.initial(lambda scope: [State(scope, dict.fromkeys(IDS, 0), g) for g in range({initial_states})])
"""
ASSERTION = 'checked = model.assertion("asserted", "An assertion.")\n'

# In these templates, `i` is a node, {k} a number from 0 to 2, and {op} a comparison.
CONDITIONS = (
    "s.g {op} {k}",
    "s.g {op} {k}",
    "s.g {op} s.scope.limit",
    "s.owner is None",
    "not s.net",
    "len(s.net) < 2",
    "all(s.x[j] {op} {k} for j in IDS)",
    "any(s.x[j] {op} {k} for j in IDS)",
    "sum(s.x[j] > 0 for j in IDS) {op} s.scope.quorum",
    "all(s.x[m.to] {op} m.v for m in s.net)",
)
NODE_CONDITIONS = (
    "s.x[i] {op} {k}",
    "s.x[i] {op} s.g",
    "s.owner != i",
    "Msg(i, 0) not in s.net",
    "s.net.view(count, i) == 0",
    "not s.net.of(Msg, to=i, v=1)",
)
# These effects cannot be repeated forever.
PROGRESS_EFFECTS = ("require(s.g < s.scope.limit); s.g += 1",)
NODE_PROGRESS_EFFECTS = (
    "require(s.x[i] < s.scope.quorum); s.x[i] += 1",
    "require(s.x[i] == 0); s.x[i] = 1; s.net.add(Msg(i, s.g % 2))",
    "require(s.owner is None); s.owner = i",
)
EFFECTS = (
    "require(s.g != {k}); s.g = {k}",
    "s.g = choose((0, 1))",
    "s.g = min(s.g + 1, s.scope.limit)",
    "s.g = choose(range(s.scope.limit, -1, -2))",
    "require(s.owner is not None); s.owner = None",
)
NODE_EFFECTS = (
    "s.x[i] = (s.x[i] + 1) % 3; s.seen += 1",
    "require(s.x[i] > 0); s.x[i] = 0",
    "s.owner = i",
    "s.x[i] = s.scope.quorum % 3",
    "s.net.update(Msg(j, 0) for j in IDS if j != i)",
)
# Only the first has another result in Python than in the checker.
SHARING_EFFECTS = (
    "s.left = s.right; s.left.n = 1; s.g = s.right.n; s.left, s.right = Box(), Box()",
    "s.left = s.right; s.g = s.left.n; s.left = Box()",
    "s.left = replace(s.right); s.left.n = 1; s.g = s.right.n; s.left = Box()",
)
IDLE_TRANSITIONS = (
    "@model.transition()\ndef idle(s):\n    require(s.g < -9); s.error = True\n",
    "@model.transition(over=lambda scope: ())\ndef idle(s, i):\n    s.error = True\n",
    "@model.transition()\ndef idle(s):\n    require_bound(s.g < -9); s.error = True\n",
)
FLAG_PROPERTIES = (
    "@model.invariant()\ndef flag(s):\n    return not s.error\n",
    "@model.step_property()\ndef flag(s, t):\n    return s.error == t.error\n",
)
NODE_CHOICES = (
    "i = choose(IDS)",
    "i = choose(IDS)",
    "m = choose(s.net); i = m.to; s.net.remove(m)",
    "m = choose(s.net); i = m.to; s.x[i] = m.v",
)
SUMMARY = "(s.g, sorted(s.x[j] for j in IDS), len(s.net))"
STEP_CONDITIONS = ("s.x[i] <= t.x[i]", "s.g <= t.g", "len(s.net) <= len(t.net)")
TRANSITION_KINDS = {
    "fair=True": 4,
    "fair='strongly'": 2,
    "fair=False": 1,
    "fault=True": 1,
    "intervention=True": 1,
}
SKIPPING_KEYWORDS = ("opt_in=True", "needs={'audit': 1}")
