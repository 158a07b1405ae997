"""States when a search without a violation is a pass. It imports nothing of zabcheck.

A check passes only if it tested something and found nothing. Each reason for the contrary is a *doubt*, and has the
name of its `StopCause`.
"""

DOUBTS = ("SHARED_OBJECT", "DISCARDED_ASSERTION", "VACUOUS", "NOTHING_CHECKED", "UNDECLARED_END")


def list_doubts(answer):
    """Return the doubts about an `Answer`, in the order of `DOUBTS`. A result reports the first one."""
    is_vacuous = any(_is_untested(answer, name) for name in list_important(answer))
    has_evidence = any(answer.graph.edges) and any(_is_evidence(answer, name) for name in answer.verdicts)
    applies = {
        "SHARED_OBJECT": answer.graph.sharing,
        "DISCARDED_ASSERTION": answer.list_discarded_failures(),
        "VACUOUS": is_vacuous,
        "NOTHING_CHECKED": not (has_evidence or is_vacuous),  # a vacuous property already says why
        "UNDECLARED_END": find_undeclared_ends(answer),
    }
    return [doubt for doubt in DOUBTS if applies[doubt]]


def list_important(answer):
    """Return the properties of a result that must not be vacuous."""
    main = answer.selected or answer.guarantees or answer.properties
    return [name for name in answer.verdicts if name in main or answer.properties[name].idle]


def find_undeclared_ends(answer):
    """Return the states without a successor that nothing excuses, if the model does not say where it may end."""
    if "Deadlock" in answer.properties or _asks_only_for_witnesses(answer):
        return set()
    return answer.ends


def accepts_every_end(answer, name):
    """Return whether a property is a ``final`` that is true or exempt, and reads no field that changes."""
    prop = answer.properties[name]
    is_constant = prop.kind == "final" and answer.reads_only_constants(prop)
    return is_constant and bool(answer.find_satisfying(prop) or answer.exempt)


def may_stop_before_sharing(answer):
    """Return whether a search for goals may stop at their witnesses, and pass, before it meets a shared object."""
    if answer.doubts != ["SHARED_OBJECT"] or not _asks_only_for_witnesses(answer):
        return False
    graph = answer.graph
    goals = [answer.find_satisfying(answer.properties[name]) for name in answer.selected]
    is_reached_in_python = all(goal & graph.find_reachable_without_sharing() for goal in goals)
    # A breadth-first search may stop while it expands the level before its last witness.
    last_expanded = max(map(graph.measure_distance, goals)) - 1
    return (
        is_reached_in_python and graph.measure_distance({step[0] for step in graph.sharing}) >= last_expanded
    )


def _asks_only_for_witnesses(answer):
    return {answer.properties[name].kind for name in answer.selected} == {"goal"}


def _is_untested(answer, name):
    is_refused = name in answer.selected and answer.verdicts[name] == "not checked"
    return is_refused or answer.is_vacuous(name)


def _is_evidence(answer, name):
    verdict = answer.verdicts[name]
    is_tested = not (answer.is_vacuous(name) or accepts_every_end(answer, name))
    return verdict == "reached" or (verdict == "holds" and is_tested)
