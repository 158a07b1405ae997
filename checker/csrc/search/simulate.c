/* Random simulation on one thread. Each step is drawn uniformly from the enabled branches of all transitions. */
#include "core.h"

/* SplitMix64. It is reseeded for each walk, so a walk depends only on the seed and its own number. */
static u64 next_random(Simulation *simulation) {
    u64 x = simulation->rng_state += 0x9e3779b97f4a7c15u;
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
    x = (x ^ x >> 27) * 0x94d049bb133111ebu;
    return x ^ x >> 31;
}

/* Leaf callback: skips Worker.branch leaves and builds the successor of the next one. */
static void build_chosen_branch(Worker *worker, const Leaf *leaf) {
    if (worker->branch-- == 0 && !build_successor(worker, leaf)) worker->all_known = false;
}

/* Takes one step from the current state, or ends the walk if the state is terminal; both return WALK_DONE. On
 * WALK_MISS no step was taken and the generator is restored, so misses do not influence the walk. */
static int take_random_step(Core *core, Simulation *simulation) {
    Worker *worker = &core->workers[0];
    u64 saved_rng_state = simulation->rng_state;
    worker_load(worker, simulation->rows);
    filter_candidates(core, &worker->current, 1, 0, core->transition_words);
    const u64 *candidates = mask_of(core, worker->current);
    u32 total = 0, instance;
    for (instance = 0; instance < core->transition_count; instance++) {
        if (!has_bit(candidates, instance)) continue;
        simulation->missed_tree = instance;
        count_leaves(worker, core->trees[instance].root);
        if (!worker->all_known) return WALK_MISS;
        total += worker->leaf_count;
    }
    if (!total) {
        for (u32 p = 0; p < core->predicate_count; p++) {
            if (!has_bit(core->final_predicates, p)) continue;
            TreeRef value = evaluate_predicate(worker, p);
            simulation->missed_tree = core->transition_count + p;
            if (value == REF_UNKNOWN) return WALK_MISS;
            if (value == REF_FALSE) record_predicate_result(worker, p, value, simulation->rows);
        }
        simulation->in_walk = false;
        worker->terminal++;
        return WALK_DONE;
    }
    u32 chosen = (u32)(next_random(simulation) % total), skipped = 0;
    for (instance = 0;; instance++) {
        if (!has_bit(candidates, instance)) continue;
        TreeRef root = core->trees[instance].root;
        count_leaves(worker, root);
        if (skipped + worker->leaf_count > chosen) {
            worker->branch = chosen - skipped;
            worker->all_known = true;
            for_each_leaf(worker, root, build_chosen_branch);
            if (!worker->all_known) {
                simulation->rng_state = saved_rng_state;
                simulation->missed_tree = instance;
                return WALK_MISS;
            }
            break;
        }
        skipped += worker->leaf_count;
    }
    simulation->path[2 * (simulation->depth - 1)] = instance;
    simulation->path[2 * (simulation->depth - 1) + 1] = chosen - skipped;
    memcpy(simulation->rows, successor_rows(worker), core->block_count * sizeof(u32));
    simulation->depth++;
    simulation->steps++;
    worker->fired[instance]++;
    worker->generated++;
    simulation->check_pending = true;
    return WALK_DONE;
}

/* Runs walks until all are done (WALK_DONE), a property is decided (WALK_HIT), a miss needs Python (WALK_MISS) or
 * the time slice ends (WALK_TIME). The next call continues where this one stopped. */
int simulate(Core *core, Simulation *simulation, const u32 *initial_rows, u32 initial_count, double seconds) {
    Worker *worker = &core->workers[0];
    worker->exclusive = true;
    worker->has_new_hit = false;
    double deadline = monotonic_seconds() + seconds;
    for (u32 iteration = 0;; iteration++) {
        if (simulation->check_pending) {
            worker->misses.count = 0;
            u32 *rows = successor_rows(worker);
            check_new_states(worker, &rows, 1);
            if (worker->misses.count) return WALK_MISS;
            simulation->check_pending = false;
        }
        if (worker->has_new_hit) return WALK_HIT;
        if (iteration % 16 == 15 && monotonic_seconds() > deadline) return WALK_TIME;
        if (!simulation->in_walk || simulation->depth >= simulation->max_depth) {
            if (simulation->walks_started == simulation->walk_count) return WALK_DONE;
            simulation->rng_state = simulation->seed ^ (simulation->walks_started + 1) * 0xd1342543de82ef95u;
            u32 initial_index = (u32)(next_random(simulation) % initial_count);
            memcpy(simulation->rows, initial_rows + (size_t)initial_index * core->block_count,
                   core->block_count * sizeof(u32));
            simulation->walks_started++;
            simulation->depth = 1;
            simulation->in_walk = true;
            simulation->initial_index = initial_index;
            load_initial_state(worker, simulation->rows);
            simulation->check_pending = true;
            continue;
        }
        if (take_random_step(core, simulation) == WALK_MISS) return WALK_MISS;
    }
}
