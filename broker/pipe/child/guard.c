/* SPDX-License-Identifier: Apache-2.0 */
/* The guard sleeps until the worker's end of their socket is closed. A starting child holds that
 * end until it executes the program, and has filled its slot by then. So the guard misses none. */
#include "pipe/child/guard.h"

#include "base/tree_removal.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <unistd.h>

enum { SLOTS_BYTES = CHILD_RUNS_MAX * sizeof(struct guard_slot) };

static void guard_run(int socket, const void *context)
{
    const struct pipe_guard *guard = context;
    char byte;
    /* The lock keeps systemd-tmpfiles from removing the directory of an idle pipe. */
    if (guard->directory[0] != '\0')
        (void)flock(open(guard->directory, O_RDONLY | O_CLOEXEC), LOCK_SH | LOCK_NB);
    while (read(socket, &byte, 1) < 0 && errno == EINTR)
        continue;
    for (size_t i = 0; i < CHILD_RUNS_MAX; i++) {
        if (guard->slots[i].group > 0)
            (void)kill(-guard->slots[i].group, SIGKILL);
    }
    if (guard->directory[0] != '\0' && tree_remove(AT_FDCWD, guard->directory) != ERROR_NONE)
        (void)fprintf(stderr, "topicfs pipe: cannot remove %s\n", guard->directory);
}

static enum error directory_make(struct pipe_guard *guard, struct failure *failure)
{
    const char *parent = getenv("TMPDIR");
    if (parent == NULL || parent[0] != '/')
        parent = "/tmp";
    (void)snprintf(guard->directory, sizeof guard->directory, "%s/topicfs-pipe-XXXXXX", parent);
    if (mkdtemp(guard->directory) != NULL)
        return ERROR_NONE;
    return failure_because(failure, error_from_errno(errno),
                           "cannot make a directory for $STATE in %s: %s; set TMPDIR", parent,
                           strerror(errno));
}

enum error pipe_guard_start(struct pipe_guard *guard, bool needs_directory, struct failure *failure)
{
    *guard = (struct pipe_guard){.slots = mmap(NULL, SLOTS_BYTES, PROT_READ | PROT_WRITE,
                                               MAP_SHARED | MAP_ANONYMOUS, -1, 0)};
    if (guard->slots == MAP_FAILED)
        return failure_because(failure, ERROR_OUT_OF_MEMORY, "out of memory");
    enum error error = needs_directory ? directory_make(guard, failure) : ERROR_NONE;
    if (error == ERROR_NONE) {
        error = companion_start(&guard->companion, "pipe-guard", guard_run, guard, failure);
        if (error != ERROR_NONE && needs_directory)
            (void)rmdir(guard->directory);
    }
    if (error == ERROR_NONE) /* A shell's `kill -9 %1` goes to the worker's whole group. */
        (void)setpgid(guard->companion.process, 0);
    else
        (void)munmap(guard->slots, SLOTS_BYTES);
    return error;
}

void pipe_guard_end(struct pipe_guard *guard)
{
    companion_end(&guard->companion);
    (void)munmap(guard->slots, SLOTS_BYTES);
}

struct guard_slot *pipe_guard_slot_take(struct pipe_guard *guard)
{
    size_t i = 0;
    while (atomic_exchange(&guard->slots[i].is_taken, true))
        i = (i + 1) % CHILD_RUNS_MAX;
    guard->slots[i].exec_errno = 0;
    return &guard->slots[i];
}
