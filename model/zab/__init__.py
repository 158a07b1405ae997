"""Zab with a leader oracle: a state-for-state port of Apache ZooKeeper's ``Zab.tla``.

The protocol is that of the DSN 2011 paper: *discovery* of a new epoch and the most recent history,
*synchronization* of that history to a quorum, and *broadcast* of new transactions. Docstrings cite the paper's
steps (f.1.1 is the follower's first step in phase 1, l.1.1 the leader's) or, where the paper has none, the
specification's action. In one step, one server processes one message. Both ends notice a broken connection at once.

Multi-Paxos decides each position of the log separately, so a new leader can keep its predecessor's second proposal and
replace the first. ZooKeeper cannot allow that, because the leader computes each transaction from those before it. Zab
therefore adopts one server's log as a whole, and synchronizes a quorum with it before it proposes anything new. The
paper calls the resulting guarantee *primary order*.

The port adds history variables for the two guarantees, the paper's full ordering properties, a deadlock check and
coverage goals. As in the specification, a leader tries to commit a transaction only when an ACK for it arrives. One
that a late joiner received in NEWLEADER can therefore stay uncommitted until the next epoch, and ``Deadlock`` allows
that.

The differences from the specification add or remove no state and no step:

- ``recorder.pc``, the label of the last action, is omitted;
- a transaction's ``epoch`` is taken from its zxid instead of being a separate field;
- ``violatedInvariants`` become assertions, which the checker stores with the state;
- FilterNonexistentMessage is instantiated once per sender.

=========================  ==========================================================
`scope`                    bounds, and the domains of transitions and properties
`history`, `messages`      the log and the message types
`state`, `ghosts`          servers and channels; history (ghost) variables
`decisions`, `variants`    the protocol's decision points; mutants that override them
`transitions`              one module per phase, and faults
`assertions`               checks inside transitions
`properties`               invariants, reachability goals, allowed terminal states
`lifecycle`, `picture`     per-transaction summary of a counterexample; the ensemble picture
=========================  ==========================================================

May import the shared modules of `zabcheck.model` and the modeling primitives of `zabcheck.checker`.
"""

# Import order is registration order, which determines the order of listings and reports.
# isort: off
from zabcheck.model.zab.transitions import election, discovery  # noqa: F401
from zabcheck.model.zab.transitions import synchronization, broadcast, faults  # noqa: F401
from zabcheck.model.zab.properties import durability, ordering  # noqa: F401
from zabcheck.model.zab.properties import log_consistency, tla_spec  # noqa: F401
from zabcheck.model.zab.properties import reachability, deadlock  # noqa: F401
from zabcheck.model.zab import variants, lifecycle, picture  # noqa: F401
# isort: on

from zabcheck.model.zab.decisions import Rules
from zabcheck.model.zab.scope import Scope, model
from zabcheck.model.zab.state import State, initial

__all__ = ["Rules", "Scope", "State", "initial", "model"]
