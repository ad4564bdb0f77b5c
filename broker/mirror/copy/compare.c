/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the source still has the copy's records, before anything is appended to them.
 *
 * Leader epochs reveal most losses. But a source that comes back on an old disk may write other
 * records under the same offsets and epochs. So the last batch is fetched again. Unless it is the
 * same, a binary search finds the last common record and the first contradiction:
 *
 *   log start        agreed              differs             log end
 *       |   common     |  no common record  |  the source lacks it  |
 *
 * Compaction leaves the range in the middle, and may hide a fork in it. So a tally reads on in the
 * source, until every key of that range has a newer record. */
#include "mirror/copy/scan.h"

#include "base/account.h"
#include "base/numbers.h"
#include "base/report.h"
#include "catalog/fork_note.h"
#include "mirror/missed.h"

#include <stdio.h>

enum {
    PROBE_SPARE_BYTES = 4096,
    /* A deposed leader that is cut off from its controller answers for about this long. */
    DEPOSED_MS = 10000,
    /* More keys are tallied in shares, each with a scan of its own. */
    KEY_BYTES = 130,
    SHORT_KEYS_MAX = 1 << 14, /* When memory is short. */
    TALLY_KEYS_MIN = 256,
    TALLY_KEYS_MAX = 1 << 19,
    NODE_KEYS_MAX = 1 << 21,
    SHARES_MAX = 1 << 12
};

static void probe_end(struct copying *copying)
{
    puller_leave(copying);
    copying_step_soon(copying);
}

/* A round that is under way ends first. */
static void scan_end(struct copying *copying)
{
    struct scan *scan = copying->comparison.scan;
    if (scan == NULL || scan->is_running)
        return;
    copying->copier->tallied_keys -= scan->options.keys_max;
    account_give(ACCOUNT_COPIES, (size_t)scan->options.keys_max * KEY_BYTES);
    scan_free(scan);
    copying->comparison.scan = NULL;
}

void compare_again(struct copying *copying, int64_t differs)
{
    scan_end(copying);
    copying->comparison.state = COMPARISON_DUE;
    copying->comparison.differs = differs < 0 ? 0 : differs;
    copying->source_start = copying->source_stable = copying->heard_ms = -1;
    probe_end(copying);
}

/* An empty batch may have been made here, with an epoch that the source does not know there. */
int32_t compare_epoch_of(const struct batch_header *header)
{
    return header->record_count == 0 && !batch_has_producer(header) ? -1 : header->leader_epoch;
}

/* Compaction may remove an epoch's last batches. A replica that copies the log afterwards gives
 * their offsets to another epoch, and then reports a divergence. So the records decide, wherever
 * both sides may have one below `end`. */
static bool ignores_epochs(const struct copying *copying, int64_t end)
{
    return partition_config(copying->partition)->compacted &&
           copying->offsets.log_start_offset < end && copying->comparison.source_start < end;
}

/* ---- the search ---- */

/* The first batch at or behind `offset`, which may have to come from the bucket. */
enum error compare_own_read(struct copying *copying, int64_t offset,
                            struct batch_header *ret_header)
{
    struct log *log = copying_log(copying);
    struct log_slice found;
    struct slice bytes;
    *ret_header =
        (struct batch_header){.base_offset = offset, .leader_epoch = log_epoch_at(log, offset)};
    enum error error = log_read(log, offset, 1, true, LOG_READ_END, &copying->lookup, &found);
    if (error != ERROR_NONE || found.size == 0)
        return error;
    found.size = BATCH_HEADER_BYTES;
    error = log_slice_bytes(log, &found, &copying->lookup, &bytes);
    if (error == ERROR_NONE)
        error = batch_header_peek(bytes.data, bytes.size, ret_header);
    ret_header->bytes = NULL;
    log_slice_release(&found);
    return error;
}

static bool probe_make(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    const struct batch_header *own = &comparison->own;
    int64_t offset = comparison->tries_last
                         ? comparison->searched - 1
                         : comparison->agreed + (comparison->searched - comparison->agreed) / 2;
    enum error error = compare_own_read(copying, offset, &comparison->own);
    if (error != ERROR_NONE) {
        if (error != ERROR_PENDING)
            copying_fail_locally(copying, error);
        return false;
    }
    comparison->tries_last = false;
    if (own->base_offset >= comparison->searched) { /* The copy has no record in between. */
        comparison->searched = offset;
        copying_step_soon(copying);
        return false;
    }
    if (batch_last_offset(own) + 1 >= copying->offsets.log_end_offset)
        comparison->last_epoch = compare_epoch_of(own);
    comparison->offset = own->base_offset > offset ? own->base_offset : offset;
    copying->asked.fetch_offset = comparison->offset;
    copying->asked.last_fetched_epoch =
        ignores_epochs(copying, comparison->offset + 1) ? -1 : compare_epoch_of(own);
    copying->asked.partition_max_bytes = own->size < COPYING_FETCH_BYTES
                                             ? (int32_t)own->size + PROBE_SPARE_BYTES
                                             : COPYING_FETCH_BYTES;
    return true;
}

static void search_judge(struct copying *copying, const struct scan *scan)
{
    struct comparison *comparison = &copying->comparison;
    bool is_over = scan->overlap.differs >= 0 || scan->position >= comparison->searched;
    if (!is_over && scan->overlap.agreed < 0)
        return;
    if (scan->overlap.differs >= 0)
        comparison->differs = scan->overlap.differs;
    if (scan->overlap.agreed >= 0)
        comparison->agreed = scan->overlap.agreed;
    if (is_over)
        comparison->searched = scan->from < comparison->differs ? scan->from : comparison->differs;
    scan_end(copying);
}

/* ---- the tally ---- */

static void share_begin(struct copying *copying, uint32_t share, uint32_t share_count)
{
    struct scan *scan = copying->comparison.scan;
    scan->options.share = share;
    scan->options.share_count = share_count;
    scan->stage = SCAN_READS;
    scan_seek(scan, copying->comparison.agreed);
    tally_free(scan->tally);
    scan->tally = tally_new(&scan->options);
}

static void round_judge(struct scan *scan);

static void tally_begin(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    struct executor *executor = copying->copier->broker->executor;
    int64_t keys = 2 * (comparison->differs - comparison->agreed) + TALLY_KEYS_MIN;
    int64_t fitting = (int64_t)account_share(ACCOUNT_COPIES) / 2 / KEY_BYTES;
    uint32_t keys_max = (uint32_t)smaller(keys, clamp(fitting, SHORT_KEYS_MAX, TALLY_KEYS_MAX));
    uint32_t others = copying->copier->tallied_keys;
    if (others > 0 && others + keys_max > smaller(fitting, NODE_KEYS_MAX)) {
        copying_step_in(copying, COPYING_POLL_MS);
        return;
    }
    comparison->scan = scan_new(copying, comparison->agreed, round_judge);
    copying->copier->tallied_keys += keys_max;
    account_add(ACCOUNT_COPIES, (size_t)keys_max * KEY_BYTES);
    comparison->scan->options =
        (struct tally_options){.limit = comparison->differs,
                               .keys_max = keys_max,
                               .is_compacted = partition_config(copying->partition)->compacted,
                               .seed.low = executor_random(executor)};
    comparison->scan->options.seed.high = executor_random(executor);
    share_begin(copying, 0, 1);
    copying_step_soon(copying);
}

/* Whether a tombstone may have come and expired on the source without being copied. */
static bool may_have_missed_tombstones(struct copying *copying)
{
    const struct partition_config *config = partition_config(copying->partition);
    int64_t away_ms = copier_now_ms(copying->copier) - copying->caught_up_ms;
    if (!copying->has_caught_up) /* Another leader may have copied the records. */
        away_ms = executor_wall_clock_ms(copying->copier->broker->executor) -
                  copying->comparison.newest_ms;
    struct mirror_missed missed = mirror_missed_of(copying->copier->broker->catalog,
                                                   &copying->name.topic_id, copying->name.index);
    return config->compacted && (away_ms > config->log.delete_retention_ms ||
                                 copying->noted.remark[0] != '\0' || missed.compacted_ms != 0);
}

static void tally_end(struct copying *copying, enum tally_result result)
{
    struct comparison *comparison = &copying->comparison;
    bool is_forked = comparison->differs < copying->offsets.log_end_offset;
    scan_end(copying);
    comparison->is_tallied = true;
    if (result == TALLY_AGREES)
        return;
    if (!is_forked && result == TALLY_UNREADABLE)
        comparison->doubt = "the source has compacted them, and some are too large to compare";
    else if (!is_forked && result == TALLY_KEEPS && may_have_missed_tombstones(copying))
        comparison->doubt = "the source has lost or deleted some of their keys";
    else
        comparison->differs = comparison->agreed;
}

static void tally_judge(struct copying *copying, struct scan *scan)
{
    const struct tally_options *options = &scan->options;
    int64_t start = copying->offsets.log_start_offset;
    if (scan->error == ERROR_TOO_LARGE && options->share_count < SHARES_MAX) {
        share_begin(copying, 0, 2 * options->share_count);
    } else if (scan->error == ERROR_TOO_LARGE) {
        tally_end(copying, TALLY_UNREADABLE);
    } else if (!scan->is_complete) {
        return;
    } else if (scan->result != TALLY_AGREES && scan->stage == SCAN_READS) {
        /* A new leader's high watermark may lag behind the newer records. One more answer tells. */
        scan->stage = SCAN_CONFIRMS_END;
    } else if (scan->result == TALLY_DELETES) {
        /* Before a tombstone expires, compaction removes every older record of its key. */
        scan->stage = SCAN_LOOKS_BACK;
        tally_close(scan->tally);
        scan_seek(scan, copying->comparison.source_start > start ? copying->comparison.source_start
                                                                 : start);
    } else if (scan->result == TALLY_AGREES && options->share + 1 < options->share_count) {
        share_begin(copying, options->share + 1, options->share_count);
    } else {
        tally_end(copying, scan->result);
    }
}

/* ---- scans ---- */

static void round_judge(struct scan *scan)
{
    struct copying *copying = scan->copying;
    if (copying->comparison.state != COMPARISON_RUNS || copying->has_changed)
        scan_end(copying);
    else if (scan->error != ERROR_NONE && scan->error != ERROR_TOO_LARGE)
        copying_fail_locally(copying, scan->error);
    else if (scan->tally == NULL)
        search_judge(copying, scan);
    else
        tally_judge(copying, scan);
}

/* True: the source is to be asked. */
static bool scan_go_on(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    struct scan *scan = comparison->scan;
    if (scan_needs_source(scan)) {
        comparison->own = (struct batch_header){.base_offset = scan->position, .leader_epoch = -1};
        copying->asked.fetch_offset = comparison->offset = scan->position;
        copying->asked.last_fetched_epoch = -1;
        copying->asked.partition_max_bytes = SCAN_BYTES;
        return true;
    }
    int64_t source_end =
        scan->theirs_end > copying->source_end ? scan->theirs_end : copying->source_end;
    bool ends_at_limit = scan->stage == SCAN_LOOKS_BACK || source_end < comparison->differs;
    scan->last_offset = ends_at_limit ? comparison->differs : source_end;
    enum error error = scan_round(scan);
    if (error != ERROR_NONE && error != ERROR_PENDING)
        copying_fail_locally(copying, error);
    return false;
}

/* ---- answers ---- */

void compare_batches(struct copying *copying, const struct partition_batches *batches)
{
    struct comparison *comparison = &copying->comparison;
    probe_end(copying);
    if (comparison->scan == NULL && batches != NULL &&
        batches_are_identical(&comparison->own, &batches->facts[0].header)) {
        comparison->agreed = batch_last_offset(&comparison->own) + 1;
        return;
    }
    if (comparison->scan == NULL) {
        comparison->scan = scan_new(copying, comparison->offset, round_judge);
        comparison->scan->limit = comparison->searched;
    }
    if (scan_take(comparison->scan, batches, copying->source_end) != ERROR_NONE)
        copying_fail_locally(copying, ERROR_OUT_OF_MEMORY);
}

void compare_lacks(struct copying *copying, int64_t source_end)
{
    struct comparison *comparison = &copying->comparison;
    int64_t offset = comparison->own.base_offset;
    probe_end(copying);
    if (comparison->scan != NULL && offset >= comparison->differs) {
        (void)scan_take(comparison->scan, NULL, INT64_MAX); /* The tally is at the source's end. */
        comparison->scan->stage = SCAN_CONFIRMS_END;
        return;
    }
    scan_end(copying);
    /* The source cannot have a record of an epoch that it has not reached. */
    if (comparison->own.leader_epoch > copying->route.leader_epoch && comparison->unreached >= 0 &&
        comparison->unreached < source_end)
        source_end = comparison->unreached;
    comparison->tries_last = source_end <= offset;
    comparison->differs = comparison->searched = comparison->tries_last ? source_end : offset;
}

void compare_diverges(struct copying *copying, int64_t source_end)
{
    int64_t end = copying->asked.fetch_offset;
    if (!copying_is_verified(copying))
        compare_lacks(copying, source_end);
    else if (ignores_epochs(copying, end))
        compare_again(copying, INT64_MAX);
    else
        compare_again(copying, source_end < end ? source_end : end - 1);
}

void compare_starts(struct copying *copying, int64_t source_start)
{
    struct comparison *comparison = &copying->comparison;
    scan_end(copying);
    comparison->source_start = source_start;
    if (comparison->agreed < source_start)
        comparison->agreed = source_start;
    probe_end(copying);
}

/* ---- the verdict ---- */

static void loss_found(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    int32_t epoch = copying->route.leader_epoch, own_epoch = log_epoch_latest(copying_log(copying));
    int64_t now_ms = copier_now_ms(copying->copier);
    if (comparison->lost_since_ms == 0)
        comparison->lost_since_ms = now_ms;
    /* An epoch that is far ahead is this cluster's own, from the time when the topic was open. */
    if (epoch >= 0 && epoch < own_epoch && own_epoch - epoch < MIRRORED_EPOCH_LEAD / 2 &&
        now_ms - comparison->lost_since_ms < DEPOSED_MS)
        copying_fail(copying, "the source's leader epoch has gone back to %d", epoch);
    else
        copying_stop(
            copying, comparison->differs,
            "the source lacks the records from offset %lld to %lld, which this cluster has",
            (long long)comparison->differs, (long long)copying->offsets.log_end_offset - 1);
}

/* The copy goes on. The note keeps the doubt for the switch, until a rewind. */
static void doubt_note(struct copying *copying)
{
    struct mirrored_partition note = {.state = MIRRORED_COPYING};
    (void)snprintf(note.remark, sizeof note.remark,
                   "the records from offset %lld to %lld may differ from the source's, because %s: "
                   "topicfs mirror rewind copies the partition anew",
                   (long long)copying->comparison.agreed,
                   (long long)copying->offsets.log_end_offset - 1, copying->comparison.doubt);
    copying_note(copying, &note);
    if (copying->is_busy)
        progress_report(copying, REPORT_WARNING, "mirror_records_missed", note.remark);
}

/* Whether an adopted log has records below the source's start, and no common record behind them.
 * The source may never have had them, so following its start would delete the only copy. */
static bool is_uncomparable(struct copying *copying)
{
    const struct partition_offsets *offsets = &copying->offsets;
    return copying->noted.is_uncompared &&
           offsets->log_start_offset < copying->comparison.differs &&
           copying->comparison.source_start >= copying->comparison.differs;
}

/* Moves comparison.differs to the fork that the adoption has noted. False: there is no note, or
 * the log ends or differs before that offset, and so has lost records since. */
static bool noted_fork_take(struct copying *copying)
{
    struct fork_note fork;
    if (!fork_note_find(copying->copier->broker->catalog, &copying->name.topic_id,
                        copying->name.index, &fork) ||
        fork.offset > copying->comparison.differs)
        return false;
    copying->comparison.differs = fork.offset;
    return true;
}

static void comparison_begin(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    struct log *log = copying_log(copying);
    int64_t end = copying->offsets.log_end_offset;
    int64_t differs = comparison->differs < end ? comparison->differs : end;
    *comparison = (struct comparison){.state = COMPARISON_RUNS,
                                      .agreed = copying->offsets.log_start_offset,
                                      .searched = differs,
                                      .differs = differs,
                                      .tries_last = true,
                                      .unreached = -1,
                                      .last_epoch = -1,
                                      .source_start = -1,
                                      .lost_since_ms = comparison->lost_since_ms};
    if (end == 0)
        return;
    int32_t epoch;
    /* A log whose records are all deleted still knows its last epoch. */
    comparison->last_epoch = log_epoch_latest(log);
    comparison->newest_ms = log_newest_timestamp(log);
    if (copying->route.leader_epoch >= 0)
        log_epoch_end(log, copying->route.leader_epoch, &epoch, &comparison->unreached);
}

/* False: the comparison is under way, or the partition stops. */
static bool comparison_agrees(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    if (comparison->agreed < comparison->differs && !comparison->is_tallied)
        tally_begin(copying);
    else if (is_uncomparable(copying) && !noted_fork_take(copying))
        copying_stop(copying, copying->offsets.log_start_offset,
                     "the source starts at offset %lld, so it is not known whether it ever had "
                     "this cluster's records before that",
                     (long long)comparison->source_start);
    else if (comparison->differs < copying->offsets.log_end_offset)
        loss_found(copying);
    else if (comparison->doubt != NULL && copying->noted.remark[0] == '\0')
        doubt_note(copying);
    else
        return true;
    return false;
}

bool compare_next(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    if (comparison->state == COMPARISON_DUE)
        comparison_begin(copying);
    if (comparison->state == COMPARISON_RUNS) {
        if (comparison->scan != NULL)
            return scan_go_on(copying);
        if (comparison->agreed < comparison->searched)
            return probe_make(copying);
        if (!comparison_agrees(copying))
            return false;
        comparison->state = COMPARISON_AGREED;
        copying->asked.last_fetched_epoch =
            ignores_epochs(copying, copying->offsets.log_end_offset) ? -1 : comparison->last_epoch;
    }
    copying->asked.fetch_offset = copying->offsets.log_end_offset;
    copying->asked.partition_max_bytes = COPYING_FETCH_BYTES;
    return true;
}
