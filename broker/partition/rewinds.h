/* SPDX-License-Identifier: Apache-2.0 */
/* The rewinds of a mirrored partition. After one the source may give other records the same offsets
 * and leader epochs, so a replica on an older disk could not tell that its log differs.
 *
 * The catalog notes each rewind before the leader epoch that follows it. A file in the log's
 * directory names the last rewind that the log has followed. A log that has missed one is cut
 * before anybody uses it. */
#ifndef BROKER_PARTITION_REWINDS_H
#define BROKER_PARTITION_REWINDS_H

#include "partition/partition.h"

enum { REWINDS_MAX = 4 };

struct rewinds {
    uint32_t count;
    int32_t epochs[REWINDS_MAX];  /* The first leader epoch after the cut. */
    int64_t offsets[REWINDS_MAX]; /* Where the log was cut. */
};

/* If there is no room, the two oldest become one with the lower offset. */
void rewinds_add(struct rewinds *rewinds, int32_t epoch, int64_t offset);

/* ---- for the files of this folder ---- */

struct rewind_check {
    int32_t epoch; /* The open log has followed the rewinds up to this one. */
    bool runs;
    bool awaits_repair; /* The log has missed one, and is too damaged to be cut. */
};

/* Whether the open log must not be used yet. The check is then under way, and partition_resume
 * comes at its end. PENDING, OUT_OF_MEMORY or NONE. */
enum error rewinds_check(struct partition *partition);

/* The log was not checked after the last rewind. Other records may then have its offsets and
 * epochs. */
bool rewinds_may_be_missed(const struct partition *partition);

/* truncation.c: cuts the log at `offset` in any role. */
void truncation_rewind(struct partition *partition, int64_t offset,
                       struct partition_truncation *truncation);

#endif
