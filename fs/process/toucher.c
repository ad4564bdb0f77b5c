/* SPDX-License-Identifier: Apache-2.0 */
/* Both sides of the socket between a node and the process that touches its files. */
#include "fs/process/toucher.h"

#include "base/memory.h"
#include "base/thread.h"
#include "fs/process/capabilities.h"
#include "fs/process/companion.h"
#include "fs/process/parcel.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* A touch waits for a write to the same file. The other threads go on meanwhile. */
enum { THREADS = 4 };
enum { DEVICE_BYTES = 32, WAIT_PAUSE_NS = 100000, WAIT_PAUSES = 2000 };

/* One for each thread, in memory that both processes share. */
struct lane {
    _Atomic pid_t thread;
    _Atomic uint64_t touches; /* Those that have returned. */
};

struct toucher {
    struct companion process;
    struct lane *lanes;
    int looks; /* The socket of the last thread, which never waits for an inode's lock. */
};

struct message {
    size_t attaches; /* Not 0: the only path is that of the mount. */
    struct touches touches;
};

/* ---- in the process ---- */

struct target {
    int copy;                  /* -1: the path is used. */
    char device[DEVICE_BYTES]; /* As in mountinfo, between blanks. Empty: nothing is mounted. */
    char path[PATH_MAX];
};

struct process {
    int socket;
    struct lane *lanes;
    atomic_int lane_count;
    pthread_mutex_t receiving; /* So that no touch overtakes the message that names its mount. */
    pthread_mutex_t lock;      /* Around the target. */
    struct target target;
};

/* The kernel answers this from memory. */
static bool device_find(int directory, const char *path, char ret_device[DEVICE_BYTES])
{
    struct statx status;
    if (statx(directory, path, AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &status) != 0)
        return false;
    (void)snprintf(ret_device, DEVICE_BYTES, " %u:%u ", status.stx_dev_major, status.stx_dev_minor);
    return true;
}

static bool is_mounted(const char *device)
{
    char *line = NULL;
    size_t room = 0;
    bool is_found = false;
    FILE *table = fopen("/proc/self/mountinfo", "re");
    if (table == NULL)
        return false;
    while (!is_found && getline(&line, &room, table) >= 0)
        is_found = strstr(line, device) != NULL;
    free(line); /* getline's own. */
    (void)fclose(table);
    return is_found;
}

static void target_clear(struct target *target)
{
    if (target->copy >= 0)
        (void)close(target->copy);
    *target = (struct target){.copy = -1};
}

/* The copy would keep the filesystem, and so the node, alive after umount(8). */
static void target_check(struct process *process)
{
    (void)pthread_mutex_lock(&process->lock);
    if (process->target.device[0] != '\0' && !is_mounted(process->target.device))
        target_clear(&process->target);
    (void)pthread_mutex_unlock(&process->lock);
}

static void target_set(struct process *process, int copy, const char path[PATH_MAX])
{
    struct target *target = &process->target;
    (void)pthread_mutex_lock(&process->lock);
    target_clear(target);
    target->copy = copy;
    memcpy(target->path, path, PATH_MAX);
    if (!device_find(copy, copy >= 0 ? "" : path, target->device))
        target_clear(target);
    (void)pthread_mutex_unlock(&process->lock);
    target_check(process);
}

/* -1: the mount has gone, or another one covers it. */
static int root_open(struct process *process)
{
    char device[DEVICE_BYTES];
    const struct target *target = &process->target;
    (void)pthread_mutex_lock(&process->lock);
    int root = target->copy >= 0 ? fcntl(target->copy, F_DUPFD_CLOEXEC, 0)
                                 : open(target->path, O_PATH | O_CLOEXEC);
    if (root >= 0 && (!device_find(root, "", device) || strcmp(device, target->device) != 0)) {
        (void)close(root);
        root = -1;
    }
    (void)pthread_mutex_unlock(&process->lock);
    return root;
}

/* The node sees which touches arrive, and repeats the others. So errors need no answer. */
static void touch_all(struct lane *lane, int root, struct touches *touches)
{
    static const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = UTIME_NOW}};
    const char *opened = "";
    int directory = -1;
    for (size_t at = 0; at < touches->size;) {
        char *path = touches->paths + at, *name = strrchr(path, '/');
        at += strlen(path) + 1;
        if (name == NULL)
            break;
        *name++ = '\0';
        if (strcmp(path, opened) != 0) {
            if (directory >= 0)
                (void)close(directory);
            directory = openat(root, path, O_PATH | O_CLOEXEC);
            opened = path;
        }
        if (directory < 0)
            continue;
        char device[DEVICE_BYTES];
        if (name[0] == TOUCHER_ONLY_LOOKS)
            (void)device_find(directory, name, device);
        else
            (void)utimensat(directory, name, times, 0);
        lane->touches++;
        if (strcmp(path, TOUCHER_ALIASES) == 0)
            (void)device_find(directory, name, device);
    }
    if (directory >= 0)
        (void)close(directory);
}

static void *thread_run(void *context)
{
    struct process *process = context;
    struct lane *lane = &process->lanes[process->lane_count++];
    lane->thread = gettid();
    /* A reader that unlocks a page wakes this thread, which must not preempt it: see growth.c. */
    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &(struct sched_param){0});
    bool only_looks = lane == &process->lanes[THREADS - 1];
    int own[2] = {process->socket, -1};
    if ((only_looks && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, own) != 0) ||
        !parcel_send(process->socket, "", 1, (const int[]){own[1], -1, -1}))
        _exit(1);
    for (;;) {
        struct message message;
        int files[PARCEL_FILES_MAX];
        if (!only_looks)
            (void)pthread_mutex_lock(&process->receiving);
        if (!parcel_receive(own[0], &message, sizeof message, files) ||
            message.touches.size > PATH_MAX)
            _exit(0);
        message.touches.paths[PATH_MAX - 1] = '\0';
        if (message.attaches)
            target_set(process, files[0], message.touches.paths);
        if (!only_looks)
            (void)pthread_mutex_unlock(&process->receiving);
        int root = message.attaches ? -1 : root_open(process);
        if (root >= 0) {
            touch_all(lane, root, &message.touches);
            (void)close(root);
        }
    }
}

/* This thread never waits for the mount, so it always notices the node's end. */
static void process_run(int socket, const void *context)
{
    struct process process = {.socket = socket,
                              .lanes = ((const struct toucher *)context)->lanes,
                              .receiving = PTHREAD_MUTEX_INITIALIZER,
                              .lock = PTHREAD_MUTEX_INITIALIZER,
                              .target.copy = -1};
    struct pollfd files[2] = {
        {.fd = socket, .events = POLLRDHUP},
        {.fd = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC), .events = POLLPRI}};
    companion_output_close();
    /* The owner of a file needs no privilege to set its time. */
    if (!capabilities_keep(0) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        _exit(1);
    for (int i = 0; i < THREADS; i++)
        if (!thread_start(NULL, NULL, thread_run, &process))
            _exit(1);
    while (poll(files, 2, -1) < 0 || files[0].revents == 0)
        target_check(&process);
    _exit(0); /* The threads use this stack. */
}

/* ---- in the node ---- */

static bool threads_meet(struct toucher *toucher)
{
    int socket = toucher->process.socket;
    toucher->looks = -1;
    for (int i = 0; i < THREADS; i++) {
        char ready;
        int files[PARCEL_FILES_MAX];
        if (!parcel_receive(socket, &ready, 1, files))
            return false;
        if (files[0] >= 0)
            toucher->looks = files[0];
    }
    return fcntl(socket, F_SETFL, O_NONBLOCK) == 0 &&
           fcntl(toucher->looks, F_SETFL, O_NONBLOCK) == 0;
}

enum error toucher_new(struct toucher **ret_toucher, struct failure *failure)
{
    struct toucher *toucher = memory_new(sizeof *toucher);
    toucher->lanes = mmap(NULL, THREADS * sizeof(struct lane), PROT_READ | PROT_WRITE,
                          MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (toucher->lanes == MAP_FAILED) {
        memory_free(toucher);
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "start the process for inotify");
    }
    enum error error =
        companion_start(&toucher->process, "topicfs-notify", process_run, toucher, failure);
    if (error != ERROR_NONE) {
        (void)munmap(toucher->lanes, THREADS * sizeof(struct lane));
        memory_free(toucher);
        return error;
    }
    if (!threads_meet(toucher)) {
        toucher_free(toucher);
        return failure_at(failure, ERROR_OUT_OF_THREADS, "start the threads of topicfs-notify");
    }
    *ret_toucher = toucher;
    return ERROR_NONE;
}

void toucher_free(struct toucher *toucher)
{
    if (toucher == NULL)
        return;
    companion_kill(&toucher->process);
    if (toucher->looks >= 0)
        (void)close(toucher->looks);
    (void)munmap(toucher->lanes, THREADS * sizeof(struct lane));
    memory_free(toucher);
}

uint64_t toucher_ticket(const struct toucher *toucher, pid_t thread)
{
    for (uint64_t i = 0; i < THREADS; i++)
        if (toucher->lanes[i].thread == thread)
            return (toucher->lanes[i].touches + 1) * THREADS + i;
    return 0;
}

void toucher_wait(const struct toucher *toucher, uint64_t ticket)
{
    const struct lane *lane = &toucher->lanes[ticket % THREADS];
    for (int i = 0; i < WAIT_PAUSES && lane->touches < ticket / THREADS; i++)
        (void)nanosleep(&(struct timespec){.tv_nsec = WAIT_PAUSE_NS}, NULL);
}

bool touches_add(struct touches *touches, const char *path)
{
    size_t size = strlen(path) + 1;
    if (size > sizeof touches->paths - touches->size)
        return false;
    memcpy(touches->paths + touches->size, path, size);
    touches->size += size;
    return true;
}

static enum error message_send(int socket, const struct message *message, int file)
{
    if (parcel_send(socket, message, sizeof *message, (const int[]){file, -1, -1}))
        return ERROR_NONE;
    return errno == EPIPE || errno == ECONNRESET ? ERROR_CLOSING : ERROR_PENDING;
}

enum error toucher_attach(struct toucher *toucher, int copy, const char *path)
{
    struct message message = {.attaches = 1};
    return touches_add(&message.touches, path)
               ? message_send(toucher->process.socket, &message, copy)
               : ERROR_NAME_TOO_LONG;
}

enum error toucher_send(struct toucher *toucher, const struct touches *touches)
{
    return message_send(toucher->process.socket, &(struct message){.touches = *touches}, -1);
}

enum error toucher_look_up(struct toucher *toucher, const char *path)
{
    struct message message = {0};
    return touches_add(&message.touches, path) ? message_send(toucher->looks, &message, -1)
                                               : ERROR_NAME_TOO_LONG;
}
