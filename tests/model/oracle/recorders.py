"""Derives the history of a run from the servers and packets of its states. It reads no ghost and no reported event."""

from tests.model.oracle.sentences import Commit, Delivery, Establishment, History, Proposal


class Recorder:
    """Records each state of one run in turn. A subclass reads the fields of one model."""

    def __init__(self):
        self.history, self.step = History(), 0
        self._delivered = {}  # by serving server
        self._terms = {}  # by serving leader: its epoch, and its proposals by zxid
        self._committed = set()

    def record(self, state):
        for sid, server in state.servers.items():
            if server.phase.name != "BROADCAST":
                self._delivered.pop(sid, None)
                self._terms.pop(sid, None)
                continue
            epoch, delivered = self.get_epoch(server), self.get_delivered(server)
            if server.role.name == "LEADING":
                self._record_leader(state, sid, epoch)
            if self._delivered.get(sid) != delivered:
                self._delivered[sid] = delivered
                self.history.deliveries.append(Delivery(self.step, sid, epoch, delivered))
        self.step += 1

    def _record_leader(self, state, sid, epoch):
        leader, history = state.servers[sid], self.history
        if sid not in self._terms or self._terms[sid][0] != epoch:
            self._terms[sid] = epoch, {}
            history.establishments.append(Establishment(self.step, epoch, self.get_history(leader)))
            return
        _, proposed = self._terms[sid]
        if (txn := self.find_latest_proposal(leader)) and txn not in (p.txn for p in history.broadcasts):
            proposed[txn.zxid] = txn
            history.proposals.append(Proposal(self.step, sid, epoch, txn, self._delivered[sid]))
        for zxid in self.list_committed_zxids(state, sid):
            if zxid in proposed and proposed[zxid] not in self._committed:
                self._committed.add(proposed[zxid])
                history.commits.append(Commit(self.step, epoch, proposed[zxid]))


def list_commit_packets(channels, sender):
    packets = (packet for inbox in channels.values() if sender in inbox for packet in inbox[sender].value)
    return [packet.zxid for packet in packets if type(packet).__name__ == "Commit"]


class ZooKeeperRecorder(Recorder):
    def record(self, state):
        if self.step == 0:
            self._record_disks(state)
        for sid in self._terms:
            if state.servers[sid].phase.name != "BROADCAST":
                self._record_interrupted_proposal(state.servers[sid])
        super().record(state)

    def _record_interrupted_proposal(self, leader):
        """Record a proposal that a leader has logged in the step that ended its term."""
        epoch, proposed = self._terms[leader.sid]
        for txn in leader.disk.log.txns[-1:]:
            if txn.zxid.epoch == epoch and txn.zxid not in proposed:
                proposal = Proposal(self.step, leader.sid, epoch, txn, self._delivered[leader.sid])
                self.history.proposals.append(proposal)

    def _record_disks(self, state):
        """Record the past that the first disks imply. They are prefixes of one log, and quorums are majorities."""
        voters = [state.servers[sid] for sid in state.scope.voters]
        logs = sorted((voter.disk.log.txns for voter in voters), key=len, reverse=True)
        longest, of_majority = logs[0], logs[len(logs) // 2]
        for index, txn in enumerate(longest):
            self.history.proposals.append(Proposal(0, None, txn.zxid.epoch, txn, longest[:index]))
        self.history.commits += [Commit(0, txn.zxid.epoch, txn) for txn in of_majority]
        epoch = max(voter.current_epoch for voter in voters)
        earlier = tuple(txn for txn in of_majority if txn.zxid.epoch < epoch)
        self.history.establishments.append(Establishment(0, epoch, earlier))

    def get_epoch(self, server):
        return server.epoch if server.role.name == "LEADING" else server.promised_epoch

    def get_delivered(self, server):
        return server.tree.log.txns

    get_history = get_delivered

    def find_latest_proposal(self, leader):
        held = (*leader.tree.log, *leader.to_apply.value, *(each.txn for each in leader.outstanding.value))
        return next((txn for txn in reversed(held) if txn.zxid == leader.last_proposed), None)

    def list_committed_zxids(self, state, sid):
        return [state.servers[sid].last_committed, *list_commit_packets(state.links, sid)]


class ZabRecorder(Recorder):
    def _record_leader(self, state, sid, epoch):
        if sid in self._terms:
            known = {proposal.txn for proposal in self.history.proposals}
            known.update(*(each.txns for each in self.history.establishments))
            logged = [txn for txn in state.servers[sid].history.txns if txn not in known]
            self.history.proposals += [Proposal(self.step, sid, epoch, txn, None) for txn in logged]
        super()._record_leader(state, sid, epoch)

    def get_epoch(self, server):
        return server.current_epoch

    def get_delivered(self, server):
        return server.history.txns[: max(server.last_committed.index, 0)]

    def get_history(self, leader):
        return leader.history.txns

    def find_latest_proposal(self, leader):
        zxid = leader.current_epoch, leader.send_counter
        return next((txn for txn in leader.history.txns if txn.zxid == zxid), None)

    def list_committed_zxids(self, state, sid):
        return [state.servers[sid].last_committed.zxid, *list_commit_packets(state.channels, sid)]
