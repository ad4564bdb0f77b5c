/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the process's cgroups and reads their limits: cgroups(7), proc(5). */
#include "config/node/resources.h"

#include "base/executor.h"

#include <dirent.h>
#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    THREAD_BYTES = 256 << 20, /* A busy thread may hold a decompressed batch of half of that. */
    CORE_BYTES = 2 * THREAD_BYTES,
    CORE_THREADS = 32, /* All pools together have fewer for each core. */
};

/* Cgroup v1 shows "no limit" as a number just below INT64_MAX. */
static const int64_t limit_max = INT64_C(1) << 60;

struct search {
    struct resources resources;
    char memory_group[PATH_MAX]; /* The directory of the cgroup that sets the memory limit. */
    int64_t millicores;
    char cpu_group[PATH_MAX];
    struct task_limit tasks;
};

static FILE *file_open(const char *directory, const char *name)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof path, "%s/%s", directory, name);
    return size < 0 || (size_t)size >= sizeof path ? NULL : fopen(path, "re");
}

/* The word at `index` of the first line that begins with `start`, as a limit. "max", -1 and a
 * missing file are RESOURCES_UNLIMITED. */
static int64_t limit_read(const char *directory, const char *name, const char *start, int index)
{
    char line[128];
    bool found = false;
    FILE *file = file_open(directory, name);
    if (file == NULL)
        return RESOURCES_UNLIMITED;
    while (!found && fgets(line, sizeof line, file) != NULL)
        found = strncmp(line, start, strlen(start)) == 0;
    (void)fclose(file);
    const char *word = !found ? NULL : index == 0 ? line : strchr(line, ' ');
    int64_t value = word == NULL ? 0 : strtoll(word, NULL, 10);
    return value > 0 && value < limit_max ? value : RESOURCES_UNLIMITED;
}

static void lower(int64_t *limit, int64_t other)
{
    if (other < *limit)
        *limit = other;
}

static int64_t millicores_of(int64_t quota, int64_t period)
{
    if (quota == RESOURCES_UNLIMITED || period == RESOURCES_UNLIMITED)
        return RESOURCES_UNLIMITED;
    return (quota * 1000 + period - 1) / period;
}

/* The pools grow with the cores, and their threads stay. If they used up a limit, the node could
 * not even dial. So it counts only the cores for which it has `each_core` of that limit. */
static void cores_afford(struct resources *resources, int64_t limit, int64_t each_core)
{
    enum { CORES_SMALL = 4 }; /* Fewer do not make the pools smaller. */
    if (limit > 0 && limit < limit_max)
        lower(&resources->cores, limit / each_core > CORES_SMALL ? limit / each_core : CORES_SMALL);
}

static void cpu_read(const char *group, struct search *search)
{
    int64_t period = limit_read(group, "cpu.max", "", 1);
    int64_t quota = limit_read(group, "cpu.max", "", 0);
    lower(&period, limit_read(group, "cpu.cfs_period_us", "", 0));
    lower(&quota, limit_read(group, "cpu.cfs_quota_us", "", 0));
    int64_t millicores = millicores_of(quota, period);
    bool is_first = period != RESOURCES_UNLIMITED && search->cpu_group[0] == '\0';
    if (is_first || millicores < search->millicores) {
        search->millicores = millicores;
        (void)snprintf(search->cpu_group, sizeof search->cpu_group, "%s", group);
    }
    if (millicores != RESOURCES_UNLIMITED)
        lower(&search->resources.cores, (millicores + 999) / 1000);
}

/* `running` includes the calling process, which has one thread. */
static void tasks_lower(struct task_limit *limit, int64_t most, int64_t running)
{
    int64_t others = running > 0 && running != RESOURCES_UNLIMITED ? running - 1 : 0;
    if (most != RESOURCES_UNLIMITED && most - others < limit->most - limit->others)
        *limit = (struct task_limit){most, others};
}

/* The two versions have different file names, so all are tried. */
static void group_read(const char *group, struct search *search)
{
    struct resources *resources = &search->resources;
    int64_t memory = limit_read(group, "memory.max", "", 0);
    lower(&memory, limit_read(group, "memory.high", "", 0));
    lower(&memory, limit_read(group, "memory.limit_in_bytes", "", 0));
    /* This one includes ancestors that a container cannot see. */
    lower(&memory, limit_read(group, "memory.stat", "hierarchical_memory_limit ", 1));
    if (memory != RESOURCES_UNLIMITED && memory <= resources->memory_bytes) {
        resources->memory_bytes = memory;
        (void)snprintf(search->memory_group, sizeof search->memory_group, "%s", group);
    }
    cpu_read(group, search);
    int64_t tasks = limit_read(group, "pids.max", "", 0);
    cores_afford(resources, tasks, CORE_THREADS);
    tasks_lower(&search->tasks, tasks, limit_read(group, "pids.current", "", 0));
}

static bool list_has(const char *list, const char *word)
{
    size_t size = strlen(word);
    for (const char *at = list; (at = strstr(at, word)) != NULL; at++) {
        if ((at == list || at[-1] == ',') && (at[size] == ',' || at[size] == '\0'))
            return true;
    }
    return false;
}

/* Mountinfo writes a blank or a backslash as \ooo. Names of systemd's units have backslashes. */
static char *unescape(char *text)
{
    char *to = text;
    for (const char *from = text; *from != '\0'; to++) {
        bool is_escape = from[0] == '\\' && strspn(from + 1, "01234567") >= 3;
        *to = *from;
        if (is_escape)
            *to = (char)((from[1] - '0') * 64 + (from[2] - '0') * 8 + (from[3] - '0'));
        from += is_escape ? 4 : 1;
    }
    *to = '\0';
    return text;
}

/* Reads the group `path` and its ancestors, as far as the mount of `root` at `point` shows them. */
static void ancestors_read(const char *point, const char *root, const char *path,
                           struct search *search)
{
    char group[PATH_MAX];
    size_t hidden = strcmp(root, "/") == 0 ? 0 : strlen(root);
    if (strncmp(path, root, hidden) != 0 || (path[hidden] != '/' && path[hidden] != '\0'))
        return;
    int size = snprintf(group, sizeof group, "%s%s", point, path + hidden);
    if (size < 0 || (size_t)size >= sizeof group)
        return;
    for (;;) {
        group_read(group, search);
        char *slash = strrchr(group + strlen(point), '/');
        if (slash == NULL)
            return;
        *slash = '\0';
    }
}

/* Looks through the mounts of one hierarchy. `controller` is NULL for that of cgroup v2. */
static void hierarchy_read(const char *proc, const char *controller, const char *path,
                           struct search *search)
{
    char *line = NULL;
    size_t room = 0;
    FILE *file = file_open(proc, "mountinfo");
    if (file == NULL)
        return;
    while (getline(&line, &room, file) >= 0) {
        /* id parent device ROOT POINT options [tags] - TYPE source OPTIONS */
        char root[1024], point[1024], type[16], options[256];
        const char *tags_end = strstr(line, " - ");
        if (tags_end == NULL || sscanf(line, "%*s %*s %*s %1023s %1023s", root, point) != 2 ||
            sscanf(tags_end, " - %15s %*s %255s", type, options) != 2)
            continue;
        if (controller == NULL ? strcmp(type, "cgroup2") == 0
                               : strcmp(type, "cgroup") == 0 && list_has(options, controller))
            ancestors_read(unescape(point), unescape(root), path, search);
    }
    free(line); /* getline's own. */
    (void)fclose(file);
}

static void cgroups_read(const char *proc, struct search *search)
{
    *search = (struct search){.resources = {RESOURCES_UNLIMITED, RESOURCES_UNLIMITED},
                              .millicores = RESOURCES_UNLIMITED,
                              .tasks.most = RESOURCES_UNLIMITED};
    char line[PATH_MAX];
    FILE *file = file_open(proc, "cgroup");
    if (file == NULL)
        return;
    while (fgets(line, sizeof line, file) != NULL) {
        /* id:CONTROLLERS:PATH */
        char *controllers = strchr(line, ':');
        char *path = controllers == NULL ? NULL : strchr(++controllers, ':');
        if (path == NULL)
            continue;
        *path++ = '\0';
        path[strcspn(path, "\n")] = '\0';
        if (controllers[0] == '\0')
            hierarchy_read(proc, NULL, path, search);
        if (list_has(controllers, "memory"))
            hierarchy_read(proc, "memory", path, search);
        if (list_has(controllers, "cpu"))
            hierarchy_read(proc, "cpu", path, search);
        if (list_has(controllers, "pids"))
            hierarchy_read(proc, "pids", path, search);
    }
    (void)fclose(file);
}

struct resources resources_of_cgroups(const char *proc)
{
    struct search search;
    cgroups_read(proc, &search);
    return search.resources;
}

int64_t resources_memory_group(const char *proc, char ret_group[PATH_MAX])
{
    struct search search;
    cgroups_read(proc, &search);
    memcpy(ret_group, search.memory_group, PATH_MAX);
    return search.resources.memory_bytes;
}

void resources_cpu_group(const char *proc, char ret_group[PATH_MAX])
{
    struct search search;
    cgroups_read(proc, &search);
    memcpy(ret_group, search.cpu_group, PATH_MAX);
}

/* RLIMIT_NPROC counts the threads of all processes of the user. */
static int64_t user_tasks(void)
{
    int64_t count = 0;
    DIR *processes = opendir("/proc");
    if (processes == NULL)
        return 0;
    for (const struct dirent *entry; (entry = readdir(processes)) != NULL;) {
        char path[NAME_MAX + 16];
        struct stat tasks;
        (void)snprintf(path, sizeof path, "/proc/%s/task", entry->d_name);
        if (strtol(entry->d_name, NULL, 10) > 0 && stat(path, &tasks) == 0 &&
            tasks.st_uid == getuid())
            count += (int64_t)tasks.st_nlink - 2;
    }
    (void)closedir(processes);
    return count;
}

struct task_limit resources_task_limit(const char *proc)
{
    struct search search;
    struct rlimit tasks;
    cgroups_read(proc, &search);
    /* The kernel exempts root. */
    if (getuid() != 0 && getrlimit(RLIMIT_NPROC, &tasks) == 0 && tasks.rlim_cur < (rlim_t)limit_max)
        tasks_lower(&search.tasks, (int64_t)tasks.rlim_cur, user_tasks());
    return search.tasks;
}

struct resources resources_of_process(void)
{
    struct resources resources = resources_of_cgroups("/proc/self");
    cpu_set_t allowed;
    /* The call fails on a machine with more cores than the set holds. */
    long cores = sched_getaffinity(0, sizeof allowed, &allowed) == 0
                     ? CPU_COUNT(&allowed)
                     : sysconf(_SC_NPROCESSORS_ONLN);
    lower(&resources.cores, cores < 1 ? 1 : cores);
    struct rlimit threads;
    if (getrlimit(RLIMIT_NPROC, &threads) == 0)
        cores_afford(&resources, (int64_t)threads.rlim_cur, CORE_THREADS);
    cores_afford(&resources, (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE), CORE_BYTES);
    return resources;
}

int resources_threads(struct resources resources, int each_core, int least)
{
    int64_t threads = resources.cores * each_core;
    if (threads > resources.memory_bytes / THREAD_BYTES)
        threads = resources.memory_bytes / THREAD_BYTES;
    return threads > least ? (int)threads : least;
}

int resources_work_threads(struct resources resources)
{
    return resources_threads(resources, 2, WORK_THREADS_SMALL);
}
