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
     * is being opened to find out. */
    bool is_outdated;
};

/* Of a partition that this node leads. Needs neither the disk nor the bucket. */
struct uploader_standing uploader_standing(struct backup *backup, struct partition *partition);

/* Whether the log has, or once had, the piece or the row that ends so. */
bool upload_log_agrees(const struct log *log, int64_t end_offset, int32_t last_epoch);

/* A leader's log lacks records behind `offset`, which is not below the manifest's end. True: it may
 * have been compacted without a backup. It is uploaded whole, and is outdated until then. */
bool uploader_takes_gap(struct backup *backup, struct partition *partition, int64_t offset);

/* That manifest of a partition that this node leads is missing or damaged. */
void uploader_replace_manifest(struct backup *backup, struct partition *partition,
                               const struct uuid *id);

/* The bytes of batches that this node has uploaded as pieces since its start. */
int64_t uploader_uploaded_bytes(const struct backup *backup);

#endif
