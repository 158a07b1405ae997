/* The memo: what an operation makes of a row, and which instances can tell the difference. */
#include "core.h"

static bool masks_are_full(const Core *core) { return core->mask_count * (u64)2 >= core->mask_index_mask; }
static bool memo_is_full(const Core *core) { return (core->memo_count + 1) * 2 > (u64)1 << core->memo_bits; }

/* The number of a mask among the distinct ones. */
static u32 mask_intern(Core *core, const u64 *mask) {
    size_t words = core->words;
    u64 hash = 0;
    for (u32 w = 0; w < words; w++) hash = (hash ^ mask[w]) * GOLDEN;
    hash ^= hash >> 32;
    if (masks_are_full(core)) {
        size_t old = core->mask_index ? (size_t)core->mask_index_mask + 1 : 0, size = old ? old * 2 : 256;
        core->masks = core_resize(core, core->masks, old / 2 * words * sizeof(u64), size / 2 * words * sizeof(u64));
        if (core->mask_index) core_free(core, core->mask_index, old * sizeof(u32));
        core->mask_index = core_resize(core, NULL, 0, size * sizeof(u32));
        core->mask_index_mask = (u32)(size - 1);
        u32 count = core->mask_count;
        core->mask_count = 0;
        for (u32 i = 0; i < count; i++) mask_intern(core, core->masks + (size_t)i * words);
    }
    for (;; hash++) {
        u32 *at = &core->mask_index[hash & core->mask_index_mask];
        if (!*at) {
            *at = core->mask_count + 1;
            memmove(core->masks + (size_t)core->mask_count * words, mask, words * sizeof(u64));
            return core->mask_count++;
        }
        if (!memcmp(core->masks + (size_t)(*at - 1) * words, mask, words * sizeof(u64))) return *at - 1;
    }
}

/* The mask of the instances that can tell the row of a key from the one that its operation makes. */
static u32 affected(Core *core, u64 key, u32 made) {
    const Op *op = &core->op[(u32)(key - 1)];
    u32 old = (u32)((key - 1) >> 32);
    size_t words = core->words;
    const Block *block = &core->block[op->block];
    const u32 *before = row_ids(block, old), *after = row_ids(block, made);
    u64 mask[words];
    memset(mask, 0, sizeof mask);
    for (u32 i = 0; i < op->count; i++) {
        u32 offset = op->writes[i].offset;
        const Component *c = &core->component[op->writes[i].component];
        for (u32 k = 0; k < c->watches && before[offset] != after[offset]; k++) {
            const Slot *slot = &core->slot[c->watch[k]];
            u32 read = slot_key(slot, old);
            if (read && read == slot_key(slot, made)) continue; /* what is not known yet counts as changed */
            for (size_t w = 0; w < words; w++) mask[w] |= c->watch_mask[k * words + w];
        }
    }
    core_number(core->mask_count, MOST_ROWS / (core->words / 2), "kinds of changes");
    return mask_intern(core, mask) * (core->words / 2);
}

/* Describes all entries anew, since instances were found to read more. */
void memo_refresh(Core *core) {
    core->watch_dirty = false;
    if (!core->memo_count) return;
    core->mask_count = 0;
    memset(core->mask_index, 0, ((size_t)core->mask_index_mask + 1) * sizeof(u32));
    for (Memo *memo = core->memo; memo < core->memo + ((size_t)1 << core->memo_bits); memo++)
        if (memo->key) memo->mask = affected(core, memo->key, memo->row);
}

/* The entry of a key, or the empty one where it belongs. */
static Memo *memo_place(const Core *core, u64 key) {
    for (size_t at = memo_home(core->memo_bits, key);; at++) {
        Memo *memo = &core->memo[at & (((size_t)1 << core->memo_bits) - 1)];
        u64 held = memo_holds(memo);
        if (held == key || !held) return memo;
    }
}

/* The table ends in an entry that stays empty: the one after any home may be looked at. */
void memo_grow(Core *core) {
    Memo *entries = core->memo;
    size_t old = entries ? ((size_t)1 << core->memo_bits) + 1 : 0;
    core->memo_bits = entries ? core->memo_bits + 1 : 8;
    core->memo = core_resize(core, NULL, 0, (((size_t)1 << core->memo_bits) + 1) * sizeof(Memo));
    for (size_t i = 0; i < old; i++)
        if (entries[i].key) *memo_place(core, entries[i].key) = entries[i];
    core_free(core, entries, old * sizeof(Memo));
}

/* Adds an entry, unless another worker was quicker. */
static const Memo *memo_add(Core *core, u64 key, u32 block, const u32 *ids, bool alone) {
    Memo *memo = memo_place(core, key);
    if (memo->key) return memo;
    if (!alone && (memo_is_full(core) || masks_are_full(core))) return NULL;
    u32 row = row_intern(core, block, ids, alone);
    if (row == NO_ID) return NULL;
    if (memo_is_full(core)) memo_grow(core), memo = memo_place(core, key);
    memo->row = row;
    memo->mask = affected(core, key, row);
    __atomic_store_n(&memo->key, key, __ATOMIC_RELEASE);
    core->memo_count++;
    return memo;
}

/* The entry of a key, worked out if need be. NULL when an effect on a value is not known yet, or when a table would
 * have to move and the caller is not alone. */
const Memo *memo_for(Core *core, u64 key, bool alone) {
    const Memo *memo = memo_place(core, key);
    if (memo_holds(memo) == key) return memo;
    const Op *op = &core->op[(u32)(key - 1)];
    const Block *block = &core->block[op->block];
    u32 ids[block->components];
    memcpy(ids, row_ids(block, (u32)((key - 1) >> 32)), sizeof ids);
    for (u32 i = 0; i < op->count; i++) {
        Write w = op->writes[i];
        ids[w.offset] = w.kind == WRITE_SET ? w.argument : map_get(&core->map[w.argument], ids[w.offset]);
        if (ids[w.offset] == NO_ID) return NULL;
    }
    core_lock();
    memo = memo_add(core, key, op->block, ids, alone);
    core_unlock();
    return memo;
}
