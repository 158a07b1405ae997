"""Assertions in the middle of a step: the specification's ``violatedInvariants``.

A server of the real ZooKeeper meets such a situation with an exception or an exit.
"""

from __future__ import annotations

from zabcheck.model.zab.scope import model

state_consistent = model.assertion("StateConsistent")
proposal_consistent = model.assertion("ProposalConsistent")
commit_consistent = model.assertion("CommitConsistent")
ack_consistent = model.assertion("AckConsistent")
message_legal = model.assertion("MessageLegal", unreachable=True)
