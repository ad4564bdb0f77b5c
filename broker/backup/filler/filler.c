/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the questions of repairs, one at a time. They come every few seconds while a hole lasts,
 * so three pauses spare the bucket: after a vain search, after an answer that has repaired nothing,
 * and after an error of the bucket. */
#include "backup/filler/filler.h"

#include "backup/filler/search.h"
#include "base/assertion.h"
#include "base/backoff.h"
#include "base/table.h"
#include "log/repair/log_gaps.h"
#include "partition/repair/loss.h"
#include "partition/repair/peer_read.h"

enum {
    LACKS_MAX = 4096,
    LACK_MS_MIN = 30000, /* A round may have been under way, or an object may be put back. */
    LACK_MS_MAX = 1800000,
    PAUSE_MS_MIN = 500,
    REPEAT_MS_MAX = 600000,
    OUTAGE_MS_MAX = 30000,
    CACHES_MAX = 16, /* So many repairs run on a node. */
    CACHE_MS = 10000,
    FORGET_MS = 600000
};

struct rest {
    int64_t pause_ms, until_ms;
};

/* A damaged replica that asks. */
struct asker {
    struct partition *partition; /* Counted; the key. */
    UT_hash_handle hh;
    struct peer_read *read; /* NULL: no question is open. */
    struct list link;       /* In `waiting`, or alone. */
    int64_t asked_ms;
    /* The rest holds for this epoch and generation, and has been learnt since `since_ms`. */
    int32_t leader_epoch;
    struct uuid generation;
    int64_t since_ms;
    struct log_missing *lacks;
    uint32_t lack_count;
    struct rest lacks_rest;
    struct loss_extent loss;           /* It changes when the repair makes progress. */
    int64_t served_offset, served_end; /* Of the last answer with batches. */
    struct rest repeat;
    struct uuid bad_id;
    struct search_cache cache;
    struct list cache_link; /* In `caches`, or alone. */
    int64_t searched_ms;
};

struct filler {
    struct partition_peers seam;
    struct backup *backup;
    struct executor *executor;
    struct procedure procedure;
    struct asker *askers;
    struct list waiting;
    struct list caches; /* The one that was used last is the last. */
    uint32_t cache_count;
    struct search_checkpoint shared;
    struct rest outage;
    struct timer timer; /* Runs while there are askers. */
};

static void rest_begin(struct rest *rest, int64_t now_ms, int64_t least_ms, int64_t most_ms)
{
    rest->pause_ms = backoff_next(rest->pause_ms, least_ms, most_ms);
    rest->until_ms = now_ms + rest->pause_ms;
}

static void outage_end(struct filler *filler)
{
    if (filler->outage.pause_ms > 0)
        backup_trouble(filler->backup, BACKUP_JOB_READS, NULL);
    filler->outage = (struct rest){0};
}

/* ---- askers ---- */

static void cache_drop(struct filler *filler, struct asker *asker)
{
    filler->cache_count -= !list_empty(&asker->cache_link);
    list_remove(&asker->cache_link);
    search_cache_clear(&asker->cache);
}

static void cache_use(struct filler *filler, struct asker *asker)
{
    filler->cache_count += list_empty(&asker->cache_link);
    list_remove(&asker->cache_link);
    list_push(&filler->caches, &asker->cache_link);
    if (filler->cache_count > CACHES_MAX)
        cache_drop(filler, container_of(filler->caches.next, struct asker, cache_link));
}

/* NULL: out of memory. */
static struct asker *asker_get(struct filler *filler, struct partition *partition)
{
    struct asker *asker = NULL;
    HASH_FIND(hh, filler->askers, &partition, sizeof(struct partition *), asker);
    if (asker != NULL)
        return asker;
    asker = memory_new(sizeof *asker);
    *asker = (struct asker){.partition = partition, .leader_epoch = INT32_MIN};
    list_init(&asker->link);
    list_init(&asker->cache_link);
    HASH_ADD(hh, filler->askers, partition, sizeof(struct partition *), asker);
    if (asker->hh.tbl == NULL) {
        memory_free(asker);
        return NULL;
    }
    (void)partition_ref(partition);
    if (!timer_running(&filler->timer))
        executor_timer_start(filler->executor, &filler->timer, CACHE_MS);
    return asker;
}

static void asker_free(struct filler *filler, struct asker *asker)
{
    ASSERT(asker->read == NULL);
    HASH_DELETE(hh, filler->askers, asker);
    cache_drop(filler, asker);
    partition_unref(asker->partition);
    memory_free(asker->lacks);
    memory_free(asker);
}

static void upkeep(struct timer *timer)
{
    struct filler *filler = container_of(timer, struct filler, timer);
    int64_t now_ms = executor_monotonic_ms(filler->executor);
    struct asker *asker, *next;
    HASH_ITER(hh, filler->askers, asker, next)
    {
        if (asker->read != NULL || now_ms - asker->searched_ms < CACHE_MS)
            continue;
        cache_drop(filler, asker);
        if (partition_deleted(asker->partition) || partition_damage(asker->partition) < 0 ||
            now_ms - asker->asked_ms > FORGET_MS)
            asker_free(filler, asker);
    }
    if (!procedure_is_running(&filler->procedure) && now_ms - filler->shared.used_ms >= CACHE_MS)
        search_checkpoint_clear(&filler->shared);
    if (filler->askers != NULL)
        executor_timer_start(filler->executor, timer, CACHE_MS);
    else
        outage_end(filler);
}

/* Forgets what is out of date. */
static void asker_review(struct filler *filler, struct asker *asker, int64_t now_ms)
{
    struct loss_extent loss = loss_extent_of(asker->partition);
    bool is_new = asker->leader_epoch != partition_leader_epoch(asker->partition) ||
                  !uuid_equals(&asker->generation, &filler->backup->generation);
    bool has_changed =
        loss.offset != asker->loss.offset || loss.lost_offsets != asker->loss.lost_offsets;
    if (is_new) {
        cache_drop(filler, asker);
        asker->leader_epoch = partition_leader_epoch(asker->partition);
        asker->generation = filler->backup->generation;
        asker->lacks_rest = (struct rest){0};
    }
    if (is_new || has_changed || (asker->lack_count > 0 && now_ms >= asker->lacks_rest.until_ms)) {
        asker->since_ms = now_ms;
        asker->lack_count = 0;
        asker->loss = loss;
        asker->served_offset = -1;
        asker->repeat = (struct rest){0};
    }
}

/* ---- offsets that the backup lacks ---- */

static void lack_add(struct asker *asker, int64_t offset, int64_t end_offset, int64_t now_ms)
{
    uint32_t count = asker->lack_count;
    if (count == 0 && now_ms >= asker->lacks_rest.until_ms)
        rest_begin(&asker->lacks_rest, now_ms, LACK_MS_MIN, LACK_MS_MAX);
    if (count > 0 && asker->lacks[count - 1].end_offset == offset) {
        asker->lacks[count - 1].end_offset = end_offset;
        return;
    }
    struct log_missing *lacks =
        count < LACKS_MAX ? memory_resize(asker->lacks, (count + 1) * sizeof *lacks) : NULL;
    if (lacks == NULL)
        return; /* It is searched again. */
    asker->lacks = lacks;
    lacks[asker->lack_count++] = (struct log_missing){offset, end_offset};
}

/* The end of the known lack at this offset; 0: none. The sound batches that a hole puts in doubt
 * are not worth a download without the lost ones behind them. */
static int64_t lack_end(const struct asker *asker, int64_t offset)
{
    struct log *log;
    int64_t lost = -1;
    if (asker->lack_count > 0 && partition_log(asker->partition, &log) == ERROR_NONE) {
        struct log_damage hole = log_damage_from(log, offset);
        if (hole.offset >= 0 && hole.offset <= offset)
            lost = log_hole_first(log, offset, hole.end_offset);
    }
    for (uint32_t i = 0; i < asker->lack_count; i++) {
        const struct log_missing *lack = &asker->lacks[i];
        if ((lack->offset <= offset && offset < lack->end_offset) ||
            (lack->offset <= lost && lost < lack->end_offset))
            return lack->end_offset;
    }
    return 0;
}

/* ---- answering ---- */

static enum error paced_search_await(struct procedure *self, struct filler *filler,
                                     struct asker *asker, struct backup_search *search)
{
    int64_t now_ms = executor_monotonic_ms(self->executor);
    asker_review(filler, asker, now_ms);
    if (asker->read->question.is_unsound)
        lack_add(asker, search->offset,
                 asker->served_end > search->offset ? asker->served_end : INT64_MAX, now_ms);
    search->resume_offset = lack_end(asker, search->offset);
    if (search->resume_offset > 0)
        return ERROR_NOT_FOUND;
    bool is_repeated = search->offset <= asker->served_offset;
    if (now_ms < filler->outage.until_ms || (is_repeated && now_ms < asker->repeat.until_ms))
        return ERROR_OFFSET_NOT_AVAILABLE;
    cache_use(filler, asker);
    search->since_ms = asker->since_ms;
    enum error error = backup_search_await(self, search);
    now_ms = asker->searched_ms = executor_monotonic_ms(self->executor);
    if (error == ERROR_NONE) {
        asker->served_offset = search->offset;
        asker->served_end = search->end_offset;
        if (is_repeated)
            rest_begin(&asker->repeat, now_ms, PAUSE_MS_MIN, REPEAT_MS_MAX);
        outage_end(filler);
    } else if (error == ERROR_NOT_FOUND) {
        lack_add(asker, search->offset, search->resume_offset, now_ms);
        outage_end(filler);
    } else if (search->failure.code != ERROR_NONE) {
        rest_begin(&filler->outage, now_ms, PAUSE_MS_MIN, OUTAGE_MS_MAX);
        backup_trouble(filler->backup, BACKUP_JOB_READS, &search->failure);
    }
    return error;
}

static void answer_await(struct procedure *self, struct filler *filler, struct asker *asker)
{
    struct peer_read *read = asker->read;
    ASSERT(read != NULL);
    struct backup_search search = {.backup = filler->backup,
                                   .partition = asker->partition,
                                   .offset = read->question.offset,
                                   .cache = &asker->cache,
                                   .bad_id = &asker->bad_id,
                                   .shared = &filler->shared};
    enum error error =
        partition_deleted(asker->partition) ? ERROR_INTERRUPTED : procedure_error(self);
    if (error == ERROR_NONE)
        error = paced_search_await(self, filler, asker, &search);
    /* The search has compared the epochs, and all saved records are committed. */
    struct peer_answer answer = {
        .end_offset = search.end_offset,
        .high_watermark = search.end_offset,
        .epoch = read->question.epoch,
        .epoch_end_offset = search.end_offset,
        .reach = {.cleaned_offset = search.cleaned_offset, .purged_offset = INT64_MAX},
        .resume_offset = error == ERROR_NOT_FOUND ? search.resume_offset : 0};
    asker->read = NULL;
    read->done(read, error == ERROR_NOT_FOUND ? ERROR_NONE : error, &answer,
               error == ERROR_NONE ? search.batches : SLICE_EMPTY);
    buffer_unref(search.buffer);
}

/* Each question gets its answer, also after a cancel. */
static void filler_run(struct procedure *self)
{
    struct filler *filler = container_of(self, struct filler, procedure);
    for (struct list *link; (link = list_take(&filler->waiting)) != NULL;)
        answer_await(self, filler, container_of(link, struct asker, link));
}

static enum error ask(struct partition_peers *seam, struct peer_read *read)
{
    struct filler *filler = container_of(seam, struct filler, seam);
    if (filler->backup->is_stopped)
        return ERROR_CLOSING;
    struct asker *asker = asker_get(filler, read->partition);
    if (asker == NULL)
        return ERROR_OUT_OF_MEMORY;
    ASSERT(asker->read == NULL && read->question.fills_hole);
    asker->read = read;
    asker->asked_ms = executor_monotonic_ms(filler->executor);
    list_push(&filler->waiting, &asker->link);
    if (!procedure_is_running(&filler->procedure))
        procedure_start(&filler->procedure, filler->executor, filler_run, NULL);
    return ERROR_NONE;
}

/* ---- the part ---- */

/* A node that only reads the bucket cannot tell whether it has this cluster's history. */
static void filler_make(struct backup *backup)
{
    if (backup->bucket->is_read_only)
        return;
    struct filler *filler = backup->filler = memory_new(sizeof *filler);
    *filler = (struct filler){.seam.read = ask,
                              .backup = backup,
                              .executor = backup->broker->executor,
                              .timer.fire = upkeep};
    list_init(&filler->waiting);
    list_init(&filler->caches);
    partition_table_backup(backup->broker->partitions, &filler->seam);
}

static void filler_stop(struct backup *backup)
{
    if (backup->filler == NULL)
        return;
    executor_timer_stop(backup->filler->executor, &backup->filler->timer);
    procedure_cancel(&backup->filler->procedure);
}

static bool filler_idle(const struct backup *backup)
{
    return backup->filler == NULL || !procedure_is_running(&backup->filler->procedure);
}

static void filler_free(struct backup *backup)
{
    struct filler *filler = backup->filler;
    if (filler == NULL)
        return;
    partition_table_backup(backup->broker->partitions, NULL);
    while (filler->askers != NULL)
        asker_free(filler, filler->askers);
    search_checkpoint_clear(&filler->shared);
    memory_free(filler);
    backup->filler = NULL;
}

const struct backup_part filler_part = {
    .make = filler_make, .stop = filler_stop, .idle = filler_idle, .free = filler_free};
