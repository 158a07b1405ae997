"""Assertions that transitions check: the specification's ``violatedInvariants``.

A real ZooKeeper server throws an exception or exits in these situations.
"""

from zabcheck.model.zab.scope import model

state_consistent = model.assertion("StateConsistent")
proposal_consistent = model.assertion("ProposalConsistent")
commit_consistent = model.assertion("CommitConsistent")
ack_consistent = model.assertion("AckConsistent")
message_legal = model.assertion("MessageLegal", unreachable=True)
