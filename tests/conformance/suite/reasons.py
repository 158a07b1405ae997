"""Why no stored trace takes a branch, from reasons.toml."""

import tomllib
from dataclasses import asdict
from pathlib import Path

from tests.conformance.suite.stored import applies_to
from zabcheck.model.zookeeper.catalog.switches import format_switch_value
from zabcheck.model.zookeeper.scope import Scope

REASONS = tomllib.loads(Path(__file__).with_name("reasons.toml").read_text(encoding="utf-8"))


def list_excluded(release):
    """Return the branches that the switches of a release exclude."""
    values = asdict(Scope(release=release).switches)
    settings = {f"{name.replace('_', '-')}={format_switch_value(value)}" for name, value in values.items()}
    groups = (branches for key, branches in REASONS["excluded"].items() if settings & set(key.split(" or ")))
    return [branch for branches in groups for branch in branches]


def list_unreplayable(release):
    return _list_possible("unreplayable", release)


def list_without_witness(release):
    return _list_possible("no_witness", release)


def _list_possible(kind, release):
    excluded = list_excluded(release)
    groups = (group for group in REASONS[kind] if applies_to(group, release))
    return [branch for group in groups for branch in group["branches"] if branch not in excluded]
