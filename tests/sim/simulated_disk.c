/* SPDX-License-Identifier: Apache-2.0 */
/* See simulated_disk.h. */
#include "sim/simulated_disk.h"

#include "base/assertion.h"
#include "sim/simulated_executor.h"

#include <stdio.h>

enum { PATH_BYTES = 512 };

struct walk {
    struct simulated_storage *disk;
    const char *path;
    void (*each)(void *context, const char *path, const uint8_t *bytes, uint64_t size);
    void *context;
};

static void walk_entry(void *context, const struct storage_entry *entry)
{
    struct walk walk = *(const struct walk *)context;
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, "%s%s%s", walk.path, walk.path[0] == '\0' ? "" : "/",
                   entry->name);
    uint64_t size = 0;
    if (!entry->is_directory) {
        const uint8_t *bytes = simulated_storage_contents(walk.disk, path, &size);
        walk.each(walk.context, path, size == 0 ? (const uint8_t *)"" : bytes, size);
        return;
    }
    walk.each(walk.context, path, NULL, 0);
    walk.path = path;
    enum error error = storage_list(simulated_storage_seam(walk.disk), path, walk_entry, &walk);
    ASSERT(error == ERROR_NONE);
}

void simulated_disk_walk(struct simulated_storage *disk,
                         void (*each)(void *context, const char *path, const uint8_t *bytes,
                                      uint64_t size),
                         void *context)
{
    struct walk walk = {.disk = disk, .path = "", .each = each, .context = context};
    enum error error = OUTSIDE(storage_list(simulated_storage_seam(disk), "", walk_entry, &walk));
    ASSERT(error == ERROR_NONE);
}

static void copy_entry(void *context, const char *path, const uint8_t *bytes, uint64_t size)
{
    struct storage *to = simulated_storage_seam(context);
    enum error error = bytes == NULL ? storage_make_directory(to, path)
                                     : storage_write_over(to, path, bytes, size);
    ASSERT(error == ERROR_NONE);
}

struct simulated_storage *simulated_disk_copy(struct simulated_storage *disk, uint64_t seed)
{
    struct simulated_storage *copy = simulated_storage_new(seed);
    simulated_disk_walk(disk, copy_entry, copy);
    simulated_storage_syncs_all(copy, true);
    enum error error = storage_sync_all(simulated_storage_seam(copy));
    ASSERT(error == ERROR_NONE);
    simulated_storage_syncs_all(copy, false);
    return copy;
}
