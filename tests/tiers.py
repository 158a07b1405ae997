"""A pytest plugin that selects the cases of `make test` and of a CI run, by their markers and recorded durations.

Every case is in one tier. `make test` runs the quick tier, CI also the standard tier, and `make test-all` all three.
A case without a recorded duration counts as free, so CI runs every case of a new test.
"""

from collections import defaultdict
from dataclasses import dataclass
from enum import Enum

import pytest

from tests.durations import get_key, read_durations

MAX_QUICK_SECONDS = 0.05
MAX_CHEAP_SECONDS = 1.0
"""CI runs every case up to this duration."""
MAX_SMALL_SECONDS = 30
"""A costlier case cannot represent its function in CI, unless it is marked ``always``."""
START_FIRST_SECONDS = 30
"""Longer cases start first, so that no worker is left alone with one at the end."""
ORACLES = {
    # TLC's state counts
    "model/zab/test_state_counts.py::test_native_engine_matches_tlc_with_all_properties": 3,
    "model/zab/test_state_counts.py::test_interpreted_engine_matches_tlc": 3,
    # Brute force
    "checker/dsl/test_python_idioms.py::test_generated_models_agree_with_brute_force": 1,
    "checker/exploration/test_liveness.py::test_interpreter_matches_the_oracle_on_random_models": 1,
    "checker/exploration/test_fairness.py::test_engines_match_the_oracle_on_random_graphs": 1,
    "checker/native_engine/test_symmetry_check.py::test_stores_the_orbits_that_brute_force_finds": 1,
    "checker/proof/test_quorum_intersection.py::test_analysis_matches_brute_force": 1,
    "traces/linearizability/test_check.py::test_small_histories_get_the_verdict_and_prefix_of_a_brute_force_search": 4,
    "traces/step_matching/test_log_oracle.py::test_agrees_with_brute_force": 1,
    # The exhaustive search and the interpreter, for random walks
    "checker/walks/test_agreement.py::test_walks_agree_with_the_search_on_the_examples": 16,
    "checker/walks/test_agreement.py::test_the_evaluators_agree_on_zookeeper": 2,
    # The deterministic simulation of the reference server
    "simulation/test_runs.py::test_server_passes": 16,
    # Mutants of the models, the proof, the reference server and recordings
    "model/zab/test_variants.py::test_variant_is_caught": 10,
    "model/zookeeper/test_variants.py::test_variant_is_caught": 10,
    "model/zookeeper/test_source_mutants.py::test_the_suite_fails": 2,
    "model/abstract/test_second_solver.py::test_cvc5_does_not_confirm_a_mutant": 1,
    "implementation/quorum/test_mutants.py::test_validation_fails_when_a_function_is_broken": 6,
    "simulation/test_mutants.py::test_mutant_is_caught": 3,
    "traces/rules/test_mutation_recall.py::test_first_mutant_gets_allowed_verdict": 10,
    # The same run without a reduction, a fast reader or a cache
    "model/zookeeper/test_reductions.py::test_reduced_and_full_search_give_the_same_verdicts": 4,
    "traces/readers/test_native_disks.py::test_generated_ensembles_have_the_same_outcome": 1,
    "checker/native_engine/test_cache.py::test_cached_tables_give_the_same_counterexample": 1,
    "traces/restart/test_random_ensembles.py::test_ranges_give_the_orders_of_single_transactions": 2,
    # The rule that the best vote wins, and the acknowledged writes of generated ensembles
    "traces/restart/test_random_ensembles.py::test_orders_agree_with_the_generator": 4,
    # The model's traces on the reference server
    "traces/oracle/test_agreement.py::test_a_violation_is_named_and_never_holds_with_less_evidence": 3,
    "traces/oracle/test_agreement.py::test_p1s_holds_if_a_correct_run_carries_a_commit": 2,
    # Apache servers
    "cli/checking/test_replay_apache.py::test_replays_fine_grained_election": 1,
    "real/test_validate.py::test_recording_of_leader_failure_conforms": 1,
    "real/test_diagnosis.py::test_sample_meets_targets": 1,
    "real/test_recovery.py::test_predicts_whether_and_where_servers_start": 1,
    "real/test_remedies.py::test_advice_restores_the_complete_tree_on_all_servers": 1,
    "real/test_differential.py::test_checker_reaches_every_outcome_on_the_server": 1,
    "testing/kazoo/test_znodes.py::test_the_model_answers_like_apache_zookeeper": 1,
    # Parsers of the output formats
    "reports/test_untrusted_text.py::test_output_is_bounded_and_free_of_injected_content": 100,
}
"""The tests against independent oracles, below ``tests/``, and how many cases of each every CI run includes."""


class Tier(Enum):
    QUICK = "quick"
    STANDARD = "standard"
    LONG = "long"


@dataclass(frozen=True)
class Case:
    key: tuple[str, str]
    markers: frozenset[str]
    seconds: float

    @property
    def function(self):
        return self.key[0].removeprefix("tests/")

    @property
    def is_quick(self):
        is_light = self.markers.isdisjoint({"slow", "servers", "browser"})
        return "quick" in self.markers or (is_light and self.seconds <= MAX_QUICK_SECONDS)

    @property
    def is_required(self):
        """Whether CI runs the case, whatever the other cases of its function cost."""
        return (
            self.seconds <= MAX_CHEAP_SECONDS
            or not self.markers.isdisjoint({"quick", "always", "golden"})
            or (self.function.startswith("compatibility/") and "slow" not in self.markers)
        )


SELECTIONS = {tier.value: {tier} for tier in Tier} | {"ci": {Tier.QUICK, Tier.STANDARD}}
TIERS = pytest.StashKey[dict[Case, Tier]]()
"""The tier of each collected case, before any is deselected."""
SUMMARY = pytest.StashKey[str]()


def select_for_ci(cases):
    """Return the required cases of one test function, and its cheapest others if those are too few."""
    required = [case for case in cases if case.is_required]
    others = [case for case in cases if not case.is_required and case.seconds <= MAX_SMALL_SECONDS]
    missing = max(0, ORACLES.get(cases[0].function, 1) - len(required))
    return required + sorted(others, key=lambda case: (case.seconds, case.key))[:missing]


def assign_tiers(cases):
    by_function = defaultdict(list)
    for case in cases:
        by_function[case.function].append(case)
    in_ci = {case for group in by_function.values() for case in select_for_ci(group)}
    return {
        case: Tier.QUICK if case.is_quick else Tier.STANDARD if case in in_ci else Tier.LONG for case in cases
    }


def pytest_addoption(parser):
    parser.addoption(
        "--tier", choices=SELECTIONS, help="run only the cases of this tier; ci is quick and standard"
    )


@pytest.hookimpl(tryfirst=True)  # before -m and -k, so that the tiers do not depend on them
def pytest_collection_modifyitems(config, items):
    durations = read_durations(config.rootpath)
    cases = {
        item: Case(key, frozenset(marker.name for marker in item.iter_markers()), durations.get(key, 0.0))
        for item, key in zip(items, map(get_key, items), strict=True)
    }
    tiers = config.stash[TIERS] = assign_tiers(cases.values())
    if name := config.getoption("tier"):
        items.sort(key=lambda item: cases[item].seconds < START_FIRST_SECONDS)
        config.hook.pytest_deselected(
            items=[item for item in items if tiers[cases[item]] not in SELECTIONS[name]]
        )
        items[:] = [item for item in items if tiers[cases[item]] in SELECTIONS[name]]
        summary = f"{name} tier: {len(items):,} of {len(cases):,} cases; `make test-all` runs them all"
        config.stash[SUMMARY] = getattr(config, "workeroutput", {})["tier"] = summary


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node):
    """Under xdist only the workers collect, so take the summary from them."""
    if summary := getattr(node, "workeroutput", {}).get("tier"):
        node.config.stash[SUMMARY] = summary


def pytest_terminal_summary(terminalreporter, config):
    if SUMMARY in config.stash:
        terminalreporter.write_line(config.stash[SUMMARY])
