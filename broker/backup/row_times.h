/* SPDX-License-Identifier: Apache-2.0 */
/* Tells from the timestamps in the bucket whether a retention time keeps some records of a row. */
#ifndef BROKER_BACKUP_ROW_TIMES_H
#define BROKER_BACKUP_ROW_TIMES_H

#include "backup/checkpoint.h"

/* It asks about the row's records below `end_offset`. A piece has only one timestamp, so all its
 * records count as equally old. */
struct row_times {
    struct bucket *bucket;
    const struct checkpoint *checkpoint;
    const struct checkpoint_row *row; /* In the checkpoint's array. */
    int64_t end_offset;
    int64_t limit_ms;     /* Records up to this time are old. */
    bool takes_cut_piece; /* The piece that goes on behind `end_offset` counts too. */
    /* The results. Damaged and missing objects show no records. */
    bool has_old;
    int64_t young_offset; /* An early one of the records that are not old; -1: there is none. */
};
/* Reads the row's manifest, and at most one of its extents. */
enum error row_times_await(struct procedure *self, struct row_times *times,
                           struct failure *ret_failure);

#endif
