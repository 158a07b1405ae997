/* The messages in which MPI ranks send each other states. Python moves the bytes (native_engine/rank_channel.py).
 *
 * Value ids are the same on all ranks, because all ranks receive the same table updates in the same order. Row ids
 * are local, so a message begins with the rows that its sender has added since its previous message:
 *
 *   for each block   the number of new rows, then their value ids, all as 32-bit words
 *   for each state   its row ids, each in as few bytes as the sender's row count needs, then both parts of its mask
 *   padding          MESSAGE_PADDING bytes, because states are written and read in whole words and vectors
 */
#include "search/worker.h"

#define MESSAGE_PADDING sizeof(Vec128)

/* The sizes in bytes of a packed state and of its parts. */
typedef struct {
    size_t rows, transitions, total;
} Packing;

/* Returns the packing of the states from `sender`, and stores the size of each block's row id in `widths`. */
static Packing plan_packing(const Core *core, u32 sender, u8 *widths) {
    size_t rows = 0, transitions = (core->transition_count + 7) / 8;
    for (u32 b = 0; b < core->block_count; rows += widths[b++]) {
        const Block *block = &core->blocks[b];
        widths[b] = (u8)row_width(sender == core->rank ? block->rows_sent : (u32)block->remote_rows[sender].count);
    }
    return (Packing){rows, transitions, rows + transitions + core->predicate_count / 8 + 1}; /* never 0 */
}

static void append_bytes(Core *core, Buffer *message, const void *bytes, size_t size) {
    if (size) memcpy(buffer_reserve(core, message, 1, size), bytes, size);
    message->count += size;
}

/* Appends the rows that have not been sent yet to a message. Every other rank must receive them. */
void pack_new_rows(Core *core, Buffer *message) {
    for (Block *block = core->blocks; block < core->blocks + core->block_count; block++) {
        u32 count = block->row_count - block->rows_sent;
        append_bytes(core, message, &count, sizeof count);
        if (count)
            append_bytes(core, message, row_ids(block, block->rows_sent), sizeof(u32) * count * block->field_count);
        block->rows_sent = block->row_count;
    }
}

/* Completes a message by moving the states that the workers have queued for `rank` into it. */
void pack_outboxes(Core *core, u32 rank, Buffer *message) {
    u8 widths[core->block_count];
    Packing packing = plan_packing(core, core->rank, widths);
    size_t blocks = core->block_count, vectors = core->mask_words / 2, transition_vectors = core->transition_words / 2;
    for (Worker *worker = core->workers; worker < core->workers + core->worker_count; worker++) {
        Buffer *outbox = &worker->outboxes[rank];
        u8 *start = buffer_reserve(core, message, 1, outbox->count * packing.total + MESSAGE_PADDING);
        for (size_t i = 0; i < outbox->count; i++) {
            const Vec128 *mask = (const Vec128 *)(void *)outbox->items + i * core->state_vectors;
            const u32 *rows = (const u32 *)(mask + vectors);
            u8 *bytes = start + i * packing.total;
            for (size_t b = 0; b < blocks; bytes += widths[b++]) memcpy(bytes, &rows[b], sizeof(u32));
            size_t k = 0;
            for (u8 *to = bytes; k < transition_vectors; to += sizeof *mask) memcpy(to, mask + k++, sizeof *mask);
            bytes += packing.transitions;
            for (u8 *to = bytes; k < vectors; to += sizeof *mask) memcpy(to, mask + k++, sizeof *mask);
        }
        message->count += outbox->count * packing.total;
        outbox->count = 0;
    }
    append_bytes(core, message, (u8[MESSAGE_PADDING]){0}, MESSAGE_PADDING);
}

/* Interns the rows at the start of a message and records their local ids. Returns the address after them, or NULL if
 * they are invalid. */
static const u8 *unpack_rows(Core *core, u32 sender, const u8 *bytes, const u8 *end) {
    for (u32 b = 0, count; b < core->block_count; b++) {
        Block *block = &core->blocks[b];
        u32 ids[block->field_count];
        if ((size_t)(end - bytes) < sizeof count) return NULL;
        memcpy(&count, bytes, sizeof count), bytes += sizeof count;
        if (count > (size_t)(end - bytes) / sizeof ids || count > MAX_ROWS - block->remote_rows[sender].count)
            return NULL;
        for (; count; count--, bytes += sizeof ids) {
            memcpy(ids, bytes, sizeof ids);
            for (u32 i = 0; i < block->field_count; i++)
                if (ids[i] >= core->fields[block->fields[i]].value_count) return NULL;
            *(u32 *)buffer_push(core, &block->remote_rows[sender], sizeof(u32)) = row_intern(core, b, ids, true);
        }
    }
    return bytes;
}

/* Unpacks `count` states and translates their row ids. Returns false if one of the ids is unknown. */
static bool unpack_states(const Core *core, u32 sender, const u8 *widths, Packing packing, const u8 *bytes,
                          u32 *const *states, size_t count) {
    for (u32 b = 0; b < core->block_count; bytes += widths[b++]) {
        const Buffer remote = core->blocks[b].remote_rows[sender];
        u32 row_mask = (u32)(((u64)1 << 8 * widths[b]) - 1), word;
        for (size_t i = 0; i < count; i++) {
            memcpy(&word, bytes + i * packing.total, sizeof word);
            if (UNLIKELY((word &= row_mask) >= remote.count)) return false;
            states[i][b] = ((const u32 *)(void *)remote.items)[word];
        }
    }
    for (size_t k = 0, vectors = core->mask_words / 2, first_predicate = core->transition_words / 2; k < vectors; k++) {
        size_t offset = k < first_predicate ? k * sizeof(Vec128)
                                            : packing.transitions + (k - first_predicate) * sizeof(Vec128);
        Vec128 all = ((const Vec128 *)core->all_instances)[k], stored;
        for (size_t i = 0; i < count; i++) {
            memcpy(&stored, bytes + i * packing.total + offset, sizeof stored);
            *((Vec128 *)states[i] - (vectors - k)) = stored & all;
        }
    }
    return true;
}

/* Passes the states of a message through the pipeline like local successors. Returns false if the message is invalid;
 * the search has then lost states and must not continue. */
bool receive_message(Core *core, u32 sender, const u8 *bytes, size_t size) {
    if (size < MESSAGE_PADDING) return false;
    const u8 *end = bytes + size - MESSAGE_PADDING;
    if (!(bytes = unpack_rows(core, sender, bytes, end))) return false;
    u8 widths[core->block_count];
    Packing packing = plan_packing(core, sender, widths);
    if ((size_t)(end - bytes) % packing.total) return false;
    Worker *worker = &core->workers[0];
    worker->exclusive = true;
    for (size_t left = (size_t)(end - bytes) / packing.total, count; left; left -= count) {
        StateBatch *batch = worker->filling;
        count = left < BATCH_SIZE - batch->count ? left : BATCH_SIZE - batch->count;
        if (!unpack_states(core, sender, widths, packing, bytes, batch->rows + batch->count, count)) break;
        bytes += count * packing.total;
        emit_successors(worker, (u32)count);
    }
    worker_flush(worker);
    return bytes == end;
}
