/* The memoized model: values, projections, effects, leaves and one decision tree per instance.
 *
 * Python runs a model function and reports the sequence of its reads and its outcome, which becomes one path of the
 * tree. Any state that agrees on those reads has the same outcome, provided that the function is deterministic and
 * depends only on the state and its parameters. tree_add_path detects a violation only if two paths contradict each
 * other.
 *
 * Everything here runs between phases.
 */
#include "core.h"

#include <stdlib.h>

#define MAX_BUCKETS_PER_EDGE 8 /* an edge table stops growing to avoid collisions at this size */

/* Ensures that a growable array can take one more element, and returns its possibly new address. */
static void *array_reserve_one(Core *core, void *array, u32 count, u32 *capacity, size_t item_bytes) {
    if (count < *capacity) return array;
    check_id_limit(count, MAX_ROWS, "entries in a lookup table");
    u32 grown = *capacity ? *capacity * 2 : 64;
    array = core_realloc_zeroed(core, array, *capacity * item_bytes, grown * item_bytes);
    *capacity = grown;
    return array;
}

/* Extends a map to cover all values of its field, and updates the slot that points into it. */
static void map_grow(Core *core, u32 index) {
    ValueMap *map = &core->maps[index];
    u32 values = core->fields[map->field].value_count, capacity = map->capacity ? map->capacity : 16;
    if (values <= map->capacity) return;
    while (capacity < values) capacity *= 2;
    u32 *entries = arena_alloc(core, capacity * sizeof(u32));
    map->entries = map->capacity ? memcpy(entries, map->entries, map->capacity * sizeof(u32)) : entries;
    map->capacity = capacity;
    if (map->slot) core->slots[map->slot].map_entries = map->entries;
}

/* Registers a new value of a field with its hash under each permutation, and returns the value id. */
u32 core_add_value(Core *core, u32 field, const Hash *hashes) {
    Field *info = &core->fields[field];
    u32 permutations = core->permutation_count;
    info->hashes =
        array_reserve_one(core, info->hashes, info->value_count, &info->value_capacity, sizeof(Hash) * permutations);
    memcpy(info->hashes + (size_t)info->value_count * permutations, hashes, sizeof(Hash) * permutations);
    info->value_count++;
    for (u32 m = 0; m < core->map_count; m++)
        if (core->maps[m].field == field) map_grow(core, m);
    return info->value_count - 1;
}

/* Adds an empty value map for a field and returns its index. */
u32 core_add_map(Core *core, u32 field) {
    core->maps = array_reserve_one(core, core->maps, core->map_count, &core->map_capacity, sizeof(ValueMap));
    core->maps[core->map_count] = (ValueMap){.field = field};
    map_grow(core, core->map_count);
    return core->map_count++;
}

void map_set(Core *core, u32 index, u32 from_id, u32 to_id) { core->maps[index].entries[from_id] = to_id + 1; }

/* Adds a slot and returns its index. The whole-field slots must be added first, so that slot i reads field i. A
 * projection also gets a new value map, the last one in Core.maps. */
u32 core_add_slot(Core *core, u32 field, bool projection) {
    static const u32 one = 1;
    core->slots = array_reserve_one(core, core->slots, core->slot_count, &core->slot_capacity, sizeof(Slot));
    Slot *slot = &core->slots[core->slot_count];
    if (projection) {
        u32 map = core_add_map(core, field);
        *slot = core->slots[field];
        slot->map_entries = core->maps[map].entries;
        slot->projection_mask = UINT32_MAX;
        core->maps[map].slot = core->slots[field].next_of_field = core->slot_count;
    } else {
        u32 block = core->fields[field].block;
        *slot = (Slot){NULL, &one, 0, field, NO_ID, (u16)block, (u16)core->blocks[block].field_count};
    }
    return core->slot_count++;
}

/* Adds an op from `count` (field, kind, argument) triples and returns its index. */
u32 core_add_op(Core *core, u32 block, const u32 *writes, u32 count) {
    core->ops = array_reserve_one(core, core->ops, core->op_count, &core->op_capacity, sizeof(BlockOp));
    BlockOp *op = &core->ops[core->op_count];
    *op = (BlockOp){block, count, core_realloc_zeroed(core, NULL, 0, count * sizeof(Write))};
    for (u32 i = 0; i < count; i++)
        op->writes[i] =
            (Write){writes[3 * i], core->fields[writes[3 * i]].offset, writes[3 * i + 1], writes[3 * i + 2]};
    return core->op_count++;
}

/* Adds a leaf with at most one op per block and returns its index. */
u32 core_add_leaf(Core *core, const u32 *ops, u32 count) {
    check_id_limit(core->leaf_count, REF_INDEX, "decision tree leaves");
    core->leaves = array_reserve_one(core, core->leaves, core->leaf_count, &core->leaf_capacity, sizeof(Leaf));
    LeafOp *first = arena_alloc(core, (count + OP_UNROLL) * sizeof(LeafOp));
    for (u32 i = 0; i < count; i++) first[i] = (LeafOp){core->ops[ops[i]].block, ops[i]};
    core->leaves[core->leaf_count] = (Leaf){first, count};
    return core->leaf_count++;
}

static u32 add_node(Core *core, u32 slot) {
    check_id_limit(core->node_count, REF_INDEX, "decision tree nodes");
    core->nodes = array_reserve_one(core, core->nodes, core->node_count, &core->node_capacity, sizeof(Node));
    core->nodes[core->node_count] = (Node){arena_alloc(core, 3 * sizeof(Edge)), 1, slot};
    return core->node_count++;
}

static void edge_insert(Node *node, u32 id, TreeRef target) {
    u32 probe = id + 1, step = 1;
    while (node->edges[probe & node->mask].key) probe += step++;
    node->edges[probe & node->mask] = (Edge){id + 1, target};
}

/* Adds an edge. Value ids are small and dense, so a sparse table puts nearly every edge in its home bucket and keeps
 * the branch in node_lookup predictable. The table therefore grows on a collision as well as at 75% load. */
static void node_add_edge(Core *core, u32 index, u32 id, TreeRef target) {
    Node *node = &core->nodes[index];
    u32 count = node->edges[node->mask + 1].key + 1;
    while (count * (u64)4 > (node->mask + (u64)1) * 3 ||
           (node->edges[(id + 1) & node->mask].key && node->mask < (u64)MAX_BUCKETS_PER_EDGE * count)) {
        check_id_limit(count, MAX_ROWS / MAX_BUCKETS_PER_EDGE, "branches of a decision tree node");
        Edge *old = node->edges;
        size_t size = (size_t)node->mask + 1;
        node->mask = (u32)(size * 2 - 1);
        node->edges = arena_alloc(core, (size * 2 + 1) * sizeof(Edge));
        for (size_t i = 0; i < size; i++)
            if (old[i].key) edge_insert(node, old[i].key - 1, old[i].target);
    }
    edge_insert(node, id, target);
    node->edges[node->mask + 1].key = count;
}

/* Records that an instance reads `slot` on a path to its idle outcome, so that a step that changes the slot sets the
 * instance's bit in the successor's mask. Reads on other paths need no watch: such a transition keeps its bit, and
 * such a predicate has already been decided. */
void watch_slot(Core *core, u32 slot, u32 bit) {
    Field *info = &core->fields[core->slots[slot].field];
    size_t words = core->mask_words;
    u32 index = 0;
    while (index < info->watch_count && info->watched_slots[index] != slot) index++;
    if (index == info->watch_count) {
        info->watched_slots =
            core_realloc_zeroed(core, info->watched_slots, index * sizeof(u32), (index + 1) * sizeof(u32));
        info->watcher_masks = core_realloc_zeroed(core, info->watcher_masks, index * words * sizeof(u64),
                                                  (index + 1) * words * sizeof(u64));
        info->watched_slots[index] = slot;
        info->watch_count++;
    }
    u64 *word = &info->watcher_masks[index * words + bit / 64], flag = (u64)1 << bit % 64;
    if (!(*word & flag)) {
        *word |= flag;
        core->affected_masks_stale = true;
    }
}

/* Adds one path to a tree. Each step is a read (slot, value id) or a choice (-option count, option). Returns 0, or
 * -1 if the path contradicts an earlier one, which proves that the function does not depend on its reads alone. */
int tree_add_path(Core *core, u32 index, const int64_t *path, size_t steps, TreeRef outcome) {
    Tree *tree = &core->trees[index];
    u32 node = NO_ID, id = 0;  /* the edge that leads to the current position; NO_ID at the root */
    bool in_root_block = true; /* all steps so far are reads of the block of the first read */
    bool cacheable = true;     /* all steps so far are reads that the row classifiers cover */
    for (size_t i = 0; i <= steps; i++) {
        TreeRef ref = node == NO_ID ? tree->root : node_follow(&core->nodes[node], id);
        bool is_last = i == steps;
        int64_t slot = is_last ? 0 : path[2 * i];
        u32 choices = !is_last && slot < 0 ? (u32)-slot : 0;
        if (ref == REF_UNKNOWN) {
            TreeRef created = is_last   ? outcome
                              : choices ? REF_CHOICE | add_node(core, choices)
                                        : REF_READ | add_node(core, (u32)slot);
            if (created & REF_READ && cacheable && !tree_cover_slot(core, tree, (u32)slot)) created |= REF_UNCACHED;
            if (node == NO_ID)
                tree->root = created;
            else
                node_add_edge(core, node, id, created);
            ref = created;
            tree->candidates_stale |= in_root_block && outcome == tree->idle_outcome && is_last;
        } else if (is_last ? ref != outcome
                           : !(ref & (choices ? REF_CHOICE : REF_READ)) ||
                                 core->nodes[ref & REF_INDEX].slot != (choices ? choices : (u32)slot)) {
            return -1;
        }
        if (is_last) break;
        if (!choices && outcome == tree->idle_outcome) watch_slot(core, (u32)slot, tree->bit);
        in_root_block = in_root_block && !choices && core->slots[slot].block == core->slots[path[0]].block;
        cacheable = cacheable && !(ref & (REF_CHOICE | REF_UNCACHED));
        node = ref & REF_INDEX;
        id = (u32)path[2 * i + 1];
    }
    return 0;
}

/* Returns the slot that a tree reads at the end of a path, PATH_COMPLETE if the path leads to an outcome, or
 * PATH_UNKNOWN. A contradiction counts as unknown, because tree_add_path reports it. */
int64_t tree_find_next_read(const Core *core, u32 index, const int64_t *path, size_t steps) {
    TreeRef ref = core->trees[index].root;
    for (size_t i = 0; i < steps; i++) {
        int64_t slot = path[2 * i];
        if (!(ref & (slot < 0 ? REF_CHOICE : REF_READ))) return PATH_UNKNOWN;
        const Node *node = &core->nodes[ref & REF_INDEX];
        if (node->slot != (slot < 0 ? -slot : slot)) return PATH_UNKNOWN;
        ref = node_follow(node, (u32)path[2 * i + 1]);
    }
    if (ref & REF_READ) return core->nodes[ref & REF_INDEX].slot;
    return ref == REF_UNKNOWN || ref & REF_CHOICE ? PATH_UNKNOWN : PATH_COMPLETE;
}
