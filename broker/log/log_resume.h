/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a log's resume point, so that a recovery scans only the batches behind it.
 * Only broker/log includes this.
 *
 *   a sync in place begins --> the point is made --> segment and indexes are synced --> it is
 * written
 *
 * So the file proves that all before it is on stable storage. Without it, or if anything
 * disagrees with it, the whole segment is scanned. If the list of segments is lost, it also proves
 * that the earlier segments were whole. */
#ifndef BROKER_LOG_LOG_RESUME_H
#define BROKER_LOG_LOG_RESUME_H

#include "log/resume_point.h"

/* ---- with a sync ---- */

bool log_resume_is_due(const struct log *log);
/* For a sync that covers the log's end. It sets sync->resume if a point is due. */
void log_resume_begin(struct log *log, struct log_sync *sync);
void log_resume_end(struct log *log, struct log_sync *sync);

/* ---- these block ---- */

/* Reads the point and compares it with the segment's bytes and the log's epochs. If it does not
 * fit, or may be of another era, the file is removed and *ret_point has no bytes. */
enum error log_resume_open(struct log *log, bool is_of_era, int64_t start_offset,
                           struct resume_point *ret_point);

/* Gives the segment and the log the state of a scan that has reached the point. If the indexes do
 * not fit, *ret_fits is false and the caller must scan the whole segment. */
enum error log_resume_apply(struct log *log, struct segment *segment,
                            const struct resume_point *point, bool *ret_fits);

/* Replaces the log's producers by those of the point if that lies behind *offset, and moves
 * *offset there. */
enum error log_resume_producers(struct log *log, int64_t *offset);

/* Removes the point from stable storage if it lies at or above `offset`. */
enum error log_resume_drop(struct log *log, int64_t offset);

/* The segment's indexes have changed, so a point in it may no longer fit them. */
void log_resume_outdate(struct log *log, const struct segment *segment);

#endif
