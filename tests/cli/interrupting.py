"""Run the command line in a process that receives SIGINT at an exact point of its execution."""

import subprocess
import sys

from tests.waiting import TIMEOUT

PROGRAM = """
import runpy, signal, sys

point = sys.argv.pop(1)

def trace(frame, event, argument):
    if f"{frame.f_globals.get('__name__')}:{frame.f_code.co_name}" == point:
        sys.settrace(None)
        signal.raise_signal(signal.SIGINT)

sys.settrace(trace)
runpy.run_module("zabcheck", run_name="__main__")
"""


def run_interrupted(point, *arguments):
    """Interrupt on first entering ``point``: ``module:function``, or ``module:<module>`` for an import."""
    command = [sys.executable, "-c", PROGRAM, point, *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False)
