/* SPDX-License-Identifier: Apache-2.0 */
/* Finds bytes that only the page cache has. After a failed sync Linux keeps the unwritten pages as
 * clean ones. The next process reads them, and its own sync succeeds without writing them. */
#ifndef BROKER_BASE_LOST_PAGES_H
#define BROKER_BASE_LOST_PAGES_H

#include "base/storage.h"

/* This empty file tells the next process that a sync has failed. It needs no sync of its own,
 * because the pages end with the same reboot or unmount that could lose it. */
#define LOST_PAGES_MARK "topicfs.sync-failed"

/* Creates the mark in this open directory, and keeps errno. */
void lost_pages_mark(int directory);

/* Compares the bytes from `at` to `end` with the disk, and writes and syncs those that it lacks.
 * It does nothing in a directory without the mark. `path` is the file's name in its storage. */
enum error lost_pages_rewrite(struct storage_file *file, const char *path, uint64_t at,
                              uint64_t end);

#endif
