"""The ``zabcheck`` entry point.

Only built-in modules are imported before `KeyboardInterrupt` is handled, so that Ctrl-C never prints a traceback.
"""

import gc
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence

# The first collection comes after the imports, whose objects stay alive. The older generations follow soon, so that
# `--each` frees finished recordings. Searches keep the defaults, because their garbage can hold native tables.
VALIDATION_GC_THRESHOLDS = 200_000, 1, 1


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command of ``zabcheck`` and return its exit status."""
    try:
        if arguments is None and not all(word.startswith("-") for word in sys.argv[1:2]):
            _reexec_with_fixed_hash_seed()
        if arguments is None and sys.argv[1:2] == ["validate"]:
            gc.set_threshold(*VALIDATION_GC_THRESHOLDS)
        from zabcheck.cli.commands import run
        from zabcheck.cli.output import discard_unwritten_stderr
        from zabcheck.own_process import claim_process

        if arguments is None:
            claim_process()
        status = run(sys.argv[1:] if arguments is None else list(arguments))
        if arguments is None:
            discard_unwritten_stderr()
            _restore_default_sigint()
            gc.freeze()  # otherwise, shutdown traverses all objects several times
        return status
    except KeyboardInterrupt:
        from zabcheck.cli.exit_status import ExitStatus, print_stderr

        print_stderr("zabcheck: interrupted")
        if arguments is None:
            _exit_immediately(ExitStatus.UNDECIDED)
        return ExitStatus.UNDECIDED
    except Exception as error:  # noqa: BLE001 - Python would exit with 1, which means "violated"
        return _report_unhandled(error, owns_process=arguments is None)
    finally:
        if arguments is not None:
            from zabcheck.cli.exit_status import cancel_forced_exit

            cancel_forced_exit()


def _report_unhandled(error: Exception, *, owns_process: bool) -> int:
    """Print one line on an error in loading a command or in reporting its error, even if no memory is left."""
    status, line = 3, b"zabcheck: error: out of memory\n"
    try:
        from zabcheck.cli.exit_status import ExitStatus, describe_lack_of_memory

        if not describe_lack_of_memory(error):
            status, line = ExitStatus.BAD_INPUT, f"zabcheck: error: internal error: {error!a}\n".encode()
    except MemoryError, ImportError, SystemError, OSError:
        pass
    if status != 3 and os.environ.get("ZABCHECK_DEBUG"):
        raise error
    try:
        os.write(2, line)
    finally:
        if owns_process:
            os._exit(status)  # shutdown would print further errors
    return status


def _reexec_with_fixed_hash_seed() -> None:
    """Re-execute the interpreter with ``PYTHONHASHSEED=0``, unless the seed is already fixed.

    The iteration order of a set of strings depends on the seed. It can determine the order in which a model reads
    state fields, and then the transition tables cached by one run would not match the next run.
    """
    if sys.flags.hash_randomization and os.environ.get("PYTHONHASHSEED", "random") == "random":
        os.environ["PYTHONHASHSEED"] = "0"
        os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])  # noqa: S606 - same program, no shell


def _exit_immediately(status: int) -> None:
    """Flush the standard streams and exit with ``status``, skipping interpreter shutdown.

    If a `KeyboardInterrupt` passed through code that an import generated and executed, CPython treats it as unhandled
    even after it was caught, and kills itself with SIGINT at shutdown.
    """
    from contextlib import suppress

    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError, AttributeError):
            stream.flush()
    os._exit(status)


def _restore_default_sigint() -> None:
    """Restore the default SIGINT action, so that Ctrl-C during interpreter shutdown prints no traceback."""
    import signal

    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
