/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the kernel for its version, the filesystem's type and the unwritten bytes. */
#include "base/syncfs.h"

#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <sys/utsname.h>
#include <unistd.h>

static bool kernel_tells_errors(void)
{
    struct utsname name;
    unsigned major = 0;
    unsigned minor = 0;
    return uname(&name) == 0 && sscanf(name.release, "%3u.%3u", &major, &minor) == 2 &&
           (major > 5 || (major == 5 && minor >= 17));
}

bool syncfs_is_trusted(int root)
{
    struct statfs status;
    return fstatfs(root, &status) == 0 && status.f_type == EXT4_SUPER_MAGIC &&
           kernel_tells_errors();
}

bool filesystem_is_in_memory(int root)
{
    struct statfs status;
    return fstatfs(root, &status) == 0 &&
           (status.f_type == TMPFS_MAGIC || (uint32_t)status.f_type == RAMFS_MAGIC);
}

uint64_t syncfs_unwritten_bytes(int memory_facts)
{
    enum { FACTS_BYTES_MAX = 4096, KIBIBYTE = 1024 };
    static const char *const names[] = {"\nDirty:", "\nWriteback:"};
    char text[FACTS_BYTES_MAX];
    ssize_t size = -1;
    if (memory_facts >= 0)
        size = pread(memory_facts, text, sizeof text - 1, 0);
    if (size <= 0)
        return UINT64_MAX;
    text[size] = '\0';
    uint64_t bytes = 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const char *at = strstr(text, names[i]);
        if (at == NULL)
            return UINT64_MAX;
        bytes += strtoull(at + strlen(names[i]), NULL, 10) * KIBIBYTE;
    }
    return bytes;
}
