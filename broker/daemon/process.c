/* SPDX-License-Identifier: Apache-2.0 */
/* Resource limits, core dumps and malloc(3). */
#include "daemon/process.h"

#include "config/node/resources.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>

enum { ARENAS_SMALL = 2, CORES_PER_ARENA = 2, MMAP_BYTES_MIN = 4 << 20, TRIM_BYTES = 1 << 20 };

/* As many open files as the system allows: root may go beyond its hard limit, up to nr_open. */
static void files_allow(void)
{
    struct rlimit files;
    unsigned long most = 0;
    FILE *file = fopen("/proc/sys/fs/nr_open", "re");
    if (file != NULL) {
        if (fscanf(file, "%lu", &most) != 1)
            most = 0;
        (void)fclose(file);
    }
    if (getrlimit(RLIMIT_NOFILE, &files) != 0)
        return;
    struct rlimit more = {.rlim_cur = most, .rlim_max = most};
    if (most > files.rlim_max && setrlimit(RLIMIT_NOFILE, &more) == 0)
        return;
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
}

/* The memory holds keys, passwords and records. The kernel ignores the limit when it pipes
 * dumps to a program; the filter keeps the memory out of those. Child processes inherit both. */
static void core_dumps_forbid(void)
{
    struct rlimit size;
    if (getrlimit(RLIMIT_CORE, &size) == 0) {
        size.rlim_cur = 0;
        (void)setrlimit(RLIMIT_CORE, &size);
    }
    FILE *filter = fopen("/proc/self/coredump_filter", "we");
    if (filter != NULL) {
        (void)fputs("0", filter);
        (void)fclose(filter);
    }
}

void process_prepare(void)
{
    files_allow();
    core_dumps_forbid();
    (void)signal(SIGPIPE, SIG_IGN);
    int cores = resources_threads(resources_of_process(), 1, ARENAS_SMALL * CORES_PER_ARENA);
    /* Few arenas and early trimming keep an idle node small; large frame buffers stay on the heap,
     * where they are warm when used again. */
    (void)mallopt(M_ARENA_MAX, cores / CORES_PER_ARENA);
    (void)mallopt(M_MMAP_THRESHOLD, MMAP_BYTES_MIN);
    (void)mallopt(M_TRIM_THRESHOLD, TRIM_BYTES);
}
