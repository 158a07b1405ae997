"""Runs a property-based test with a number of examples that a pytest parameter can set."""

from hypothesis import HealthCheck, given, seed, settings


def run_examples(test, strategy, count):
    """Call ``test`` with ``count`` examples; return its results, so that the caller can reject a trivial sample."""
    results = []

    @settings(max_examples=count, suppress_health_check=list(HealthCheck))
    @given(strategy)
    def run(example):
        results.append(test(example))

    if settings().derandomize:  # by default the seed would come from `run`, which all tests share
        run = seed(f"{test.__module__}.{test.__qualname__}")(run)
    run()
    return results
