from zabcheck.model.recipes.requests import Belief, ConnectionLoss, Create, NodeExists, Say, SessionExpired
from zabcheck.model.recipes.service import coordination, must_end, not_both, pairs

FIRST = Belief("is first", of="/first")


def first_wins(me, scope):
    """The client that creates the znode is first."""
    try:
        yield Create("/first", ephemeral=True)
        yield Say(FIRST)
    except (NodeExists, ConnectionLoss, SessionExpired):
        pass


model = coordination("first", "One client is first", first_wins, lambda scope: [])
must_end(model)


@model.invariant(over=pairs)
def one_first(s, a, b):
    """No two clients with open sessions are first."""
    return not_both(s, a, b, FIRST)
