"""Gives the answer to a query on a drawn model that the manual prescribes. It imports nothing of zabcheck."""

from dataclasses import dataclass, field, replace
from functools import cache, cached_property
from itertools import pairwise

from tests.checker.drawn.pass_rule import list_doubts
from tests.checker.drawn.plain_dsl import ReadRecorder, load_model
from tests.checker.drawn.state_graph import StateGraph

STATE_KINDS = ("invariant", "final")
STEP_KINDS = ("step_property", "assertion")
SAFETY_KINDS = (*STATE_KINDS, *STEP_KINDS)
LIVENESS_KINDS = ("eventually", "leads_to", "recoverable")


@dataclass(frozen=True)
class Query:
    """The options that a user sets, the variants, and the selected properties."""

    options: dict = field(default_factory=dict)
    variants: tuple = ()
    properties: tuple = ()

    @property
    def keywords(self):
        """The query as the arguments of the pytest fixture."""
        lists = {"variant": list(self.variants), "property": list(self.properties)}
        return self.options | {name: values for name, values in lists.items() if values}

    @property
    def flags(self):
        return [
            *(f"--{name}={value}" for name, value in self.options.items()),
            *(f"--variant={name}" for name in self.variants),
            *(f"--property={name}" for name in self.properties),
        ]


class Oracle:
    def __init__(self, source):
        self.model = load_model(source)
        self.properties = {p.name: p for p in self.model.select(*SAFETY_KINDS, *LIVENESS_KINDS, "goal")}
        self.selectable = tuple(name for name, prop in self.properties.items() if not prop.exempts)
        self._build_graph = cache(lambda scope: StateGraph(self.model, scope))

    def answer(self, query):
        options = self._widen_options(query)
        scope = self.model.scope(**options)
        for name in query.variants:
            scope = self.model.declarations[name].function(scope)
        return Answer(
            self.properties, self.model.guarantees, query.properties, options, self._build_graph(scope)
        )

    def find_cause(self, query, states, actions):
        """Return the number of a run's first step that does not exist without the variants, or ``None``."""
        graph = self._build_graph(self.model.scope(**self._widen_options(query)))
        numbers = map(graph.find_number, states)
        for number, (action, (source, target)) in enumerate(zip(actions, pairwise(numbers), strict=False), 1):
            if (action, target) not in (
                ((e.transition.name, e.arguments), e.target) for e in graph.edges[source]
            ):
                return number
        return None

    def reselect(self, query, properties):
        """Return a query of ``properties`` with the steps of ``query``. It leaves ``audit`` to their needs."""
        options = {name: value for name, value in self._widen_options(query).items() if name != "audit"}
        return Query(options, query.variants, tuple(properties))

    def _widen_options(self, query):
        """Return all options before the variants apply. Unset ones have the values that the query needs."""
        variants = [self.model.declarations[name] for name in query.variants]
        selected = [self.properties[name] for name in query.properties]
        catching = [self.properties[name] for variant in variants for name in variant.caught_by]
        options = vars(self.model.scope()).copy()
        for variant in variants:
            options |= variant.needs
        for needs in (
            *(prop.needs for prop in selected or catching),
            *(self.properties[prop.exercised_by].reached_with for prop in selected if prop.exercised_by),
            *self._list_guarantee_needs(query),
        ):
            options |= {name: max(value, options[name]) for name, value in needs.items()}
        return options | query.options

    def _list_guarantee_needs(self, query):
        """Yield the options with which a plain check exercises each guarantee, unless the query sets a lower one."""
        if query.properties or query.variants:
            return
        for prop in map(self.properties.get, self.model.guarantees):
            if prop.exercised_by:
                needs = prop.needs | self.properties[prop.exercised_by].reached_with
                if all(query.options.get(name, value) >= value for name, value in needs.items()):
                    yield needs


class Answer:
    """The result of an exhaustive search that continues after a violation."""

    def __init__(self, properties, guarantees, selected, options, graph):
        self.properties, self.guarantees, self.selected = properties, guarantees, selected
        self.options, self.graph = options, graph
        self._stalls = [prop for prop in properties.values() if prop.exempts]
        self.exempt = set().union(*map(self.find_satisfying, self._stalls))

    @cached_property
    def verdicts(self):
        """The verdict of each property that a result lists."""
        by_default = [name for name, prop in self.properties.items() if not prop.opt_in]
        verdicts = {name: self._decide(self.properties[name]) for name in self.selected or by_default}
        checked = {
            self.properties[name].kind for name, verdict in verdicts.items() if verdict != "not checked"
        }
        # A stall is listed as an ordinary goal only if there is no property from which it exempts.
        has_exemptions = not checked.isdisjoint(("final", *LIVENESS_KINDS))
        return {
            name: each
            for name, each in verdicts.items()
            if not (has_exemptions and self.properties[name].exempts)
        }

    @property
    def verdict(self):
        return "incomplete" if self.doubts else self._combine_verdicts()

    @cached_property
    def doubts(self):
        """Why the search is no pass, although its properties hold."""
        return list_doubts(self) if self._combine_verdicts() == "holds" else []

    @cached_property
    def ends(self):
        """The states without a successor that no bound, constraint or exemption excuses."""
        terminal = {number for number, edges in enumerate(self.graph.edges) if not edges}
        return terminal - self.exempt - self.graph.bounded - self.graph.cut

    def _combine_verdicts(self):
        """Only selected goals count, and an unreached one only if all other properties are decided."""
        found = {
            self.verdicts[name] for name in self.selected or self.list_names(*SAFETY_KINDS, *LIVENESS_KINDS)
        }
        if "violated" not in found and "incomplete" in found:
            return "incomplete"
        return "violated" if found & {"violated", "unreached"} else "holds"

    def list_names(self, *kinds):
        return [name for name in self.verdicts if self.properties[name].kind in kinds]

    def list_with_verdict(self, *verdicts):
        return [name for name, verdict in self.verdicts.items() if verdict in verdicts]

    def find_violating(self, name):
        """Return the states that violate an invariant, or the deadlocks."""
        prop, graph = self.properties[name], self.graph
        if prop.kind == "final":
            return self.ends - self.find_satisfying(prop)
        satisfying = [graph.find_states(prop.function, each) for each in prop.list_arguments(graph.scope)]
        return graph.everything - graph.everything.intersection(*satisfying)

    def is_ever_true(self, name):
        """Return whether a reachable state satisfies a goal, or the goal of a liveness property."""
        prop = self.properties[name]
        return bool(self.find_satisfying(prop) or (prop.kind in LIVENESS_KINDS and self.exempt))

    def is_never_triggered(self, name):
        """Return whether no run reaches the property's coverage goal or condition, or evaluates the assertion."""
        prop, graph = self.properties[name], self.graph
        if prop.exercised_by and not self.is_ever_true(prop.exercised_by):
            return True
        if prop.kind == "assertion":
            return not any(name in edge.evaluated for edges in graph.edges for edge in edges)
        return not any(graph.find_states(prop.when, each) for each in prop.list_arguments(graph.scope))

    def is_vacuous(self, name):
        prop = self.properties[name]
        if self.verdicts[name] != "holds" or prop.kind == "final":
            return False
        # An error flag that no transition sets has been tested, provided that each of them had its turn.
        # With ``idle=``, the model says that it expects the fields to change.
        may_be_constant = prop.kind in ("invariant", "step_property") and not (
            self.graph.unfired or prop.idle
        )
        return self.is_never_triggered(name) or (self.reads_only_constants(prop) and not may_be_constant)

    def reads_only_constants(self, prop):
        if prop.kind == "assertion":
            return False
        reads, scope = set(), self.graph.scope
        state = ReadRecorder(self.graph.states[0], reads)
        states = (state, state) if prop.kind == "step_property" else (state,)
        for arguments in prop.list_arguments(scope):
            if not prop.function(*states, *arguments) and prop.kind in ("final", *LIVENESS_KINDS):
                any(
                    stall.function(state, *each)
                    for stall in self._stalls
                    for each in stall.list_arguments(scope)
                )
        return reads.isdisjoint(self.graph.varying_fields)

    def find_satisfying(self, prop):
        """Return the states in which the predicate is true for some argument."""
        graph = self.graph
        return set().union(
            *(graph.find_states(prop.function, each) for each in prop.list_arguments(graph.scope))
        )

    def _decide(self, prop):
        graph = self.graph
        instances = prop.list_arguments(graph.scope)
        if any(getattr(graph.scope, name) < value for name, value in prop.needs.items()):
            return "not checked"
        if prop.kind == "goal":
            may_lie_beyond = graph.cut and prop.name in self.selected
            return (
                "reached" if self.is_ever_true(prop.name) else "incomplete" if may_lie_beyond else "unreached"
            )
        if prop.kind in LIVENESS_KINDS:
            found = {self._decide_liveness(prop, arguments) for arguments in instances}
            return next((verdict for verdict in ("violated", "incomplete") if verdict in found), "holds")
        if prop.kind in STATE_KINDS:
            return "violated" if self.find_violating(prop.name) else "holds"
        failed = graph.failed_at_bound.union(*(edge.failed for edges in graph.edges for edge in edges))
        return "violated" if prop.name in failed else "holds"

    def _decide_liveness(self, prop, arguments):
        graph, specification = self.graph, self.graph.specification
        triggered, goal = self._find_trigger_and_goal(prop, arguments)
        spare = graph.find_states(prop.spare_bounds) if prop.spare_bounds else set()

        def is_violated(excused, spare=None):
            if prop.kind == "recoverable":  # AG (P => EF Q)
                return bool(triggered & (spare or triggered) & graph.find_unrecoverable(goal, excused))
            return specification.is_violated(
                specification.state_property(prop.kind, triggered, goal, spare), excused
            )

        if is_violated(graph.bounded | graph.cut):
            return "violated"
        return "incomplete" if is_violated(set(), spare if triggered & spare else None) else "holds"

    def _find_trigger_and_goal(self, prop, arguments):
        graph = self.graph
        return graph.find_states(prop.when, arguments), graph.find_states(
            prop.function, arguments
        ) | self.exempt

    def is_counterexample(self, name, arguments, lasso):
        """Return whether ``lasso`` violates an instance of a linear property, and depends on no bound."""
        prop, graph = self.properties[name], self.graph
        formula = graph.specification.state_property(prop.kind, *self._find_trigger_and_goal(prop, arguments))
        return graph.specification.is_counterexample(lasso, formula, graph.bounded | graph.cut)

    def depends_on_later_faults(self, name):
        """Return whether a ``leads_to`` would have another verdict if a fault cancelled its goal."""
        return self._decide(replace(self.properties[name], kind="eventually")) != self.verdicts[name]

    def list_discarded_failures(self):
        """Return (assertion, transition) for each checked assertion that fails only in disabled steps."""
        return sorted(pair for pair in self.graph.discarded if self.verdicts.get(pair[0]) == "holds")
