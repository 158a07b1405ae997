"""Builds a schedule from its key steps, filling in the routine steps by running the model. There is no search."""

from zabcheck.conformance.builds.schedule import READ_STEP, make_evaluator
from zabcheck.conformance.replayable_steps import list_replayable
from zabcheck.model.zookeeper.state.messages import Role

# Steps that a script must ask for, like faults.
EXPLICIT = {
    "elect",
    "join",
    "restart",
    "leader_lose_quorum",
    "leader_process_request",
    "leader_process_reconfig",
}
# Real leaders send nothing before they have queued NEWLEADER.
FIRST = "leader_send_newleader"
BASE_OPTIONS = {"discovery": "coarse", "storage": "fine"}


class Script:
    """A run of the model under construction. Steps are written as in schedules, such as ``crash(3)``.

    ``hold`` arguments are prefixes of the steps that must not be taken, such as ``log_thread_write(1``.
    """

    def __init__(self, options, violates):
        self.evaluator = make_evaluator(options, violates)
        self.states = [self.evaluator.initial[0]]
        self.steps = []
        self.setup_length = None
        self._instances = {str(instance): instance for instance in self.evaluator.selection.transitions}
        transitions = self.evaluator.model.transitions
        routine = (
            step
            for step, instance in self._instances.items()
            if not (instance.name in EXPLICIT or transitions[instance.name].fault)
            and not transitions[instance.name].environment
        )
        self._routine = sorted(routine, key=lambda step: not step.startswith(FIRST))

    @property
    def servers(self):
        return self.evaluator.load_proxy(self.states[-1]).servers

    def try_take(self, step):
        """Take a step if it is enabled, and return whether it was."""
        if not READ_STEP.fullmatch(step):
            found = next(list_replayable(self.evaluator, self.states[-1], self._instances[step]), None)
            if found is None:
                return False
            self.states.append(found[1])
        self.steps.append(step)
        return True

    def take(self, *steps):
        for step in steps:
            assert self.try_take(step), f"{step} is not enabled after {self.steps}"

    def drain(self, *, hold=()):
        """Take routine steps until none is enabled."""
        while self._take_routine_step(hold):
            pass

    def until(self, step, *, hold=()):
        """Take routine steps until ``step`` is enabled, then take it."""
        while any(self.try_take(other) for other in self._routine if other.startswith(FIRST)):
            pass
        while not self.try_take(step):
            assert self._take_routine_step(hold), f"{step} is never enabled after {self.steps}"

    def sync_through(self, learner, last):
        """Take a learner's steps for NEWLEADER or UPTODATE, up to and including the `Sync` step ``last``."""
        while last in self.servers[learner].steps:
            self.take(f"learner_continue_sync({learner})")

    def start_trigger(self):
        """End the setup. A fixed build may be unable to take the following steps."""
        self.setup_length = len(self.steps)

    def recover(self):
        """Do on the model what `Inspection.recover` does on servers, without the final write."""
        for restarts in ((), ("restart",)):
            self.drain()
            seen = []
            wanted = (*restarts, "leader_lose_quorum", "join")
            while self._take_first(wanted) or self._elect():
                self.drain()
                if self.states[-1] in seen:  # a server refuses its leader again and again
                    break
                seen.append(self.states[-1])

    def _elect(self):
        looking = {sid: me.voters for sid, me in self.servers.items() if me.role is Role.LOOKING}
        supporters = {sid: tuple(sorted(voters & looking.keys())) for sid, voters in looking.items()}
        return self._take_first(tuple(f"elect({sid}, {supporters[sid]})" for sid in looking))

    def _take_first(self, prefixes):
        return any(self.try_take(step) for step in self._instances if step.startswith(prefixes))

    def _take_routine_step(self, hold):
        return any(self.try_take(step) for step in self._routine if not step.startswith(tuple(hold)))
