/* Asks the graph: Tarjan's strongly connected components, in Pearce's form, without recursion.
 *
 * A component is complete only after all that can be reached from it, so that what can be reached (a goal, for a
 * recovery; otherwise a component in which a fair run can stay) is known for each as soon as it is complete.
 *
 * Where a strongly fair instance is enabled in a component and never taken inside, no fair run comes again and again to
 * where it is enabled. These states are cut out, and what is left is taken apart anew (Emerson and Lei). A run may still
 * pass through them, so that what can be reached is then found out once more, in the end. */
#include "liveness/graph.h"

#include <stdlib.h>

#define LOOK 0xffff /* steps between two looks at the clock */

/* Begins to visit all states that are not barred. */
static void begin(Graph *graph, u8 barred, u8 sought) {
    graph->barred = barred;
    graph->sought = sought;
    graph->again = false;
    graph->frame_count = graph->closed_count = graph->root = 0;
    graph->next = 1;
    graph->component = graph->count;
    if (graph->number) memset(graph->number, 0, graph->count * sizeof(u32));
}

/* A recovery may pass through any state; a run that avoids the goals, through none of them.
 * With exempt_bounds, the states that are marked BOUND count as goals. */
void graph_ask(Graph *graph, bool recovery, u32 goal, u32 when, bool exempt_bounds) {
    graph->recovery = recovery;
    graph->cut = false;
    graph->predicate[0] = goal;
    graph->predicate[1] = when;
    graph->labels_done = graph->labelled = 0;
    u8 at_bound = exempt_bounds ? MARK_BOUND | MARK_GOAL : MARK_BOUND;
    for (u32 state = 0; graph->marks && state < graph->count; state++)
        graph->marks[state] = graph->marks[state] & MARK_BOUND ? at_bound : 0;
    begin(graph, recovery ? 0 : MARK_GOAL | MARK_CUT, recovery ? MARK_GOAL : 0);
}

/* Marks the states that match a path of the trie. Its nodes are in preorder, three words each: a slot, the value id that
 * the slot must have, and the offset after the node's subtree. A node with offset 0 ends a path. */
void graph_mark_bounds(Graph *graph, const u32 *trie, size_t words) {
    for (u32 state = 0; state < graph->count; state++) {
        graph_rows(graph, state, graph->row_of);
        size_t at = 0;
        while (at < words && trie[at + 2]) {
            const Slot *slot = &graph->core->slot[trie[at]];
            at = slot_key(slot, graph->row_of[slot->block]) == trie[at + 1] + 1 ? at + 3 : trie[at + 2];
        }
        if (at < words) graph->marks[state] |= MARK_BOUND;
    }
}

static bool prepare(Graph *graph) {
    size_t count = graph->count;
    if (graph->marks) return true;
    if (!graph_fits(graph, count * (1 + sizeof(u32) + sizeof(Frame) + sizeof(u32)))) return false;
    graph->marks = graph_resize(graph, NULL, 0, count);
    graph->number = graph_resize(graph, NULL, 0, count * sizeof(u32));
    graph->frames = graph_resize(graph, NULL, 0, count * sizeof(Frame));
    graph->closed = graph_resize(graph, NULL, 0, count * sizeof(u32));
    return true;
}

/* Evaluates a predicate in all states. */
static int label(Graph *graph, u32 predicate, u8 mark, double deadline) {
    Core *core = graph->core;
    Worker *worker = &core->worker[0];
    for (; graph->labelled < graph->count; graph->labelled++) {
        u32 state = graph->labelled;
        if (predicate == NO_ID) {
            graph->marks[state] |= mark;
            continue;
        }
        graph_rows(graph, state, graph->row_of);
        worker_load(worker, graph->row_of);
        Ref value = predicate_value(worker, predicate);
        if (value == REF_UNKNOWN) {
            graph->missing = core->transitions + predicate;
            graph->missing_state = state;
            return STOP_MISSES;
        }
        if (value == REF_TRUE) graph->marks[state] |= mark;
        if ((state & LOOK) == LOOK && now() > deadline) {
            graph->labelled++;
            return STOP_TIME;
        }
    }
    return STOP_NONE;
}

static bool allowed(const Graph *graph, u32 state) { return !(graph->marks[state] & graph->barred); }

static void enter(Graph *graph, u32 state) {
    graph->number[state] = graph->next++;
    graph->marks[state] |= MARK_ROOT;
    graph->frames[graph->frame_count++] = (Frame){state, graph->first[state]};
}

/* Cuts out the states that enable an instance of `ever`, which no step of the component takes. */
static void cut(Graph *graph, const u32 *members, u32 count) {
    for (u32 i = 0; i < count; i++) {
        u32 state = members[i], e = graph->first[state], end = graph->first[state + 1];
        while (e < end && !(graph->ever[graph->instance[e] / 64] >> graph->instance[e] % 64 & 1)) e++;
        if (e < end)
            graph->marks[state] |= MARK_CUT;
        else
            graph->number[state] = 0;
    }
    graph->cut = graph->again = true;
}

/* Marks the states of a complete component. */
static void describe(Graph *graph, const u32 *members, u32 count) {
    u32 words = graph->core->transition_words, component = graph->number[members[0]];
    bool reaches = false, stays = !graph->sought, neglects = false;
    memset(graph->taken, 0, words * sizeof(u64));
    memset(graph->ever, 0, words * sizeof(u64));
    memset(graph->always, 0xff, words * sizeof(u64));
    for (u32 i = 0; i < count; i++) {
        u32 state = members[i];
        reaches |= (graph->marks[state] & graph->sought) != 0;
        memset(graph->enabled, 0, words * sizeof(u64));
        for (u32 e = graph->first[state]; e < graph->first[state + 1]; e++) {
            u32 target = graph->target[e], word = graph->instance[e] / 64;
            u64 bit = (u64)1 << graph->instance[e] % 64;
            graph->enabled[word] |= bit;
            if (!allowed(graph, target)) continue;
            if (graph->number[target] == component)
                graph->taken[word] |= bit;
            else
                reaches |= (graph->marks[target] & MARK_REACHES) != 0;
        }
        for (u32 w = 0; w < words; w++) {
            graph->ever[w] |= graph->enabled[w];
            graph->always[w] &= graph->enabled[w];
        }
    }
    for (u32 w = 0; w < words; w++) {
        stays = stays && !(graph->fair[w] & graph->always[w] & ~graph->taken[w]);
        graph->ever[w] &= graph->strong[w] & ~graph->taken[w];
        neglects |= graph->ever[w] != 0;
    }
    if (stays && neglects) {
        cut(graph, members, count);
        return;
    }
    u8 mark = (u8)((stays ? MARK_FAIR : 0) | (stays || reaches ? MARK_REACHES : 0));
    for (u32 i = 0; i < count; i++) graph->marks[members[i]] |= mark;
}

/* All edges of a state were followed. When no earlier state can be reached from it, its component is complete. */
static void leave(Graph *graph, u32 state) {
    u32 order = graph->number[state], from = graph->closed_count;
    graph->closed[graph->closed_count++] = state;
    if (!(graph->marks[state] & MARK_ROOT)) return;
    while (from && graph->number[graph->closed[from - 1]] >= order) from--;
    u32 count = graph->closed_count - from;
    for (u32 i = from; i < graph->closed_count; i++) graph->number[graph->closed[i]] = graph->component;
    describe(graph, graph->closed + from, count);
    graph->component--;
    graph->next -= count;
    graph->closed_count = from;
}

/* Follows one edge of the latest state, or leaves it. */
static void follow(Graph *graph) {
    Frame *frame = &graph->frames[graph->frame_count - 1];
    u32 state = frame->state;
    if (frame->edge == graph->first[state + 1]) {
        graph->frame_count--;
        leave(graph, state);
        return;
    }
    u32 target = graph->target[frame->edge];
    if (allowed(graph, target)) {
        if (!graph->number[target]) {
            enter(graph, target); /* this edge is looked at again afterwards */
            return;
        }
        if (graph->number[target] < graph->number[state]) {
            graph->number[state] = graph->number[target];
            graph->marks[state] &= (u8)~MARK_ROOT;
        }
    }
    frame->edge++;
}

static int find_components(Graph *graph, double deadline) {
    for (u32 n = 1;; n++) {
        if ((n & LOOK) == 0 && now() > deadline) return STOP_TIME;
        if (graph->frame_count) {
            follow(graph);
            continue;
        }
        while (graph->root < graph->count && (graph->number[graph->root] || !allowed(graph, graph->root))) graph->root++;
        if (graph->root < graph->count) {
            enter(graph, graph->root);
            continue;
        }
        if (!graph->again) return STOP_NONE;
        graph->again = false;
        graph->root = 0;
    }
}

/* Changes between the numbers of the components that were judged, which a run that is shown needs, and those of the
 * visit that finds out what can reach them. False when there is no memory for both. */
static bool change_numbers(Graph *graph) {
    size_t size = graph->count * sizeof(u32);
    if (!graph->judged && !graph_fits(graph, size)) return false;
    if (!graph->judged) graph->judged = graph_resize(graph, NULL, 0, size);
    u32 *judged = graph->number;
    graph->number = graph->judged;
    graph->judged = judged;
    return true;
}

/* Runs until the question is answered (STOP_NONE), something is to be learned, time is up, or memory is. */
int graph_decide(Graph *graph, double seconds) {
    static const u8 marks[] = {MARK_GOAL, MARK_WHEN};
    double deadline = now() + seconds;
    if (!prepare(graph)) return STOP_MEMORY;
    for (u32 p = 0; p < 2; p++) {
        if (graph->labels_done > p) continue;
        int why = label(graph, graph->predicate[p], marks[p], deadline);
        if (why) return why;
        graph->labels_done++;
        graph->labelled = 0;
    }
    int why = find_components(graph, deadline);
    if (!why && graph->cut && !graph->sought) {
        if (!change_numbers(graph)) return STOP_MEMORY;
        begin(graph, MARK_GOAL, MARK_FAIR);
        why = find_components(graph, deadline);
    }
    if (!why && graph->cut) change_numbers(graph);
    return why;
}

/* Of the states [from, to), the least by fingerprint that shows the demand unfulfilled; NO_ID when none does. */
u32 graph_least(Graph *graph, u32 from, u32 to) {
    u32 least = NO_ID;
    Hash best = {0, 0};
    for (u32 state = from; state < to; state++) {
        bool reaches = (graph->marks[state] & MARK_REACHES) != 0;
        if (!(graph->marks[state] & MARK_WHEN) || reaches == graph->recovery) continue;
        graph_rows(graph, state, graph->row_of);
        Hash hash = fingerprint_of(graph->core, graph->row_of, NULL);
        if (least != NO_ID && !hash_less(hash, best)) continue;
        least = state;
        best = hash;
    }
    return least;
}
