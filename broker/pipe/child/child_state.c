/* SPDX-License-Identifier: Apache-2.0 */
/* The file $STATE, before and after a run. */
#include "pipe/child/child_internal.h"

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/stat.h>

const char *child_state_path(const struct child *child)
{
    return child->state_variable + strlen("STATE=");
}

/* Each process has a directory, so that the program can write "$STATE.new" and rename it. */
static bool directory_make(struct child *child)
{
    (void)snprintf(child->directory, sizeof child->directory, "%s/%" PRIuFAST64,
                   child->runner->guard.directory, child->runner->directory_count++);
    (void)snprintf(child->state_variable, sizeof child->state_variable, "STATE=%s/state",
                   child->directory);
    return mkdir(child->directory, 0700) == 0;
}

/* Each run gets a new file. So a kept program that reads an old descriptor leaves it unread. */
bool child_state_write(struct child *child)
{
    struct slice state = child->run->state;
    bool has_room = child->directory[0] == '\0'
                        ? directory_make(child)
                        : unlink(child_state_path(child)) == 0 || errno == ENOENT;
    FILE *file = has_room ? fopen(child_state_path(child), "wxe") : NULL;
    bool is_whole =
        file != NULL && (state.size == 0 || fwrite(state.data, state.size, 1, file) == 1);
    if (file != NULL && fclose(file) == 0 && is_whole) {
        /* An access time of 0 marks it as unread. Without the mark it counts as read. */
        const struct timespec times[] = {{.tv_sec = 0}, {.tv_nsec = UTIME_OMIT}};
        (void)utimensat(AT_FDCWD, child_state_path(child), times, 0);
        return true;
    }
    return verdict_fail(child->run, CHILD_TROUBLE, "cannot write %s: %s", child_state_path(child),
                        strerror(errno));
}

/* The kernel grants no read lease on a file that is open for writing. */
static bool has_writer(int descriptor)
{
    /* The usual signal for a broken lease would end the worker. */
    if (fcntl(descriptor, F_SETSIG, SIGURG) != 0)
        return false;
    if (fcntl(descriptor, F_SETLEASE, F_RDLCK) != 0)
        return errno == EAGAIN;
    (void)fcntl(descriptor, F_SETLEASE, F_UNLCK);
    return false;
}

void child_state_read(struct child *child)
{
    struct child_run *run = child->run;
    struct stat status = {0};
    int descriptor = open(child_state_path(child), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    bool has_failed = descriptor < 0 || fstat(descriptor, &status) != 0;
    /* The program can cause only these errors. Any other must not be blamed on its records. */
    if (has_failed && errno != ENOENT && errno != ENOTDIR && errno != EACCES && errno != ELOOP &&
        errno != ENXIO)
        child_trouble(child, "open $STATE");
    else if (has_failed || !S_ISREG(status.st_mode))
        verdict_fail(run, CHILD_NO_STATE, "the program left no readable file at $STATE");
    if (run->outcome == CHILD_OK && child->runner->program.is_kept && has_writer(descriptor)) {
        run->blames_program = true; /* Values may still lie in the program's buffer. */
        verdict_fail(run, CHILD_NO_STATE, "the program must close $STATE before it answers");
    }
    while (descriptor >= 0 && run->outcome == CHILD_OK)
        child_text_collect(child, &descriptor, &run->new_state, run->state_bytes_max, "$STATE");
    child_descriptor_close(&descriptor);
    /* The worker's own read shows whether this filesystem keeps access times. */
    run->has_ignored_state = run->state.size > 0 && status.st_atime == 0 &&
                             stat(child_state_path(child), &status) == 0 && status.st_atime != 0;
}
