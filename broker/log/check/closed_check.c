/* SPDX-License-Identifier: Apache-2.0 */
/* Reads only the list of segments, and keeps nothing in memory. */
#include "log/check/closed_check.h"

#include "log/check/segment_list.h"
#include "log/segment.h"

static enum error seal_check(struct storage *storage, const char *directory,
                             const struct seal *seal)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file;
    uint64_t size = 0;
    if ((seal->flags & SEAL_DISTRUSTED) != 0)
        return ERROR_CORRUPT_MESSAGE;
    file_path(&(struct file_place){storage, directory, seal->base_offset}, LOG_SUFFIX, path);
    enum error error = storage_open(storage, path, STORAGE_READ, &file);
    if (error != ERROR_NONE)
        return error;
    error = storage_size(file, &size);
    storage_close(file);
    return error == ERROR_NONE && size < seal->size ? ERROR_CORRUPT_MESSAGE : error;
}

struct closed_check log_closed_check(struct storage *storage, const char *directory)
{
    struct closed_check check = {0};
    struct segment_list list = {0};
    struct segment_list_file file;
    /* A log of an earlier release has no list, and its opening makes one. */
    enum error error = segment_list_read(storage, directory, &list, &file);
    while (error == ERROR_NONE && check.segments < list.count)
        error = seal_check(storage, directory, &list.seals[check.segments++]);
    segment_list_done(&list);
    check.is_suspect = error != ERROR_NONE && !error_is_shortage(error);
    return check;
}
