/* SPDX-License-Identifier: Apache-2.0 */
/* One piece on its way from the bucket into a file of the cache. The contract of executor.h holds.
 */
#ifndef BROKER_BACKUP_TIERS_DOWNLOAD_H
#define BROKER_BACKUP_TIERS_DOWNLOAD_H

#include "backup/backup.h"
#include "backup/piece_get.h"
#include "log/tier.h"

/* No partition's directory has such a name: it does not end with a number. */
#define CACHE_DIRECTORY "bucket.cache"

struct download {
    struct backup *backup;
    struct log_piece piece;
    char path[sizeof CACHE_DIRECTORY + 24];
    void (*done)(struct download *download);
    /* Results. The failure names the object; the file is the caller's. */
    struct failure failure;
    struct piece_file *file;
    struct bucket_request request;
    struct work work;
};

void download_start(struct download *download);

#endif
