/* SPDX-License-Identifier: Apache-2.0 */
/* The uploader keeps the manifest of each partition that this node leads in step with its log, and
 * holds compaction back on every replica. Inside the monitor. */
#ifndef BROKER_BACKUP_UPLOADER_H
#define BROKER_BACKUP_UPLOADER_H

#include "backup/backup.h"
#include "backup/manifest.h"

extern const struct backup_part uploader_part;

struct uploader_standing {
    /* The catalog's manifest. Zero if it has none, or one that does not count: of another
     * generation, or wholly below the log start. A new leader's high watermark may be below its
     * end, and its log start below its start. */
    struct manifest_head head;
    /* The log does not go on where `head` ends: an election cut it, or it was compacted beyond that
     * offset. No checkpoint may name `head`. The uploader mends it. It is also set while the log
     * is being opened to find out, and while this node does not upload the partition. */
    bool is_outdated;
    /* Committed behind `head`, as measured a moment ago. -1: not measured yet. */
    int64_t backlog_bytes;
    /* Too much for a tail, and the uploader is at it. False while it is not measured. */
    bool has_backlog;
};

/* Of a partition that this node leads. Needs neither the disk nor the bucket. */
struct uploader_standing uploader_standing(struct backup *backup, struct partition *partition);

/* Has all records that are stable now uploaded as pieces soon, however few they are. */
void uploader_hurry(struct backup *backup, struct partition *partition);

/* The sum of backlog_bytes over the partitions that this node leads. */
int64_t uploader_backlog_bytes(const struct backup *backup);
/* The bytes of batches that this node has uploaded as pieces since its start. */
int64_t uploader_uploaded_bytes(const struct backup *backup);

#endif
