"""An ensemble of server processes on this machine, with crash, pause and partition fault injection.

`layout` assigns directories and ports and writes the configurations. `ensemble` starts, kills and pauses the
processes; `apache` substitutes Apache ZooKeeper servers, whose files `jars` finds and checks, and whose JMX and
debug agents `jvm_options` removes. Servers reach each other through a TCP `proxy` (a *relay* in user messages), which
can block each directed *link* between two servers and capture the traffic.

May import ``configuration``, ``disk``, ``errors``, ``status_lines`` and ``wire`` from `zabcheck.implementation`,
and `zabcheck.checker`, `zabcheck.formats`, `zabcheck.model`, `zabcheck.traces` and dpkt.
"""
