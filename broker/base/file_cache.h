/* SPDX-License-Identifier: Apache-2.0 */
/* A storage that has more files open than the process has descriptors. It wraps another one.
 *
 * When descriptors are scarce, files that were opened with STORAGE_ONE_OF_MANY are parked, the
 * least recently used first: they give up their descriptor, and their next call opens them again.
 * So a call waits for a descriptor instead of failing.
 *
 * The kernel may forget the write error of a file that nobody has open. So a file is written back
 * before it is parked, and an error from that is kept for its next sync.
 *
 * Such files must be renamed and removed through this storage only. */
#ifndef BROKER_BASE_FILE_CACHE_H
#define BROKER_BASE_FILE_CACHE_H

#include "base/storage.h"

/* Without `trusts_write_back` a file is synced before it is parked: on some filesystems only a sync
 * reports every error. `inner` must outlive the result. */
struct storage *file_cache_new(struct storage *inner, bool trusts_write_back);

/* For descriptors_lend. If the cache holds more than descriptors_for_logs, a thread parks files. */
void file_cache_recall(void *storage);

/* Accepts NULL. */
void file_cache_free(struct storage *storage);

#endif
