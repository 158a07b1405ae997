/* Exercises ZooKeeper's C client: client HOSTS.
 *
 * Prints one line per response. Ids and times are omitted, so the output is the same for any ensemble. */

#define THREADED

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

#define LENGTH 1024
#define TIMEOUT 60 /* seconds to wait for responses and events */

static zhandle_t *client;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int events, answers, wrong;
static char event[LENGTH]; /* the most recent */

static void session_changed(zhandle_t *handle, int type, int state, const char *path, void *context) {}

static void watched(zhandle_t *handle, int type, int state, const char *path, void *context) {
    if (type == ZOO_SESSION_EVENT)
        return;
    pthread_mutex_lock(&lock);
    snprintf(event, sizeof event, "event %d at %s, set by %s", type, path, (const char *)context);
    events++;
    pthread_mutex_unlock(&lock);
}

static void answered(int code, const void *expected) {
    pthread_mutex_lock(&lock);
    wrong += answers++ != (int)(long)expected || code != ZOK;
    pthread_mutex_unlock(&lock);
}

static void created(int code, const char *path, const void *expected) { answered(code, expected); }

static void wait_for(const int *counter, int wanted, const char *what) {
    for (int tenths = 0; tenths < TIMEOUT * 10; tenths++) {
        pthread_mutex_lock(&lock);
        int reached = *counter >= wanted;
        pthread_mutex_unlock(&lock);
        if (reached)
            return;
        usleep(100000);
    }
    printf("%d of %d %s in %d seconds\n", *counter, wanted, what, TIMEOUT);
}

static void say(const char *request, const char *path, int code) {
    printf("%s %s: %s\n", request, path, zerror(code));
}

static void create(const char *path, const char *data, int flags) {
    char made[LENGTH] = "";
    int code = zoo_create(client, path, data, strlen(data), &ZOO_OPEN_ACL_UNSAFE, flags, made, sizeof made);
    say("create", path, code);
    if (code == ZOK)
        printf("    %s\n", made);
}

static void get(const char *path) {
    char data[LENGTH];
    struct Stat stat;
    int length = sizeof data, code = zoo_get(client, path, 0, data, &length, &stat);
    say("get", path, code);
    if (code == ZOK)
        printf("    '%.*s', versions %d %d %d, %d children, %s\n", length, data, stat.version, stat.cversion,
               stat.aversion, stat.numChildren, stat.ephemeralOwner ? "ephemeral" : "persistent");
}

static void set(const char *path, const char *data, int version) {
    say("set", path, zoo_set(client, path, data, strlen(data), version));
}

static int by_name(const void *one, const void *other) { return strcmp(*(char *const *)one, *(char *const *)other); }

static void list(const char *path) {
    struct String_vector children = {0};
    int code = zoo_get_children(client, path, 0, &children);
    say("list", path, code);
    if (code == ZOK)
        qsort(children.data, children.count, sizeof *children.data, by_name);
    for (int i = 0; code == ZOK && i < children.count; i++)
        printf("    %s\n", children.data[i]);
    deallocate_String_vector(&children);
}

static void transaction(const char *path, int version) {
    char made[LENGTH];
    struct Stat stat;
    zoo_op_t requests[4];
    zoo_op_result_t results[4];
    zoo_create_op_init(&requests[0], path, "in one", 6, &ZOO_OPEN_ACL_UNSAFE, 0, made, sizeof made);
    zoo_set_op_init(&requests[1], path, "go", 2, 0, &stat);
    zoo_check_op_init(&requests[2], path, version);
    zoo_delete_op_init(&requests[3], "/c/child", -1);
    say("multi", path, zoo_multi(client, 4, requests, results));
    for (int i = 0; i < 4; i++)
        printf("    %s\n", zerror(results[i].err));
}

int main(int count, char **arguments) {
    char data[LENGTH];
    int length = sizeof data;
    struct Stat stat;
    struct String_vector children;
    struct ACL_vector acl;

    setvbuf(stdout, NULL, _IOLBF, 0);
    zoo_set_debug_level(0);
    client = zookeeper_init(arguments[1], session_changed, 10000, NULL, NULL, 0);
    while (zoo_state(client) != ZOO_CONNECTED_STATE)
        usleep(10000);

    create("/c", "one", 0);
    create("/c", "one", 0);
    create("/c/child", "two", 0);
    create("/c/ephemeral", "three", ZOO_EPHEMERAL);
    create("/c/ephemeral/child", "", 0);
    create("/c/both-", "", ZOO_EPHEMERAL | ZOO_SEQUENCE);
    create("/none/child", "", 0);
    create("no-slash", "", 0);
    get("/c");
    get("/c/ephemeral");
    get("/none");
    list("/c");
    set("/c/child", "four", 0);
    set("/c/child", "five", 0);
    say("delete", "/c", zoo_delete(client, "/c", -1));
    say("delete", "/none", zoo_delete(client, "/none", -1));
    say("get acl", "/c", zoo_get_acl(client, "/c", &acl, &stat));
    printf("    %s:%s:%d\n", acl.data[0].id.scheme, acl.data[0].id.id, acl.data[0].perms);
    say("set acl", "/c/child", zoo_set_acl(client, "/c/child", -1, &ZOO_READ_ACL_UNSAFE));
    set("/c/child", "six", -1);
    transaction("/c/failed", 7);
    transaction("/c/made", 1);
    list("/c");

    say("watch", "/c", zoo_wget(client, "/c", watched, "get", data, &length, &stat));
    say("watch", "/c/absent", zoo_wexists(client, "/c/absent", watched, "exists", &stat));
    set("/c", "seen", -1);
    wait_for(&events, 1, "events");
    puts(event);
    create("/c/absent", "", 0);
    wait_for(&events, 2, "events");
    puts(event);
    say("watch", "/c", zoo_wget_children(client, "/c", watched, "list", &children));
    deallocate_String_vector(&children);
    say("delete", "/c/absent", zoo_delete(client, "/c/absent", -1));
    wait_for(&events, 3, "events");
    puts(event);

    for (long i = 0; i < 300; i += 3) { /* pipelined */
        zoo_acreate(client, "/c/made/n", "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_SEQUENCE, created, (void *)i);
        zoo_async(client, "/c", created, (void *)(i + 1));
        zoo_acreate(client, "/c/made/n", "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_SEQUENCE, created, (void *)(i + 2));
    }
    wait_for(&answers, 300, "answers");
    printf("%d of %d answers are wrong or not in order\n", wrong, answers);

    int64_t session = zoo_client_id(client)->client_id;
    puts("kill the leader");
    getchar();
    while (zoo_set(client, "/c", "after", 5, -1) != ZOK)
        usleep(100000);
    printf("the same session: %d\n", session == zoo_client_id(client)->client_id);
    get("/c/ephemeral");
    create("/c/made/n", "", ZOO_SEQUENCE);
    list("/c");
    return zookeeper_close(client) != ZOK;
}
