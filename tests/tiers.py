"""A pytest plugin that selects the cases of `make test` and of a CI run, by their markers and recorded durations.

Every case is in one tier. `make test` runs the quick tier. CI then runs the standard tier and one slot of the
rotating tier. A case without a recorded duration counts as free, so CI runs a new test on the commit that adds it.
"""

import hashlib
from collections import Counter
from dataclasses import dataclass, replace
from enum import Enum

import pytest

from tests.durations import get_key, read_durations

MAX_QUICK_SECONDS = 0.05
MAX_STANDARD_SECONDS, MAX_STANDARD_SERVER_SECONDS = 0.2, 2.0
"""Costlier cases rotate, except for those that `mark_always` keeps."""
MIN_SLOT_SECONDS = 300
"""CPU seconds of each slot, not counting server tests."""
START_FIRST_SECONDS = 60
"""Longer cases start first, so that no worker is left alone with one at the end."""
CODE_FOLDERS = ("model", "checker", "traces", "implementation", "reports", "src/zabcheck", "tests")
CODE_SUFFIXES = (".py", ".c", ".h")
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
    ROTATING = "rotating"


@dataclass(frozen=True)
class Case:
    key: tuple[str, str]
    markers: frozenset[str]
    seconds: float

    @property
    def tier(self):
        if "quick" in self.markers:
            return Tier.QUICK
        if self.seconds <= MAX_QUICK_SECONDS and self.markers.isdisjoint({"slow", "servers", "browser"}):
            return Tier.QUICK
        limit = MAX_STANDARD_SERVER_SECONDS if "servers" in self.markers else MAX_STANDARD_SECONDS
        return Tier.ROTATING if self.seconds > limit and "always" not in self.markers else Tier.STANDARD


CASES = pytest.StashKey[list[Case]]()
"""All collected cases, before any is deselected."""
SUMMARY = pytest.StashKey[str]()


def sum_seconds(cases):
    return sum(case.seconds for case in cases)


def mark_always(cases):
    """Return the cases in order, with the marker ``always`` on those that represent their test in every run.

    These are the cheapest cases of each oracle. Of the cases that are marked neither ``slow`` nor ``servers``, they are
    also the cheapest of each test, and all that test compatibility.
    """
    kept, counts = set(), Counter()
    for case in sorted(cases, key=lambda case: ("always" not in case.markers, case.seconds, case.key)):
        function = case.key[0].removeprefix("tests/")
        is_unmarked = case.markers.isdisjoint({"slow", "servers"})
        is_needed = counts[function] < ORACLES.get(function, int(is_unmarked))
        if is_needed or "always" in case.markers or (is_unmarked and function.startswith("compatibility/")):
            kept.add(case)
            counts[function] += 1
    return [replace(case, markers=case.markers | {"always"}) if case in kept else case for case in cases]


def balance(cases, count):
    """Partition cases into ``count`` lists of about equal duration (longest processing time first)."""
    parts, seconds = [[] for _ in range(count)], [0.0] * count
    for case in sorted(cases, key=lambda case: (-case.seconds, case.key)):
        shortest = seconds.index(min(seconds))
        parts[shortest].append(case)
        seconds[shortest] += case.seconds
    return parts


def build_slots(cases):
    """Partition the rotating cases into as many slots as can have `MIN_SLOT_SECONDS` each."""
    rotating = [case for case in cases if case.tier is Tier.ROTATING]
    waiting = [case for case in rotating if "servers" in case.markers]
    computing = [case for case in rotating if "servers" not in case.markers]
    count = max(1, int(sum_seconds(computing) // MIN_SLOT_SECONDS))
    while count > 1 and min(map(sum_seconds, balance(computing, count))) < MIN_SLOT_SECONDS:
        count -= 1
    return [a + b for a, b in zip(balance(computing, count), balance(waiting, count), strict=True)]


def hash_code(root):
    """Hash the contents of the source and test files. Docs, commit ids and build products have no effect."""
    paths = (
        path for name in CODE_FOLDERS for path in (root / name).rglob("*") if path.suffix in CODE_SUFFIXES
    )
    digest = hashlib.sha256()
    # A set of resolved paths, because src/zabcheck has symbolic links to the other folders.
    for path in sorted({path.resolve() for path in paths if path.is_file()}):
        digest.update(path.read_bytes())
    return int.from_bytes(digest.digest())


def select_for_ci(config, cases):
    """Return the cases that CI runs after `make test`, and a line that says what it omits."""
    slots = build_slots(cases)
    number = config.getoption("slot")
    if number is None:
        number = hash_code(config.rootpath) % len(slots) + 1
    slot = slots[(number - 1) % len(slots)]
    omitted = sum(map(len, slots)) - len(slot)
    summary = (
        f"rotation: slot {(number - 1) % len(slots) + 1} of {len(slots)}, with {len(slot):,} cases; "
        f"this CI run omits {omitted:,} of {len(cases):,} cases"
    )
    return {*slot, *(case for case in cases if case.tier is Tier.STANDARD)}, summary


def pytest_addoption(parser):
    parser.addoption(
        "--tier", choices=("quick", "ci"), help="run the cases of `make test`, or those that CI runs after it"
    )
    parser.addoption("--slot", type=int, help="with --tier ci, run this slot in place of the code's own")


@pytest.hookimpl(tryfirst=True)  # before -m and -k, so that the slots do not depend on them
def pytest_collection_modifyitems(config, items):
    durations = read_durations(config.rootpath)
    collected = [
        Case(key, frozenset(marker.name for marker in item.iter_markers()), durations.get(key, 0.0))
        for item, key in zip(items, map(get_key, items), strict=True)
    ]
    cases = config.stash[CASES] = mark_always(collected)
    match config.getoption("tier"):
        case "quick":
            selected = {case for case in cases if case.tier is Tier.QUICK}
            summary = f"quick tier: {len(selected):,} of {len(cases):,} cases; `make test-all` runs them all"
        case "ci":
            selected, summary = select_for_ci(config, cases)
        case _:
            return
    config.stash[SUMMARY] = getattr(config, "workeroutput", {})["tier"] = summary
    pairs = sorted(zip(items, cases, strict=True), key=lambda pair: pair[1].seconds < START_FIRST_SECONDS)
    config.hook.pytest_deselected(items=[item for item, case in pairs if case not in selected])
    items[:] = [item for item, case in pairs if case in selected]


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node):
    """Under xdist only the workers collect, so take the summary from them."""
    if summary := getattr(node, "workeroutput", {}).get("tier"):
        node.config.stash[SUMMARY] = summary


def pytest_terminal_summary(terminalreporter, config):
    if SUMMARY in config.stash:
        terminalreporter.write_line(config.stash[SUMMARY])
