/* SPDX-License-Identifier: Apache-2.0 */
/* Finds bytes that only the page cache has. After a failed sync Linux keeps the unwritten pages as
 * clean ones. The next process reads them, and its own sync succeeds without writing them. */
#ifndef BROKER_BASE_LOST_PAGES_H
#define BROKER_BASE_LOST_PAGES_H

#include "base/storage.h"

/* Compares the bytes from `at` to `end` with the disk, and writes and syncs those that it lacks.
 * `path` is the file's name in its storage. */
enum error lost_pages_rewrite(struct storage_file *file, const char *path, uint64_t at,
                              uint64_t end);

#endif
