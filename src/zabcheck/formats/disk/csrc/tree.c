/* The data tree of a replica. It must behave like `ReplicaTree` and its base class, which give the reasons. */
#include "disk.h"

#define SYSTEM_PREFIX LITERAL("/zookeeper/")
#define EMPTY_ACL LITERAL("\0\0\0\0")

void init_tree(Tree *tree) {
    *tree = (Tree){.nodes.value_size = sizeof(Node),
                   .acl_keys.value_size = sizeof(Entry *),
                   .ephemerals.value_size = sizeof(Table)};
}

void free_tree(Tree *tree) {
    for (Entry *session = tree->ephemerals.first; session; session = session->next) clear_table(get_value(session));
    clear_table(&tree->ephemerals);
    clear_table(&tree->acl_keys);
    clear_table(&tree->acls);
    clear_table(&tree->nodes);
}

/* Snapshots and the digest give the root an empty path, and transactions call it "/". */
Bytes to_key(Bytes path) { return (Bytes){path.data, are_equal(path, LITERAL("/")) ? 0 : path.size}; }

static Bytes get_parent_key(Bytes path) {
    while (path.size && path.data[--path.size] != '/') {}
    return to_key(path);
}

static bool is_ascii(Bytes text) {
    u8 bits = 0;
    for (size_t i = 0; i < text.size; i++) bits |= text.data[i];
    return bits < 0x80;
}

static Entry *get_entry(Node *node) { return (Entry *)node - 1; }

Node *find_node(const Tree *tree, Bytes path) {
    Entry *entry = find_entry(&tree->nodes, to_key(path));
    return entry ? get_value(entry) : NULL;
}

bool has_equal_node(const Tree *tree, Entry *entry, const Tree *other) {
    Node *node = get_value(entry), *copy = find_node(other, get_key(&tree->nodes, entry));
    return copy && !memcmp(node->packed, copy->packed, PACKED_SIZE) &&
           are_equal(get_key(&tree->acls, node->acl), get_key(&other->acls, copy->acl));
}

/* Must follow each change of a node. */
static void update_digest(Tree *tree, Node *node) {
    Bytes path = get_key(&tree->nodes, get_entry(node));
    if (path.size >= SYSTEM_PREFIX.size && are_equal((Bytes){path.data, SYSTEM_PREFIX.size}, SYSTEM_PREFIX)) return;
    u8 stat[STAT_SIZE]; /* with the pzxid after the mzxid */
    memcpy(stat, node->packed, CTIME);
    memcpy(stat + CTIME, node->packed + PZXID, 8);
    memcpy(stat + CTIME + 8, node->packed + CTIME, PZXID - CTIME);
    tree->digest -= node->digest;
    node->digest = update_crc32(get32(node->packed + DATA_CRC), (Bytes){stat, STAT_SIZE});
    tree->digest += node->digest;
}

static void summarize_data(const Tree *tree, Node *node, Bytes data) {
    put32(node->packed + DATA_CRC, update_crc32(update_crc32(0, get_key(&tree->nodes, get_entry(node))), data));
    put32(node->packed + DATA_LENGTH, (u32)data.size);
}

static void add_node(Tree *tree, Bytes key, const u8 *stat, Bytes data, Entry *acl) {
    size_t count = tree->nodes.count;
    Entry *entry = acl ? add_entry(&tree->nodes, key, &tree->status) : NULL;
    if (!entry) return;
    if (tree->nodes.count == count) tree->status = TREE_UNUSUAL; /* a snapshot has the path twice */
    Node *node = get_value(entry);
    node->acl = acl;
    memcpy(node->packed, stat, STAT_SIZE);
    summarize_data(tree, node, data);
    update_digest(tree, node);
    tree->non_ascii_path_count += !is_ascii(key);
    u64 owner = get64(stat + OWNER);
    if (!owner || owner == CONTAINER_OWNER) return;
    Entry *session = add_entry(&tree->ephemerals, (Bytes){stat + OWNER, 8}, &tree->status);
    if (session) add_entry(get_value(session), key, &tree->status);
}

static void remove_node(Tree *tree, Node *node) {
    Bytes key = get_key(&tree->nodes, get_entry(node));
    Entry *session = find_entry(&tree->ephemerals, (Bytes){node->packed + OWNER, 8});
    if (session) {
        Table *owned = get_value(session);
        Entry *listed = find_entry(owned, key);
        if (listed) remove_entry(owned, listed);
        if (!owned->count) {
            clear_table(owned);
            remove_entry(&tree->ephemerals, session);
        }
    }
    if (!key.size) tree->status = TREE_UNUSUAL;
    tree->non_ascii_path_count -= !is_ascii(key);
    tree->digest -= node->digest;
    remove_entry(&tree->nodes, get_entry(node));
}

/* Loading */

void define_acl(Tree *tree, Bytes key, Bytes acl) {
    Entry *interned = add_entry(&tree->acls, acl, &tree->status);
    Entry *entry = interned ? add_entry(&tree->acl_keys, key, &tree->status) : NULL;
    if (entry) *(Entry **)get_value(entry) = interned;
}

void load_node(Tree *tree, const SnapshotNode *node) {
    Bytes path = node->path;
    if (tree->status || are_equal(path, CONFIG_NODE)) return;
    if (path.size && !(is_ordinary_path(path) && find_node(tree, get_parent_key(path)))) {
        tree->status = TREE_UNUSUAL;
        return;
    }
    Entry *known = find_entry(&tree->acl_keys, (Bytes){node->acl_key, ACL_KEY_SIZE});
    Entry *acl = known ? *(Entry **)get_value(known) : add_entry(&tree->acls, EMPTY_ACL, &tree->status);
    add_node(tree, path, node->stat, node->data, acl);
    u64 mzxid = get64(node->stat + MZXID), pzxid = get64(node->stat + PZXID);
    if (mzxid > tree->highest_loaded_zxid) tree->highest_loaded_zxid = mzxid;
    if (pzxid > tree->highest_loaded_zxid) tree->highest_loaded_zxid = pzxid;
}

/* Replay */

static void create(Tree *tree, const Operation *operation, u64 zxid, u64 time) {
    Node *existing = find_node(tree, operation->path);
    bool is_kept = existing && (i64)get64(existing->packed + CZXID) < (i64)zxid;
    if (existing && !is_kept) remove_node(tree, existing);
    Node *parent = find_node(tree, get_parent_key(operation->path));
    if (!parent) return;
    u32 old_cversion = get32(parent->packed + CVERSION);
    u32 cversion = operation->version == UINT32_MAX ? old_cversion + 1 : operation->version;
    if ((i32)cversion > (i32)old_cversion) {
        put32(parent->packed + CVERSION, cversion);
        put64(parent->packed + PZXID, zxid);
        update_digest(tree, parent);
    }
    if (is_kept) return;
    u8 stat[STAT_SIZE] = {0};
    put64(stat + CZXID, zxid);
    put64(stat + MZXID, zxid);
    put64(stat + PZXID, zxid);
    put64(stat + CTIME, time);
    put64(stat + MTIME, time);
    put64(stat + OWNER, operation->owner);
    add_node(tree, operation->path, stat, operation->data, add_entry(&tree->acls, operation->acl, &tree->status));
}

static void delete(Tree *tree, Bytes path, u64 zxid) {
    Node *parent = find_node(tree, get_parent_key(path)), *node = find_node(tree, path);
    if (!parent) return;
    if ((i64)zxid > (i64)get64(parent->packed + PZXID)) {
        put64(parent->packed + PZXID, zxid);
        update_digest(tree, parent);
    }
    if (node) remove_node(tree, node);
}

static void close_session(Tree *tree, const Operation *operation, Bytes session_id, u64 zxid) {
    tree->has_repeated_change |= !operation->lists_paths;
    for (Reader paths = {.rest = operation->paths}; paths.rest.size;)
        tree->has_repeated_change |= !find_node(tree, read_buffer(&paths));
    for (Reader paths = {.rest = operation->paths}; paths.rest.size;) delete(tree, read_buffer(&paths), zxid);
    Entry *session = find_entry(&tree->ephemerals, session_id);
    if (!session) return;
    Table owned = *(Table *)get_value(session);
    remove_entry(&tree->ephemerals, session);
    for (Entry *entry = owned.first; entry; entry = entry->next) delete(tree, get_key(&owned, entry), zxid);
    clear_table(&owned);
}

static void apply_operation(Tree *tree, const u8 *header, const Operation *operation) {
    u64 zxid = get64(header + TXN_ZXID), time = get64(header + TXN_TIME);
    Node *node;
    switch (operation->effect) {
    case CREATE: create(tree, operation, zxid, time); break;
    case DELETE:
        tree->has_repeated_change |= !find_node(tree, operation->path);
        delete(tree, operation->path, zxid);
        break;
    case CLOSE_SESSION: close_session(tree, operation, (Bytes){header + TXN_SESSION, 8}, zxid); break;
    case SET_DATA:
        if (!(node = find_node(tree, operation->path))) break;
        summarize_data(tree, node, operation->data);
        put64(node->packed + MZXID, zxid);
        put64(node->packed + MTIME, time);
        put32(node->packed + VERSION, operation->version);
        update_digest(tree, node);
        break;
    case SET_ACL:
        if (!(node = find_node(tree, operation->path))) break;
        tree->has_repeated_change |= (i32)(get32(node->packed + AVERSION) - operation->version) >= 0;
        Entry *acl = add_entry(&tree->acls, operation->acl, &tree->status);
        if (acl) node->acl = acl;
        put32(node->packed + AVERSION, operation->version);
        update_digest(tree, node);
        if (!to_key(operation->path).size) tree->root_acl_zxid = zxid;
        break;
    case NO_EFFECT:
    case FAIL: break;
    }
}

void apply_txn(Tree *tree, const Txn *txn) {
    Reader operations = txn->operations;
    for (u32 i = 0; i < txn->operation_count && !tree->status; i++) {
        Operation operation = read_operation(txn, &operations);
        apply_operation(tree, txn->header, &operation);
    }
}
