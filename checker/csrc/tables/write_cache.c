/* The write cache: memoizes the application of an op to a row.
 *
 * An entry holds the resulting row and the mask of affected instances: those that watch a slot whose value the op
 * changed. An instance that is idle in the parent state and is not affected is also idle in the successor, because
 * it reads the same values there.
 *
 * Lookups take no lock. Insertions hold the lock and publish the key last, with release ordering.
 */
#include "core.h"

static bool masks_are_full(const Core *core) { return core->mask_count * (u64)2 >= core->mask_index_mask; }
static bool write_cache_is_full(const Core *core) {
    return (core->write_cache_count + 1) * 2 > (u64)1 << core->write_cache_bits;
}

/* Returns the index of a mask in Core.masks, adding it if it is new. */
static u32 mask_intern(Core *core, const u64 *mask) {
    size_t words = core->mask_words;
    u64 hash = 0;
    for (u32 w = 0; w < words; w++) hash = (hash ^ mask[w]) * GOLDEN_RATIO;
    hash ^= hash >> 32;
    if (masks_are_full(core)) {
        size_t old_size = core->mask_index ? (size_t)core->mask_index_mask + 1 : 0,
               size = old_size ? old_size * 2 : 256;
        core->masks =
            core_realloc_zeroed(core, core->masks, old_size / 2 * words * sizeof(u64), size / 2 * words * sizeof(u64));
        if (core->mask_index) core_free(core, core->mask_index, old_size * sizeof(u32));
        core->mask_index = core_realloc_zeroed(core, NULL, 0, size * sizeof(u32));
        core->mask_index_mask = (u32)(size - 1);
        u32 count = core->mask_count;
        core->mask_count = 0;
        for (u32 i = 0; i < count; i++) mask_intern(core, core->masks + (size_t)i * words);
    }
    for (;; hash++) {
        u32 *bucket = &core->mask_index[hash & core->mask_index_mask];
        if (!*bucket) {
            *bucket = core->mask_count + 1;
            memmove(core->masks + (size_t)core->mask_count * words, mask, words * sizeof(u64));
            return core->mask_count++;
        }
        if (!memcmp(core->masks + (size_t)(*bucket - 1) * words, mask, words * sizeof(u64))) return *bucket - 1;
    }
}

/* Computes which instances watch a slot that differs between the key's row and `new_row`. Returns the offset of the
 * interned mask, in vectors. */
static u32 compute_affected_mask(Core *core, u64 key, u32 new_row) {
    const BlockOp *op = &core->ops[(u32)(key - 1)];
    u32 old_row = (u32)((key - 1) >> 32);
    size_t words = core->mask_words;
    const Block *block = &core->blocks[op->block];
    const u32 *before = row_ids(block, old_row), *after = row_ids(block, new_row);
    u64 mask[words];
    memset(mask, 0, sizeof mask);
    for (u32 i = 0; i < op->count; i++) {
        u32 offset = op->writes[i].offset;
        const Field *field = &core->fields[op->writes[i].field];
        for (u32 k = 0; k < field->watch_count && before[offset] != after[offset]; k++) {
            const Slot *slot = &core->slots[field->watched_slots[k]];
            u32 old_key = slot_key(slot, old_row);
            if (old_key && old_key == slot_key(slot, new_row)) continue; /* an unknown projection counts as changed */
            for (size_t w = 0; w < words; w++) mask[w] |= field->watcher_masks[k * words + w];
        }
    }
    check_id_limit(core->mask_count, MAX_ROWS / (core->mask_words / 2), "distinct change masks");
    return mask_intern(core, mask) * (core->mask_words / 2);
}

/* Recomputes the affected mask of every entry after watches were added. */
void write_cache_refresh_masks(Core *core) {
    core->affected_masks_stale = false;
    if (!core->write_cache_count) return;
    core->mask_count = 0;
    memset(core->mask_index, 0, ((size_t)core->mask_index_mask + 1) * sizeof(u32));
    for (WriteCacheEntry *entry = core->write_cache; entry < core->write_cache + ((size_t)1 << core->write_cache_bits);
         entry++)
        if (entry->key) entry->mask_offset = compute_affected_mask(core, entry->key, entry->row);
}

/* Returns the entry with this key, or the empty bucket where it belongs. */
static WriteCacheEntry *write_cache_find(const Core *core, u64 key) {
    for (size_t probe = write_cache_home(core->write_cache_bits, key);; probe++) {
        WriteCacheEntry *entry = &core->write_cache[probe & (((size_t)1 << core->write_cache_bits) - 1)];
        u64 stored_key = write_cache_load_key(entry);
        if (stored_key == key || !stored_key) return entry;
    }
}

/* Creates or doubles the table. One extra bucket at the end stays empty, so that apply_ops can read the bucket after
 * any home bucket without wrapping around. */
void write_cache_grow(Core *core) {
    WriteCacheEntry *old_entries = core->write_cache;
    size_t old_size = old_entries ? ((size_t)1 << core->write_cache_bits) + 1 : 0;
    core->write_cache_bits = old_entries ? core->write_cache_bits + 1 : 8;
    core->write_cache =
        core_realloc_zeroed(core, NULL, 0, (((size_t)1 << core->write_cache_bits) + 1) * sizeof(WriteCacheEntry));
    for (size_t i = 0; i < old_size; i++)
        if (old_entries[i].key) *write_cache_find(core, old_entries[i].key) = old_entries[i];
    core_free(core, old_entries, old_size * sizeof(WriteCacheEntry));
}

/* Inserts an entry, unless another worker did so first. The caller holds the lock. Returns NULL if a table must grow
 * and the caller is not exclusive. */
static const WriteCacheEntry *write_cache_add(Core *core, u64 key, u32 block, const u32 *ids, bool exclusive) {
    WriteCacheEntry *entry = write_cache_find(core, key);
    if (entry->key) return entry;
    if (!exclusive && (write_cache_is_full(core) || masks_are_full(core))) return NULL;
    u32 row = row_intern(core, block, ids, exclusive);
    if (row == NO_ID) return NULL;
    if (write_cache_is_full(core)) write_cache_grow(core), entry = write_cache_find(core, key);
    entry->row = row;
    entry->mask_offset = compute_affected_mask(core, key, row);
    __atomic_store_n(&entry->key, key, __ATOMIC_RELEASE);
    core->write_cache_count++;
    return entry;
}

/* Returns the entry for a key, computing it if necessary. Returns NULL if an effect has not been evaluated for the
 * field's value, or if a table must grow and the caller is not exclusive. */
const WriteCacheEntry *write_cache_get(Core *core, u64 key, bool exclusive) {
    const WriteCacheEntry *entry = write_cache_find(core, key);
    if (write_cache_load_key(entry) == key) return entry;
    const BlockOp *op = &core->ops[(u32)(key - 1)];
    const Block *block = &core->blocks[op->block];
    u32 ids[block->field_count];
    memcpy(ids, row_ids(block, (u32)((key - 1) >> 32)), sizeof ids);
    for (u32 i = 0; i < op->count; i++) {
        Write write = op->writes[i];
        ids[write.offset] =
            write.kind == WRITE_SET ? write.argument : map_get(&core->maps[write.argument], ids[write.offset]);
        if (ids[write.offset] == NO_ID) return NULL;
    }
    core_lock();
    entry = write_cache_add(core, key, op->block, ids, exclusive);
    core_unlock();
    return entry;
}
