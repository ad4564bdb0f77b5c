/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the list of an open log's segments current. Only broker/log includes it.
 *
 * The list may name less than the files hold, so growth goes along with the next write. It must
 * never name more, so it is *retracted* on stable storage before a file is cut, replaced or
 * removed. A seal binds only below the recovery point: a crash may take the bytes above it. */
#ifndef BROKER_LOG_CHECK_LOG_LIST_H
#define BROKER_LOG_CHECK_LOG_LIST_H

#include "log/check/segment_list.h"

struct log;

/* A change in three steps, of which the second runs outside the monitor. Zero: none is due. */
struct log_list_change {
    struct segment_list list;
    struct segment_list_file file;
    bool is_due;
    bool retracts;
    enum error error; /* Of writing the list. */
};

/* Notes that the seal of a finished segment has changed. The next write stores it. */
void log_list_outdate(struct log *log);

/* A retraction has all seals. Growth leaves out those that a long list's file is known to have. */
void log_list_begin(struct log *log, bool retracts, struct log_list_change *ret_change);
/* Growth waits out a shortage. A retraction that cannot write the list removes it. */
enum error log_list_run(const struct file_place *place, struct log_list_change *change);
void log_list_end(struct log *log, struct log_list_change *change);

/* Stores growth at once, without a sync (blocks). After a failure the next change writes it. */
void log_list_store(struct log *log);
/* The same where no seal has changed, but for the last. */
void log_list_update(struct log *log);

/* The same at the opening. A crash may have taken bytes that the old list names, so the new one
 * goes to stable storage with the next sync, before the recovery point can pass them. */
enum error log_list_renew(struct log *log, bool had_list, bool is_clean);

/* log_list_store with a sync, and with its error. */
enum error log_list_sync(struct log *log);

/* Retracts all that the log no longer has (blocks). Segments [first, first + count) are about to
 * change: the first stays listed without a seal, and the others go. */
enum error log_list_retract(struct log *log, uint32_t first, uint32_t count);

/* Retracts the start and all segments (blocks). */
enum error log_list_clear(struct log *log);

/* The sum of the leader epochs of the offsets from `from` up to `to`. */
uint32_t log_epochs_sum(const struct log *log, int64_t from, int64_t to);

#endif
