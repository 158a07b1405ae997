"""The refinement mapping of each executable model, by model name."""

from zabcheck.model.abstract.zab_refinement import ZabRefinement
from zabcheck.model.abstract.zookeeper_refinement import ZooKeeperRefinement

REFINEMENTS: dict[str, ZabRefinement | ZooKeeperRefinement] = {
    "zab": ZabRefinement(),
    "zookeeper": ZooKeeperRefinement(),
}
