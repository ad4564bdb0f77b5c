/* SPDX-License-Identifier: Apache-2.0 */
/* tests/run.sh preloads this into the unit tests to learn which of them the thread sanitizer must
 * run. A program NAME_test leaves the file NAME_test.threads: "1" if it started a thread, else "0".
 */
#include <dlfcn.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static int (*real_create)(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);
/* Mapped, because a test may fork, use up its descriptors or give up its rights. */
static atomic_char *mark;

__attribute__((constructor)) static void mark_open(void)
{
    void *symbol = dlsym(RTLD_NEXT, "pthread_create");
    if (symbol == NULL || unsetenv("LD_PRELOAD") != 0)
        errx(1, "thread_marker: cannot wrap pthread_create");
    memcpy(&real_create, &symbol, sizeof real_create);
    const char *suffix = strrchr(program_invocation_name, '_');
    if (suffix == NULL || strcmp(suffix, "_test") != 0)
        return;
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s.threads", program_invocation_name) >= (int)sizeof path)
        errx(1, "thread_marker: the program's path is too long");
    int file = open(path, O_RDWR | O_CREAT | O_TRUNC, 0644);
    if (file < 0 || write(file, "0", 1) != 1)
        err(1, "%s", path);
    mark = mmap(NULL, 1, PROT_WRITE, MAP_SHARED, file, 0);
    if (mark == MAP_FAILED || close(file) != 0)
        err(1, "%s", path);
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attr, void *(*start_routine)(void *),
                   void *arg)
{
    if (mark != NULL)
        *mark = '1';
    return real_create(thread, attr, start_routine, arg);
}
