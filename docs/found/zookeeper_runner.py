"""The command line, verdicts and exit codes shared by the ZooKeeper reproduction scripts."""

from __future__ import annotations

import argparse
import shutil
import signal
import sys
import tempfile
import threading
from collections.abc import Callable, Mapping
from contextlib import closing
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING

from zookeeper_servers import Ensemble, UndecidedError
from zookeeper_setup import PORT_COUNT, SetupError, build_classpath, choose_ports, require_tools

if TYPE_CHECKING:
    from collections.abc import Sequence

SETUP_ERROR_EXIT_CODE = 2


class Outcome(Enum):
    """A script's verdict. The values are exit codes, the same as those of ``zabcheck bugs --jars``."""

    NOT_REPRODUCED = 0
    REPRODUCED = 1
    UNDECIDED = 3


# An outcome, and the observation that supports it.
Verdict = tuple[Outcome, str]
Scenario = Callable[[Ensemble], Verdict]


def run_script(
    description: str,
    scenario: Scenario | Mapping[str, Scenario],
    *,
    spares: int = 0,
    arguments: Sequence[str] | None = None,
    parents: Sequence[argparse.ArgumentParser] = (),
) -> int:
    """Parse the command line, run ``scenario`` on a new ensemble, print the verdict and return the exit code.

    If ``scenario`` maps names to scenarios, the command line selects one. ``parents`` have the script's own options.
    """
    parser = argparse.ArgumentParser(
        description=description,
        parents=parents,
        epilog="Exit codes: 0 not reproduced, 1 reproduced, 2 usage or setup error, 3 undecided.",
    )
    if isinstance(scenario, Mapping):
        parser.add_argument("scenario", choices=scenario)
    parser.add_argument(
        "--jars",
        type=Path,
        default=Path("/usr/share/java"),
        metavar="DIR",
        help="directory with the jars of Apache ZooKeeper 3.6 or later (default: %(default)s)",
    )
    parser.add_argument(
        "--port", type=int, help=f"first of {PORT_COUNT} consecutive loopback ports (default: any free ones)"
    )
    options = parser.parse_args(arguments)
    if isinstance(scenario, Mapping):
        scenario = scenario[options.scenario]
    try:
        require_tools()
        outcome, observation = _run_scenario(
            scenario, build_classpath(options.jars), choose_ports(options.port), spares
        )
    except (SetupError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return SETUP_ERROR_EXIT_CODE
    print(f"{outcome.name.lower().replace('_', ' ')}: {observation}")
    return outcome.value


def _run_scenario(scenario: Scenario, classpath: list[Path], ports: range, spares: int) -> Verdict:
    """Run ``scenario`` in a temporary directory, which is kept only to diagnose a run that went wrong."""
    directory, keeps_files = Path(tempfile.mkdtemp(prefix="zookeeper-")), False
    # A signal takes effect at the next wait. An immediate exception could skip a server that is being started.
    interrupted = threading.Event()
    handlers = {
        number: signal.signal(number, lambda *_: interrupted.set())
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    }
    try:
        with closing(Ensemble(directory, classpath, ports, spares, interrupted)) as ensemble:
            return scenario(ensemble)
    except KeyboardInterrupt:
        return Outcome.UNDECIDED, "interrupted"
    except SetupError:
        raise
    except Exception as error:  # noqa: BLE001 - an uncaught exception exits with 1, which means "reproduced"
        keeps_files = True
        reason = str(error) if isinstance(error, UndecidedError) else repr(error)
        return Outcome.UNDECIDED, f"{reason}; the servers' logs and data are in {directory}"
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        if not keeps_files:
            shutil.rmtree(directory)
