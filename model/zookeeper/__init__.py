"""FastLeaderElection and Zab 1.0 as ZooKeeper's releases run them.

What one server does with one input is a function of its record, the input and an outbox, and of nothing else.
The transitions of the whole say who may act, and call these functions; a real server can call them as well.
Names are those of the Java code, which the comments cite.

================================  =======================================================
`versions`, `releases`            names of releases, and what they do differently
`switches`                        what can be done differently, one by one
`scope`                           bounds, and what functions range over
`log`, `files`, `messages`        values: transactions on disk and in memory, packets, votes
`server`, `events`                the record of one server, its outbox, what it tells of itself
`election`                        FastLeaderElection
`learner`, `leader`               the two sides of discovery, synchronization and broadcast
`synchronization`, `commitment`   DIFF, TRUNC or SNAP; counting acknowledgements
`threads`                         the log and commit threads; shutdown, crash and start
`ensemble`                        all servers, what is between them, what properties look at
`steps`, `candidates`, `faults`   the transitions
`starts`                          the initial states: cold, divergent or serving
`reconfiguration`                 a server's part in a change
`changes`, `membership`           the transitions and the properties of an ensemble that changes
`telling`                         what they do, in words
`checks`                          what must not happen in the middle of a step
`guarantees`, `order`, `local`    properties of the whole, and of one server
`goals`, `liveness`               what must be reached, what must follow when faults stop, where a run may end
`bugs`, `variants`, `remarks`     known bugs, mutants, single switches; what the bounds of a search hide
`course`                          what is told first of a run: where a transaction is
`presets`, `failover`, `fle`      presets: other defaults, and their own goals
`prepared`, `examples`            worked examples
================================  =======================================================
"""

# In the order in which people see what these register:
# isort: off
from zabcheck.model.zookeeper.transitions import replication, election  # noqa: F401
from zabcheck.model.zookeeper.transitions import faults, reconfiguration  # noqa: F401
from zabcheck.model.zookeeper.properties import durability, ordering  # noqa: F401
from zabcheck.model.zookeeper.properties import per_server, reachability, liveness  # noqa: F401
from zabcheck.model.zookeeper.properties import reconfiguration as reconfiguration_properties  # noqa: F401
from zabcheck.model.zookeeper import starts, variants  # noqa: F401
from zabcheck.model.zookeeper import bug_attribution, lifecycle  # noqa: F401
# isort: on

from zabcheck.model.zookeeper.ensemble import State, initial
from zabcheck.model.zookeeper.scope import Scope, model

__all__ = ["Scope", "State", "initial", "model"]
