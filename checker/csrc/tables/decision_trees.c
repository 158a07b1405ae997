/* The tables that Python has taught: values, projections, operations, leaves, and one decision tree per instance. */
#include "core.h"

#include <stdlib.h>

#define SPARSE 8 /* places for an edge, at most */

/* Makes room for one more element of a growable array. */
static void *room(Core *core, void *array, u32 count, u32 *size, size_t item) {
    if (count < *size) return array;
    core_number(count, MOST_ROWS, "entries in a table");
    u32 grown = *size ? *size * 2 : 64;
    array = core_resize(core, array, *size * item, grown * item);
    *size = grown;
    return array;
}

/* Makes a map cover all values of its component, and tells the slot that reads through it. */
static void map_cover(Core *core, u32 index) {
    Map *map = &core->map[index];
    u32 values = core->component[map->component].count, size = map->size ? map->size : 16;
    if (values <= map->size) return;
    while (size < values) size *= 2;
    u32 *to = core_packed(core, size * sizeof(u32));
    map->to = map->size ? memcpy(to, map->to, map->size * sizeof(u32)) : to;
    map->size = size;
    if (map->slot) core->slot[map->slot].to = map->to;
}

u32 core_add_value(Core *core, u32 component, const Hash *hashes) {
    Component *c = &core->component[component];
    u32 n = core->permutations;
    c->hash = room(core, c->hash, c->count, &c->size, sizeof(Hash) * n);
    memcpy(c->hash + (size_t)c->count * n, hashes, sizeof(Hash) * n);
    c->count++;
    for (u32 m = 0; m < core->maps; m++)
        if (core->map[m].component == component) map_cover(core, m);
    return c->count - 1;
}

u32 core_add_map(Core *core, u32 component) {
    core->map = room(core, core->map, core->maps, &core->map_size, sizeof(Map));
    core->map[core->maps] = (Map){.component = component};
    map_cover(core, core->maps);
    return core->maps++;
}

void map_set(Core *core, u32 index, u32 from, u32 to) { core->map[index].to[from] = to + 1; }

/* The first slots read the components whole, in their order. A projection has the latest map. */
u32 core_add_slot(Core *core, u32 component, bool projection) {
    static const u32 one = 1;
    core->slot = room(core, core->slot, core->slots, &core->slot_size, sizeof(Slot));
    Slot *slot = &core->slot[core->slots];
    if (projection) {
        u32 map = core_add_map(core, component);
        *slot = core->slot[component];
        slot->to = core->map[map].to;
        slot->mapped = UINT32_MAX;
        core->map[map].slot = core->slot[component].next = core->slots;
    } else {
        u32 block = core->component[component].block;
        *slot = (Slot){NULL, &one, 0, component, NO_ID, (u16)block, (u16)core->block[block].components};
    }
    return core->slots++;
}

u32 core_add_op(Core *core, u32 block, const u32 *writes, u32 count) {
    core->op = room(core, core->op, core->ops, &core->op_size, sizeof(Op));
    Op *op = &core->op[core->ops];
    *op = (Op){block, count, core_resize(core, NULL, 0, count * sizeof(Write))};
    for (u32 i = 0; i < count; i++)
        op->writes[i] = (Write){writes[3 * i], core->component[writes[3 * i]].offset, writes[3 * i + 1], writes[3 * i + 2]};
    return core->ops++;
}

u32 core_add_leaf(Core *core, const u32 *ops, u32 count) {
    core_number(core->leaves, REF_INDEX, "different effects of steps");
    core->leaf = room(core, core->leaf, core->leaves, &core->leaf_size, sizeof(Leaf));
    LeafOp *first = core_packed(core, (count + AT_ONCE) * sizeof(LeafOp));
    for (u32 i = 0; i < count; i++) first[i] = (LeafOp){core->op[ops[i]].block, ops[i]};
    core->leaf[core->leaves] = (Leaf){first, count};
    return core->leaves++;
}

static u32 new_node(Core *core, u32 slot) {
    core_number(core->nodes, REF_INDEX, "different readings of the state");
    core->node = room(core, core->node, core->nodes, &core->node_size, sizeof(Node));
    core->node[core->nodes] = (Node){core_packed(core, 3 * sizeof(Edge)), 1, slot};
    return core->nodes++;
}

static void edge_put(Node *node, u32 id, Ref to) {
    u32 i = id + 1, step = 1;
    while (node->edges[i & node->mask].key) i += step++;
    node->edges[i & node->mask] = (Edge){id + 1, to};
}

/* Ids are small numbers: a table that may be mostly empty has nearly each edge at its id, and no branch is guessed. */
static void edge_add(Core *core, u32 index, u32 id, Ref to) {
    Node *node = &core->node[index];
    u32 count = node->edges[node->mask + 1].key + 1;
    while (count * (u64)4 > (node->mask + (u64)1) * 3 ||
           (node->edges[(id + 1) & node->mask].key && node->mask < (u64)SPARSE * count)) {
        core_number(count, MOST_ROWS / SPARSE, "values of one field that are told apart");
        Edge *old = node->edges;
        size_t size = (size_t)node->mask + 1;
        node->mask = (u32)(size * 2 - 1);
        node->edges = core_packed(core, (size * 2 + 1) * sizeof(Edge));
        for (size_t i = 0; i < size; i++)
            if (old[i].key) edge_put(node, old[i].key - 1, old[i].to);
    }
    edge_put(node, id, to);
    node->edges[node->mask + 1].key = count;
}

/* An instance reads a slot on the way to having nothing to do: rows that differ there make it necessary to look at
 * it again. What is read on other ways does not matter, because there it is looked at anyway. */
static void watch(Core *core, u32 slot, u32 bit) {
    Component *c = &core->component[core->slot[slot].component];
    size_t words = core->words;
    u32 at = 0;
    while (at < c->watches && c->watch[at] != slot) at++;
    if (at == c->watches) {
        c->watch = core_resize(core, c->watch, at * sizeof(u32), (at + 1) * sizeof(u32));
        c->watch_mask = core_resize(core, c->watch_mask, at * words * sizeof(u64), (at + 1) * words * sizeof(u64));
        c->watch[at] = slot;
        c->watches++;
    }
    u64 *word = &c->watch_mask[at * words + bit / 64], one = (u64)1 << bit % 64;
    if (!(*word & one)) {
        *word |= one;
        core->watch_dirty = true;
    }
}

/* Adds one path to a tree: steps are (slot, value) or (-count, option chosen). Returns 0, or -1 when the path
 * contradicts what was learned before: the function's outcome does not follow from what it reads. */
int tree_learn(Core *core, u32 index, const int64_t *path, size_t steps, Ref outcome) {
    Tree *tree = &core->tree[index];
    u32 node = NO_ID, id = 0; /* the edge to put the next thing at; NO_ID: the root */
    bool local = true; /* rows of the block where the tree begins lead this far by themselves */
    bool near = true;  /* and so do the classes of rows */
    for (size_t i = 0; i <= steps; i++) {
        Ref at = node == NO_ID ? tree->root : node_follow(&core->node[node], id);
        bool end = i == steps;
        int64_t slot = end ? 0 : path[2 * i];
        u32 choices = !end && slot < 0 ? (u32)-slot : 0;
        if (at == REF_UNKNOWN) {
            Ref made = end       ? outcome
                       : choices ? REF_CHOICE | new_node(core, choices)
                                 : REF_NODE | new_node(core, (u32)slot);
            if (made & REF_NODE && near && !tree_shows(core, tree, (u32)slot)) made |= REF_FAR;
            if (node == NO_ID)
                tree->root = made;
            else
                edge_add(core, node, id, made);
            at = made;
            tree->dirty |= local && outcome == tree->idle && end;
        } else if (end ? at != outcome
                       : !(at & (choices ? REF_CHOICE : REF_NODE)) ||
                             core->node[at & REF_INDEX].slot != (choices ? choices : (u32)slot)) {
            return -1;
        }
        if (end) break;
        if (!choices && outcome == tree->idle) watch(core, (u32)slot, tree->bit);
        local = local && !choices && core->slot[slot].block == core->slot[path[0]].block;
        near = near && !(at & (REF_CHOICE | REF_FAR));
        node = at & REF_INDEX;
        id = (u32)path[2 * i + 1];
    }
    return 0;
}
