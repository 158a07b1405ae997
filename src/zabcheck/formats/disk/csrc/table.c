/* A hash table with chaining, whose keys are byte strings. An entry never moves.
 *
 * Like a dict, it keeps the order of insertion. Traversing it in that order also reads memory sequentially. */
#include "disk.h"

#include <stdlib.h>

/* Only keys that were chosen to collide make a chain this long. They would take quadratic time. */
enum { MAX_CHAIN_LENGTH = 64 };

static u32 hash_key(Bytes key) {
    u64 hash = key.size, word;
    for (size_t at = 0; at < key.size; at += 8) {
        word = 0;
        if (key.size - at >= 8) memcpy(&word, key.data + at, 8);
        else for (size_t i = at; i < key.size; i++) word = word << 8 | key.data[i];
        hash = (hash ^ word) * 0x9E3779B97F4A7C15u;
        hash ^= hash >> 32;
    }
    return (u32)(hash * 0x9E3779B97F4A7C15u >> 32);
}

static Entry **get_bucket(const Table *table, u32 hash) { return &table->buckets[hash & (table->bucket_count - 1)]; }

Entry *find_entry(const Table *table, Bytes key) {
    if (!table->count) return NULL;
    u32 hash = hash_key(key);
    Entry *entry = *get_bucket(table, hash);
    while (entry && !(entry->hash == hash && are_equal(get_key(table, entry), key)))
        entry = entry->next_in_bucket;
    return entry;
}

static void link_entry(Table *table, Entry *entry) {
    Entry **bucket = get_bucket(table, entry->hash);
    entry->next_in_bucket = *bucket;
    *bucket = entry;
}

static bool grow(Table *table) {
    size_t bucket_count = table->bucket_count ? 4 * table->bucket_count : 4;
    Entry **buckets = calloc(bucket_count, sizeof *buckets);
    if (!buckets) return false;
    free(table->buckets);
    table->buckets = buckets;
    table->bucket_count = bucket_count;
    for (Entry *entry = table->first; entry; entry = entry->next) link_entry(table, entry);
    return true;
}

/* Returns the key's entry, whose value is all zeros if it is new. On failure, sets `status` and returns NULL. */
Entry *add_entry(Table *table, Bytes key, TreeStatus *status) {
    if (table->count == table->bucket_count && !grow(table)) return *status = TREE_OUT_OF_MEMORY, NULL;
    u32 hash = hash_key(key), chain_length = 0;
    Entry *entry;
    for (entry = *get_bucket(table, hash); entry; entry = entry->next_in_bucket, chain_length++)
        if (entry->hash == hash && are_equal(get_key(table, entry), key)) return entry;
    if (chain_length >= MAX_CHAIN_LENGTH) return *status = TREE_UNUSUAL, NULL;
    if (!(entry = malloc(sizeof(Entry) + table->value_size + key.size))) return *status = TREE_OUT_OF_MEMORY, NULL;
    *entry = (Entry){.previous = table->last, .hash = hash, .key_size = (u32)key.size};
    memset(get_value(entry), 0, table->value_size);
    memcpy((u8 *)get_value(entry) + table->value_size, key.data, key.size);
    link_entry(table, entry);
    *(table->last ? &table->last->next : &table->first) = entry;
    table->last = entry;
    table->count++;
    return entry;
}

void remove_entry(Table *table, Entry *entry) {
    Entry **link = get_bucket(table, entry->hash);
    while (*link != entry) link = &(*link)->next_in_bucket;
    *link = entry->next_in_bucket;
    *(entry->previous ? &entry->previous->next : &table->first) = entry->next;
    *(entry->next ? &entry->next->previous : &table->last) = entry->previous;
    table->count--;
    free(entry);
}

void clear_table(Table *table) {
    for (Entry *entry = table->first, *next; entry; entry = next) {
        next = entry->next;
        free(entry);
    }
    free(table->buckets);
    *table = (Table){.value_size = table->value_size};
}
