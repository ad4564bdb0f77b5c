/* SPDX-License-Identifier: Apache-2.0 */
/* Where the cache lies. A node has DERIVED_NODE_DIRECTORY in its data directory. A mount without a
 * node locks the first free numbered directory in -o cache_dir, or else in the first usable one of
 * $XDG_CACHE_HOME/topicfs, ~/.cache/topicfs, and topicfs-cache-UID in $TMPDIR, /var/tmp or /tmp. */
#ifndef FS_DERIVED_CACHE_DIRECTORY_H
#define FS_DERIVED_CACHE_DIRECTORY_H

#include <limits.h>
#include <stdint.h>

#define DERIVED_NODE_DIRECTORY "files.cache"

/* Makes and opens the directory. Both arguments may be NULL. Returns the descriptor, or -1 with
 * errno set. `ret_path` is the last path that was tried. */
int cache_directory_open(const char *data_directory, const char *chosen, char ret_path[PATH_MAX]);

/* How many bytes the disk can spare for the cache, including the `used` ones. */
uint64_t cache_directory_share(int directory, uint64_t used);

#endif
