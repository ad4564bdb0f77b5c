/* SPDX-License-Identifier: Apache-2.0 */
/* Adds up the memory that the kernel cannot take back: cgroups(7), proc_pid_status(5). */
#include "config/node/memory_gauge.h"

#include "base/account.h"
#include "base/numbers.h"
#include "config/node/resources.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The page cache is left out. Cgroup v1 has the first two lines, and v2 the others. */
static const char *const group_lines[] = {
    "\ntotal_rss ",  "\ntotal_shmem ",        "\nanon ", "\nsock ", "\nkernel_stack ",
    "\npagetables ", "\nslab_unreclaimable ", NULL};
static const char *const process_lines[] = {"\nRssAnon:", "\nRssShmem:", "\nVmPTE:", NULL};

static int descriptor = -1;
static bool is_group;

static int64_t line_value(const char *text, const char *start)
{
    const char *line = strstr(text, start);
    return line == NULL ? 0 : strtoll(line + strlen(start), NULL, 10);
}

static int64_t measure(void)
{
    char text[8192] = "\n";
    if (pread(descriptor, text + 1, sizeof text - 2, 0) <= 0)
        return -1;
    int64_t sum = 0;
    for (const char *const *line = is_group ? group_lines : process_lines; *line != NULL; line++)
        sum += line_value(text, *line);
    if (!is_group)
        return sum << 10;
    /* In v1 this line leaves out the groups below, which total_shmem has. */
    return strstr(text, "\ntotal_shmem ") != NULL ? sum : sum + line_value(text, "\nshmem ");
}

static int file_open(const char *directory, const char *name)
{
    char path[PATH_MAX + 16];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    return open(path, O_RDONLY | O_CLOEXEC);
}

void memory_gauge_open(const char *proc)
{
    char group[PATH_MAX];
    int64_t machine_bytes = (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE);
    int64_t limit_bytes = resources_memory_group(proc, group);
    if (descriptor >= 0)
        (void)close(descriptor);
    descriptor = limit_bytes < machine_bytes ? file_open(group, "memory.stat") : -1;
    is_group = descriptor >= 0;
    if (!is_group)
        descriptor = file_open(proc, "status");
    account_open(smaller(limit_bytes, machine_bytes), measure);
}
