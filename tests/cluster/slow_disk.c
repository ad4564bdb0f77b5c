/* SPDX-License-Identifier: Apache-2.0 */
/* Preloaded into a node, it adds $SLOW_MS to each sync while the file $SLOW_WHILE exists. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int slow_fsync(int descriptor) __asm__("fsync");
int slow_fdatasync(int descriptor) __asm__("fdatasync");

static int wait_and_call(long number, int descriptor)
{
    const char *path = getenv("SLOW_WHILE"), *ms = getenv("SLOW_MS");
    if (path != NULL && ms != NULL && access(path, F_OK) == 0)
        (void)usleep((useconds_t)strtoul(ms, NULL, 10) * 1000);
    return (int)syscall(number, descriptor);
}

int slow_fsync(int descriptor)
{
    return wait_and_call(SYS_fsync, descriptor);
}

int slow_fdatasync(int descriptor)
{
    return wait_and_call(SYS_fdatasync, descriptor);
}
