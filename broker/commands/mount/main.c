/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs-mount: another name for `topicfs mount`, whose options may stand in any order. It only
 * starts the topicfs beside it, which has all of the code. */
#include "commands/mount/run.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    static const char name[] = "/topicfs";
    static char command[] = REMOTE_COMMAND;
    char program[PATH_MAX + sizeof name];
    ssize_t size = readlink("/proc/self/exe", program, PATH_MAX);
    char *slash = size <= 0 ? NULL : memrchr(program, '/', (size_t)size);
    if (slash != NULL && argc > 0) {
        memcpy(slash, name, sizeof name);
        argv[0] = command;
        (void)execv(program, argv);
    }
    (void)fprintf(stderr, "topicfs-mount: cannot start topicfs beside this program: %s\n",
                  strerror(errno));
    return EXIT_FAILURE;
}
