/* An LD_PRELOAD shim that injects faults into a server's I/O. Files in the server's working directory enable them:
   "stall" blocks writes to the transaction log, "pause-after-truncate" stops the process once it has truncated the
   log, and "pause-before-sync" stops it before it syncs the log. "stall-snapshot" blocks writes to snapshots, and
   "stall-epoch" those of currentEpoch. "stall-output" blocks the leader's message that it is synchronizing a learner,
   and the file "output-stalled" reports that. "isolated" blocks all data to and from the other servers. The next
   LearnerHandler that reads FOLLOWERINFO renames "hold-handler" to "handler-held", and waits while that file exists. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define LOG "/version-2/log."
#define SNAPSHOT "/version-2/snapshot."
#define EPOCH "/version-2/currentEpoch"
#define FOLLOWERINFO "\0\0\0\x0b" /* the packet type, as a big-endian int */

static int has_fault(int fd, const char *file, const char *fault) {
    char link[40], path[4096] = "";
    if (access(fault, F_OK) != 0)
        return 0;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, file);
}

/* Block a connection to another server while this one is isolated, then reset it. Returns whether it did so. */
static int await_reset(int fd) {
    struct sockaddr_in6 local; /* an IPv4 address has its family and port at the same offsets */
    socklen_t size = sizeof local;
    if (access("isolated", F_OK) != 0 || getsockname(fd, (struct sockaddr *)&local, &size) != 0 ||
        local.sin6_family == AF_UNIX || ntohs(local.sin6_port) == atoi(getenv("CLIENT_PORT")))
        return 0;
    while (access("isolated", F_OK) == 0)
        usleep(20000);
    errno = ECONNRESET;
    return 1;
}

/* The rename ensures that only one thread is held. */
static void hold_handler(const void *data, ssize_t size) {
    char thread[16] = "";
    if (size < 4 || memcmp(data, FOLLOWERINFO, 4) != 0 || prctl(PR_GET_NAME, thread) != 0 ||
        !strstr(thread, "LearnerHandler") || rename("hold-handler", "handler-held") != 0)
        return;
    while (access("handler-held", F_OK) == 0)
        usleep(20000);
}

/* Java uses read and write for these connections since version 13. */
ssize_t read(int fd, void *data, size_t size) {
    ssize_t (*real_read)(int, void *, size_t) = dlsym(RTLD_NEXT, "read");
    ssize_t result = real_read(fd, data, size);
    hold_handler(data, result);
    return result >= 0 && await_reset(fd) ? -1 : result;
}

ssize_t write(int fd, const void *data, size_t size) {
    static const char message[] = "Synchronizing with Learner";
    ssize_t (*real_write)(int, const void *, size_t) = dlsym(RTLD_NEXT, "write");
    while (has_fault(fd, LOG, "stall") || has_fault(fd, SNAPSHOT, "stall-snapshot") ||
           has_fault(fd, EPOCH, "stall-epoch"))
        usleep(20000);
    while (fd == STDOUT_FILENO && access("stall-output", F_OK) == 0 && memmem(data, size, message, strlen(message))) {
        close(creat("output-stalled", 0600));
        usleep(20000);
    }
    return await_reset(fd) ? -1 : real_write(fd, data, size);
}

int fdatasync(int fd) {
    int (*real_fdatasync)(int) = dlsym(RTLD_NEXT, "fdatasync");
    if (has_fault(fd, LOG, "pause-before-sync"))
        raise(SIGSTOP);
    return real_fdatasync(fd);
}

static int truncate_and_pause(int fd, off64_t length) {
    int (*real_ftruncate)(int, off64_t) = dlsym(RTLD_NEXT, "ftruncate64");
    int result = real_ftruncate(fd, length);
    if (has_fault(fd, LOG, "pause-after-truncate"))
        raise(SIGSTOP);
    return result;
}

/* Which of the two a JVM calls depends on how it was built. */
int ftruncate(int fd, off_t length) { return truncate_and_pause(fd, length); }
int ftruncate64(int fd, off64_t length) { return truncate_and_pause(fd, length); }
