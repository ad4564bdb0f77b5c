/* SPDX-License-Identifier: Apache-2.0 */
/* A link counts as its target, and some filesystems give no type. Both cases take a stat. */
#include "base/directory_entry.h"

#include "base/assertion.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

/* False: errno says why that is not known. A link that leads nowhere is no directory. */
static bool type_find(DIR *stream, const struct dirent *entry, bool *ret_is_directory)
{
    *ret_is_directory = entry->d_type == DT_DIR;
    if (entry->d_type != DT_UNKNOWN && entry->d_type != DT_LNK)
        return true;
    struct stat status;
    int descriptor = dirfd(stream);
    ASSERT(descriptor >= 0);
    if (fstatat(descriptor, entry->d_name, &status, 0) != 0)
        return errno == ENOENT || errno == ENOTDIR || errno == ELOOP || errno == EACCES;
    *ret_is_directory = S_ISDIR(status.st_mode);
    return true;
}

bool directory_entry_next(DIR *stream, struct storage_entry *ret_entry)
{
    const struct dirent *entry;
    do {
        errno = 0;
        entry = readdir(stream);
        if (entry == NULL)
            return false;
    } while (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0);
    *ret_entry = (struct storage_entry){.name = entry->d_name};
    return type_find(stream, entry, &ret_entry->is_directory);
}
