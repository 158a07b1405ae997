/* Collects the leaves that a state reaches through the choices of a transition's tree.
 *
 * A choice from a set has an option for each part and bucket, and most of those are empty. Which ones are not depends
 * on few values, so each worker caches what remains of consecutive options after their reads of one row. An entry
 * never becomes wrong, because trees only grow, and an entry that has met an unknown edge is not stored.
 */
#include "search/worker.h"

#define MIN_CACHED_OPTIONS 8 /* fewer options are followed faster than they are looked up */
#define MAX_REMAINING 4      /* references in an entry, which then takes 32 bytes */
#define CHOICE_CACHE_BITS 14

/* The options of a choice from `first` up to `end`, applied to a row of the block that option `first` reads first. */
typedef struct OptionSpan {
    TreeRef choice; /* 0 in an empty entry */
    u32 row;
    u16 first, end;
    u16 next_block; /* the block of the span that starts at `end` */
    u16 count;
    TreeRef remaining[MAX_REMAINING]; /* the subtrees that the row leads to, in order, except REF_FALSE */
} OptionSpan;

/* Returns the block that a subtree reads first, or 0 if it does not start with a read. */
static u16 first_block(const Core *core, TreeRef ref) {
    return ref & REF_READ ? core->slots[core->nodes[ref & REF_INDEX].slot].block : 0;
}

/* Follows the reads of `block` and all options from `ref`, and adds what remains to a span. Returns false if the span
 * has no room for that. */
static bool add_remaining(const Worker *worker, OptionSpan *span, u32 block, TreeRef ref) {
    const Core *core = worker->core;
    while (ref & REF_READ && first_block(core, ref) == block)
        ref = node_next(core->nodes, core->slots, ref, worker->current);
    if (ref & REF_CHOICE) {
        const Node *node = &core->nodes[ref & REF_INDEX];
        for (u32 i = 0; i < node->slot; i++)
            if (!add_remaining(worker, span, block, node_follow(node, i))) return false;
    } else if (ref != REF_FALSE) {
        if (span->count == MAX_REMAINING) return false;
        span->remaining[span->count++] = ref;
    }
    return true;
}

/* Computes the span that starts at option `first`, and stores it in `entry` unless it depends on an unknown edge. It
 * ends before an option that reads another block first, or for which it has no room. */
static OptionSpan compute_span(const Worker *worker, OptionSpan *entry, TreeRef choice, u16 first, u16 block) {
    const Node *node = &worker->core->nodes[choice & REF_INDEX];
    OptionSpan span = {choice, worker->current[block], first, .end = first};
    bool is_known = true;
    for (; span.end < node->slot; span.end++) {
        TreeRef option = node_follow(node, span.end);
        is_known &= option != REF_UNKNOWN;
        span.next_block = first_block(worker->core, option);
        if (option & REF_READ && span.next_block != block) break;
        u16 count = span.count;
        if (add_remaining(worker, &span, block, option)) continue;
        span.count = count;
        if (span.end > first) break;
        span.remaining[span.count++] = option; /* too large for any span, so it remains whole */
    }
    for (u32 i = 0; i < span.count; i++) is_known &= span.remaining[i] != REF_UNKNOWN;
    if (is_known) *entry = span;
    return span;
}

/* Like append_leaves for a choice, through the cache. */
static bool append_spans(Worker *worker, TreeRef choice) {
    const Node *node = &worker->core->nodes[choice & REF_INDEX];
    if (!worker->choice_cache) worker->choice_cache = alloc_isolated(1 << CHOICE_CACHE_BITS, sizeof(OptionSpan));
    bool complete = true;
    for (u16 first = 0, block = first_block(worker->core, node_follow(node, 0)); first < node->slot;) {
        u32 row = worker->current[block];
        u64 key = ((u64)choice << 32 | (u64)first << 20) + row;
        OptionSpan *entry = &worker->choice_cache[key * GOLDEN_RATIO >> (64 - CHOICE_CACHE_BITS)];
        OptionSpan span = *entry; /* a copy, because a nested choice may replace the entry */
        if (UNLIKELY(span.choice != choice || span.first != first || span.row != row))
            span = compute_span(worker, entry, choice, first, block);
        for (u32 i = 0; i < span.count; i++) complete &= append_leaves(worker, span.remaining[i]);
        first = span.end, block = span.next_block;
    }
    return complete;
}

/* Appends to Worker.leaves each leaf that the current state reaches from `ref`, following every option of a choice.
 * Returns false if it meets an unknown edge. */
bool append_leaves(Worker *worker, TreeRef ref) {
    Core *core = worker->core;
    ref = descend(worker, ref);
    if (ref & REF_CHOICE) {
        const Node *node = &core->nodes[ref & REF_INDEX];
        if (node->slot >= MIN_CACHED_OPTIONS && node->slot <= UINT16_MAX) return append_spans(worker, ref);
        bool complete = true;
        for (u32 i = 0; i < node->slot; i++) complete &= append_leaves(worker, node_follow(node, i));
        return complete;
    }
    if (ref & REF_LEAF) *(Leaf *)buffer_push(core, &worker->leaves, sizeof(Leaf)) = core->leaves[ref & REF_INDEX];
    return ref != REF_UNKNOWN;
}
