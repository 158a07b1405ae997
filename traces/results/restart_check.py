"""The result of the model ``restart``. It is separate because `validate` does not import the checker."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.checker.result import CheckResult
from zabcheck.traces.results.restart import RestartResult

if TYPE_CHECKING:
    from zabcheck.traces.results.plan import RecoveryPlan


@dataclass(frozen=True)
class RestartCheck(CheckResult):
    """The result of `zabcheck.check` for the model ``restart``."""

    restart: RestartResult = field(default_factory=RestartResult)
    plan: RecoveryPlan | None = None
    unmodeled_settings: tuple[str, ...] = ()
    """The enabled settings that the model does not cover, each with the guarantee that it can break."""
