"""Measures the CPU time of the cross-check, by treating shipped examples as users' models.

python benchmarks/cross_check.py [MODEL ...]
"""

from __future__ import annotations

import argparse
import time
from typing import TYPE_CHECKING, Any
from unittest.mock import patch

from zabcheck.checker import Limits, Options, check
from zabcheck.checker.exploration.cross_check import cross_check
from zabcheck.model import EXAMPLES
from zabcheck.model_loader import load_model

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult


def measure(name: str, max_states: int) -> str:
    """Check one model without the cache, and format the CPU times of its search and its cross-check as a line."""
    overhead = 0.0

    def run_timed(*arguments: Any) -> CheckResult:
        nonlocal overhead
        start = time.process_time()
        compared = cross_check(*arguments)
        overhead = time.process_time() - start
        return compared

    model, start = load_model(name), time.process_time()
    with patch.multiple("zabcheck.checker.run", has_user_code=lambda _: True, cross_check=run_timed):
        result = check(model, None, Options(limits=Limits(states=max_states), cache=False))
    search = time.process_time() - start - overhead
    return (
        f"{name}: {result.distinct_states:,} states in {search:.2f} s; "
        f"{result.plain_evaluations:,} evaluations cross-checked in {overhead:.2f} s"
    )


def main() -> None:
    """Print a line for each model."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="*", default=EXAMPLES, help="names or paths; by default the examples")
    parser.add_argument("--max-states", type=int, default=1_000_000)
    parsed = parser.parse_args()
    for name in parsed.models:
        print(measure(name, parsed.max_states), flush=True)


if __name__ == "__main__":
    main()
