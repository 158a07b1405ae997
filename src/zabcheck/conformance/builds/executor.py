"""Executes a schedule on servers that may behave differently from the model.

A step names an intent, such as "deliver packets up to NEWLEADER" or "write currentEpoch", so that one schedule suits
releases whose synchronization differs. A step that the servers cannot take is skipped, and the later ones, including
all faults, are still attempted. The comparison with the model only paces the steps and locates the first difference.
"""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from zabcheck.conformance.apache.jdwp import JvmExitedError
from zabcheck.conformance.apache.replay import compare_servers
from zabcheck.conformance.apache.server import StepFailedError
from zabcheck.conformance.apache.steps import StepExecutor
from zabcheck.conformance.builds.ensemble import LONG_WAIT, SHORT_WAIT
from zabcheck.conformance.builds.result import Departure
from zabcheck.conformance.builds.schedule import READ_STEP
from zabcheck.conformance.divergence import Divergence, DivergenceKind
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from zabcheck.conformance.apache.random_runs import ModelRun
    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.conformance.builds.ensemble import ScheduleEnsemble
    from zabcheck.conformance.builds.schedule import Schedule

# Idle seconds after which the servers are assumed to have finished a step.
QUIET_PERIOD = 0.1
# Transitions that depend on the servers' timers.
TIMED_TRANSITIONS = {"elect", "join", "adopt_configuration", "restart"}
HARNESS_FAILURES = {DivergenceKind.DEBUGGER_ERROR, DivergenceKind.UNSUPPORTED_TRANSITION}


class LenientExecutor(StepExecutor):
    """A `StepExecutor` that accepts any way of synchronizing a learner and of stopping its log thread."""

    _ensemble: ScheduleEnsemble

    def elect(self, leader: int, supporters: tuple[int, ...]) -> None:
        super().elect(leader, supporters)
        self._run_coarse_discovery(leader, [sid for sid in supporters if sid != leader])

    def join(self, learner: int, leader: int) -> None:
        super().join(learner, leader)
        self._run_coarse_discovery(leader, [learner])

    def _run_coarse_discovery(self, leader: int, learners: Sequence[int]) -> None:
        """Run the discovery phase for ``learners``, unless the schedule has separate steps for it."""
        if self._ensemble.scope.discovery == "fine":
            return
        for learner in learners:
            self.connect(learner, leader)
        for learner in learners:
            self.leader_process_followerinfo(leader, learner)
        for learner in learners:
            self.learner_process_leaderinfo(learner, leader)
        for learner in learners:
            self.leader_process_ackepoch(leader, learner)

    def learner_process_diff(self, learner: int, leader: int) -> None:
        """Deliver DIFF, TRUNC or SNAP, whichever the leader chose."""
        sender, receiver = self._servers[leader], self._servers[learner]
        hit = sender.wait_until(
            lambda: (
                sender.find_hit("send", learner, "DIFF")
                or sender.find_hit("send", learner, "TRUNC")
                or receiver.find_hit("restore")
            ),
            lambda: Divergence(
                DivergenceKind.SYNC_STALLED, f"server {leader} did not synchronize server {learner}"
            ),
        )
        hit.vm.resume(hit)

    learner_process_trunc = learner_process_snap = learner_process_diff

    def learner_process_newleader(self, learner: int, leader: int) -> None:
        """Deliver all packets up to and including NEWLEADER."""
        self._deliver_through(leader, learner, "NEWLEADER")

    def learner_process_uptodate(self, learner: int, leader: int) -> None:
        """Deliver all packets up to and including UPTODATE."""
        self._deliver_through(leader, learner, "UPTODATE")

    def _deliver_through(self, leader: int, learner: int, kind: str) -> None:
        server = self._servers[leader]
        while (hit := server.await_hit("send", learner)).captured["kind"] != kind:
            server.vm.resume(hit)
        server.vm.resume(hit)

    def _leave_role(self, server: DebuggedServer, leader: int | None = None) -> None:
        """Let a log thread that the model orphans finish, if the server waits for it (ZOOKEEPER-4712 is fixed)."""
        patience = self._ensemble.patience
        if server.find_hit("log", None, "queued"):
            self._ensemble.patience = SHORT_WAIT
        try:
            super()._leave_role(server, leader)
        except StepFailedError:
            if not (hit := server.find_hit("orphan")):
                raise
            server.orphaned_threads.discard(hit.thread)
            server.vm.resume(hit)
        else:
            return
        finally:
            self._ensemble.patience = patience
        self._leave_role(server, leader)


class ScheduleDriver:
    """Takes the steps of a schedule, and records how far the build followed it."""

    def __init__(self, schedule: Schedule, run: ModelRun) -> None:
        self._schedule, self._run = schedule, run
        self.steps_attempted = self.steps_followed = 0
        self.departure: Departure | None = None

    def drive(self, ensemble: ScheduleEnsemble, poll: Callable[[], None]) -> None:
        """Take all steps on a started ensemble, and leave its servers suspended.

        Raises:
            ServerError: The build did not execute the schedule's setup, or the harness failed.
        """
        executor = LenientExecutor(ensemble, [step.instance for step in self._run.path])
        index = 0
        for step in self._schedule.steps:
            poll()
            if read := READ_STEP.fullmatch(step):
                ensemble.clock.sleep(QUIET_PERIOD)
                ensemble.writer.read(int(read[1]))
                self.steps_followed += 1
            else:
                self._take_transition(ensemble, executor, index)
                index += 1
            self.steps_attempted += 1
        ensemble.clock.sleep(QUIET_PERIOD)
        ensemble.patience = LONG_WAIT
        ensemble.remove_exited_servers()

    def _take_transition(self, ensemble: ScheduleEnsemble, executor: StepExecutor, index: int) -> None:
        """Execute or skip ``path[index]``, and wait until the servers have finished it."""
        evaluator, states = self._run.evaluator, self._run.states
        instance = self._run.path[index].instance
        is_setup = self.steps_attempted < len(self._schedule.setup)
        ensemble.patience = LONG_WAIT if is_setup or instance.name in TIMED_TRANSITIONS else SHORT_WAIT
        if is_fault := evaluator.model.transitions[instance.name].fault:
            ensemble.clock.sleep(QUIET_PERIOD)  # a fault must not cut short work that the model does not have
        failure = _attempt(
            ensemble, lambda: executor.execute_step(index, evaluator.load_proxy(states[index]))
        )
        self._record_departure(failure)
        ensemble.remove_exited_servers()
        if failure and is_setup:
            raise ServerError(
                f"the precondition was not reached: step {self.steps_attempted + 1}, {instance}: {failure}"
            )
        if failure and is_fault and instance.arguments[0] in ensemble.servers:
            raise ServerError(
                f"a fault was not injected: step {self.steps_attempted + 1}, {instance}: {failure}"
            )
        self.steps_followed += not failure
        self._record_departure(
            _attempt(ensemble, lambda: executor.apply_role_changes(evaluator.load_proxy(states[index + 1])))
        )
        if self.departure:
            ensemble.clock.sleep(QUIET_PERIOD)
            return

        def find_mismatch() -> str:
            try:
                mismatches = compare_servers(evaluator.load_proxy(states[index + 1]), ensemble)
                return next((mismatch.message for mismatch in mismatches), "")
            except JvmExitedError:
                return "a server exited"

        if not ensemble.clock.wait_until(lambda: not find_mismatch(), SHORT_WAIT / 2):
            self._record_departure(find_mismatch())

    def _record_departure(self, message: str) -> None:
        """Record the current step as the departure, if there is a ``message`` and no earlier departure."""
        if message and not self.departure:
            step = self._schedule.steps[self.steps_attempted]
            self.departure = Departure(self.steps_attempted + 1, step, message)


def _attempt(ensemble: ScheduleEnsemble, action: Callable[[], None]) -> str:
    """Run ``action``, and return why the servers did not carry it out; empty if they did."""
    ensemble.require_working_debuggers()
    ensemble.remove_exited_servers()
    try:
        action()
    except StepFailedError as error:
        if error.divergence.kind in HARNESS_FAILURES:
            raise ServerError(str(error)) from error
        return str(error)
    except JvmExitedError:
        return "a server exited"
    except KeyError as error:
        (sid,) = error.args
        if sid not in ensemble.scope.sids or sid in ensemble.servers:
            raise
        return f"server {sid} has exited"
    return ""
