/* SPDX-License-Identifier: Apache-2.0 */
/* The questions of a lookup. Each has a private copy of its segment's state, so the log goes on
 * while another thread reads. An answer is found again by its segment and by the log's count of
 * cuts: nobody finds one that was read while a file was truncated, replaced or deleted. */
#include "log/lookup.h"

#include "base/assertion.h"
#include "base/disk_wait.h"
#include "base/memory.h"
#include "base/table.h"
#include "log/check/segment_check.h"
#include "log/check/shared_checks.h"
#include "log/log_state.h"

#include <string.h>

enum {
    PATIENT_ROUNDS = 6,
    QUICK_QUESTIONS_MAX = 64, /* More are for the pool: the asking thread serves sockets too. */
    CHECKED_BYTES_PER_WEIGHT = 32 << 10,
    CHECKED_BYTES_MAX = 16 << 20, /* In one round, because other readers may wait for its end. */
    SHARED_WAITS_MAX = 8, /* A reader that has waited so often for others checks for itself. */
};

/* Hashed as bytes: it has no padding. */
struct asked_key {
    uint64_t segment;
    int64_t value;
    int64_t start_offset;
    uint32_t cuts;
    uint32_t kind;
};

struct asked {
    struct asked_key key;
    UT_hash_handle hh;
    struct list link;        /* In `open` until it is answered. */
    struct segment *segment; /* Counted: its file stays open, and its address its own. */
    struct segment copy;
    bool borrows_file;
    bool was_growing; /* The segment was not visible to its end. */
    struct question question;
    struct gap_list gaps;       /* A copy of the question's, until it is answered. */
    struct epoch_entry *epochs; /* A copy of the question's. */
    bool is_learned;            /* The segment has the results of the copy's checks. */
    bool is_sharing;            /* The segment knows of `check`. */
    struct running_check check;
    struct answer answer;
    enum error error;
    uint8_t copied[]; /* Index entries that are not in their files, and the directory's name. */
};

struct log_questions {
    struct asked *all;
    struct list open;
    uint32_t weight;        /* Of the open ones. */
    uint64_t checked_bytes; /* The same. */
    uint32_t shared_waits;
    struct work work;
    struct executor *executor;
    bool is_running;           /* Another thread owns the open ones. */
    struct log_lookup *lookup; /* While running; NULL: it has ended meanwhile. */
};

/* ---- one question ---- */

static size_t pending_bytes(const struct sparse_index *index)
{
    return (size_t)index->pending_count * index->entry_bytes;
}

static uint8_t *index_copy(struct sparse_index *copy, const struct sparse_index *index, uint8_t *at)
{
    *copy = *index;
    copy->file = NULL;
    copy->pending = at;
    if (index->pending_count > 0)
        memcpy(at, index->pending, pending_bytes(index));
    return at + pending_bytes(index);
}

static struct asked *asked_new(struct segment *segment)
{
    size_t name_bytes = strlen(segment->place.directory) + 1;
    size_t index_bytes = pending_bytes(&segment->offsets) + pending_bytes(&segment->times) +
                         pending_bytes(&segment->lines);
    struct asked *asked =
        memory_allocate(sizeof *asked + (segment->is_piece ? 0 : index_bytes) + name_bytes);
    if (asked == NULL)
        return NULL;
    struct segment *copy = &asked->copy;
    asked->segment = segment_ref(segment);
    asked->borrows_file = segment->file != NULL;
    asked->error = ERROR_PENDING;
    copy->place = segment->place;
    copy->file = segment->file;
    copy->size_bytes = segment->size_bytes;
    copy->next_offset = segment->next_offset;
    copy->text_bytes = segment->text_bytes;
    copy->aborted = segment->aborted;
    copy->aborted.entries = (struct packed_table){0};
    copy->headers = segment->headers;
    copy->has_gaps = segment->has_gaps;
    copy->holes = segment->holes;
    copy->hole_count = segment->hole_count;
    copy->largest_timestamp = segment->largest_timestamp;
    copy->largest_timestamp_offset = segment->largest_timestamp_offset;
    copy->largest_timestamp_known = segment->largest_timestamp_known;
    uint8_t *at = asked->copied;
    if (segment->is_piece) { /* A piece's indexes never change; the reference keeps them. */
        copy->offsets = segment->offsets;
        copy->times = segment->times;
        copy->lines = segment->lines;
    } else {
        at = index_copy(&copy->offsets, &segment->offsets, at);
        at = index_copy(&copy->times, &segment->times, at);
        at = index_copy(&copy->lines, &segment->lines, at);
    }
    copy->place.directory = memcpy(at, segment->place.directory, name_bytes);
    return asked;
}

static void asked_file_close(struct asked *asked)
{
    if (!asked->borrows_file)
        storage_close(asked->copy.file);
    asked->copy.file = NULL;
}

static void asked_free(struct asked *asked)
{
    ASSERT(!asked->is_sharing);
    asked_file_close(asked);
    memory_free(asked->epochs);
    gap_list_done(&asked->gaps);
    memory_free((void *)asked->answer.bytes.data);
    segment_unref(asked->segment);
    memory_free(asked);
}

/* Files are closed at once: one request may ask thousands of logs. False: it needs the disk, and
 * is as it was before. */
static bool asked_run(struct asked *asked, bool may_wait)
{
    struct segment before = asked->copy;
    if (!may_wait)
        disk_wait_forbid();
    enum error error = question_answer(&asked->copy, &asked->question, &asked->answer);
    bool is_cold = disk_wait_allow();
    storage_close(asked->copy.offsets.file);
    storage_close(asked->copy.times.file);
    storage_close(asked->copy.lines.file);
    if (is_cold || asked->question.kind != QUESTION_FILE)
        asked_file_close(asked);
    if (is_cold) {
        memory_free((void *)asked->answer.bytes.data);
        asked->answer = (struct answer){0};
        asked->copy = before;
        return false;
    }
    asked->error = error;
    gap_list_done(&asked->gaps);
    return true;
}

static void asked_drop(struct log_questions *questions, struct asked *asked)
{
    HASH_DELETE(hh, questions->all, asked);
    asked_free(asked);
}

/* False: out of memory. */
static bool question_copy(struct asked *asked, const struct question *question)
{
    asked->question = *question;
    if (question->epochs.count > 0) {
        size_t size = question->epochs.count * sizeof *asked->epochs;
        asked->epochs = memory_allocate_raw(size);
        if (asked->epochs == NULL)
            return false;
        asked->question.epochs.entries = memcpy(asked->epochs, question->epochs.entries, size);
    }
    asked->question.gaps = &asked->gaps;
    asked->question.gap_first = 0;
    for (uint32_t i = 0; i < question->gap_count; i++) {
        struct text_gap gap = gap_list_at(question->gaps, question->gap_first + i);
        asked->gaps.segment_base = gap.run.segment_base;
        if (gap_list_add(&asked->gaps, &gap.run, gap.marker_offset) != ERROR_NONE)
            return false;
    }
    return true;
}

/* ---- asking ---- */

bool log_lookup_is_patient(const struct log_lookup *lookup)
{
    return lookup == NULL || lookup->rounds < PATIENT_ROUNDS;
}

static bool is_growing(const struct log *log, const struct segment *segment)
{
    return segment->place.base_offset >= log->visible.segment->place.base_offset;
}

/* The segment has grown behind a search that found nothing. While it is the last one searched, the
 * old answer is that of a moment ago. Once a later one is searched too, records would be skipped.
 */
static bool is_outdated(const struct log *log, const struct asked *asked,
                        const struct question *question, const struct log_lookup *lookup)
{
    return asked->error == ERROR_NOT_FOUND && asked->question.limit != question->limit &&
           (log_lookup_is_patient(lookup) || asked->was_growing != is_growing(log, asked->segment));
}

/* A piece has no clock. Its checks count while it is open. */
static int64_t now_ms(const struct log *log)
{
    return log->executor == NULL ? 0 : executor_monotonic_ms(log->executor);
}

static void findings_take(struct log *log, struct asked *asked)
{
    if (asked->is_learned || asked->error == ERROR_PENDING)
        return;
    asked->is_learned = true;
    if (segment_checks_learn(asked->segment, &asked->copy, now_ms(log)))
        log_list_outdate(log);
    asked->copy.is_suspect |= asked->error == ERROR_STORAGE;
    int64_t offset = log_suspect_offset(log, &asked->copy);
    /* If a rebuild has failed, the next check of the files retries it, and not every read. */
    bool is_news = asked->copy.is_suspect || !asked->segment->is_reported ||
                   asked->question.kind == QUESTION_FILES;
    if (offset >= 0 && is_news && !asked->segment->distrusted && log->suspects != NULL)
        log->suspects(log->watcher, offset);
}

/* True once for a piece whose cached file has failed. The question is then asked again, so that
 * there is another attempt, in which the source replaces the file. */
static bool piece_distrust(const struct asked *asked)
{
    bool has_failed = asked->error == ERROR_CORRUPT_MESSAGE || asked->error == ERROR_STORAGE;
    if (!asked->segment->is_piece || asked->segment->distrusted || !has_failed)
        return false;
    asked->segment->distrusted = true;
    return true;
}

static uint64_t check_position(const struct question *question)
{
    return (uint64_t)question->value + question->passed_bytes;
}

static void weight_add(struct log_questions *questions, const struct segment *segment,
                       const struct question *question)
{
    enum question_kind kind = question->kind;
    bool may_sum = segment->headers.state == SUM_UNCHECKED && segment->size_bytes > 1 << 20 &&
                   (segment->has_gaps || kind == QUESTION_GAP);
    bool may_scan = kind == QUESTION_TIMESTAMP || kind == QUESTION_NEWEST ||
                    kind == QUESTION_LAST || kind == QUESTION_RECORD || kind == QUESTION_FILES ||
                    may_sum || segment_index_has_failed(segment);
    uint64_t bytes = kind == QUESTION_SOUND ? question->limit - check_position(question) : 0;
    questions->checked_bytes += bytes;
    questions->weight +=
        may_scan ? QUICK_QUESTIONS_MAX + 1 : 1 + (uint32_t)(bytes / CHECKED_BYTES_PER_WEIGHT);
}

static struct asked_key key_of(const struct log *log, const struct segment *segment,
                               const struct question *question)
{
    return (struct asked_key){(uintptr_t)segment, question->value, question->start_offset,
                              log->cuts, question->kind};
}

bool log_has_asked(const struct log *log, const struct segment *segment,
                   const struct question *question, const struct log_lookup *lookup)
{
    struct asked_key key = key_of(log, segment, question);
    struct asked *asked = NULL;
    if (lookup->questions != NULL)
        HASH_FIND(hh, lookup->questions->all, &key, sizeof key, asked);
    return asked != NULL;
}

static enum error ask(struct log *log, struct segment *segment, const struct question *question,
                      struct log_lookup *lookup, struct asked **ret_asked)
{
    ASSERT(!log_lookup_is_waiting(lookup));
    if (lookup->questions == NULL) {
        lookup->questions = memory_new(sizeof *lookup->questions);
        list_init(&lookup->questions->open);
    }
    struct log_questions *questions = lookup->questions;
    struct asked_key key = key_of(log, segment, question);
    struct asked *asked = NULL;
    HASH_FIND(hh, questions->all, &key, sizeof key, asked);
    if (asked != NULL && !is_outdated(log, asked, question, lookup) && !piece_distrust(asked)) {
        *ret_asked = asked;
        findings_take(log, asked);
        return asked->error;
    }
    if (asked != NULL)
        asked_drop(questions, asked);
    if (question->kind == QUESTION_SOUND && questions->checked_bytes >= CHECKED_BYTES_MAX)
        return ERROR_PENDING;

    segment_checks_expire(segment, now_ms(log));
    asked = asked_new(segment);
    if (asked == NULL)
        return ERROR_OUT_OF_MEMORY;
    asked->key = key;
    asked->was_growing = is_growing(log, segment);
    if (question_copy(asked, question))
        HASH_ADD(hh, questions->all, key, sizeof key, asked);
    if (asked->hh.tbl == NULL) {
        asked_free(asked);
        return ERROR_OUT_OF_MEMORY;
    }
    list_push(&questions->open, &asked->link);
    weight_add(questions, segment, question);
    return ERROR_PENDING;
}

enum error log_ask(struct log *log, struct segment *segment, struct question question,
                   struct log_lookup *lookup, struct answer *ret_answer)
{
    struct asked *asked;
    if (lookup == NULL) {
        segment_checks_expire(segment, now_ms(log));
        enum error error = question_answer(segment, &question, ret_answer);
        (void)segment_checks_learn(segment, segment, now_ms(log));
        return error;
    }
    enum error error = ask(log, segment, &question, lookup, &asked);
    if (error == ERROR_NONE)
        *ret_answer = asked->answer;
    return error;
}

enum error log_ask_file(struct log *log, struct segment *segment, struct log_lookup *lookup)
{
    struct asked *asked;
    if (lookup == NULL || segment->file != NULL)
        return segment_wake(segment);
    enum error error = ask(log, segment, &(struct question){.kind = QUESTION_FILE}, lookup, &asked);
    if (error != ERROR_NONE)
        return error;
    segment_file_adopt(segment, asked->copy.file);
    asked->copy.file = NULL;
    return ERROR_NONE;
}

/* ---- sharing checks ---- */

/* Offers the open checks to other readers, and drops those that another reader is running. Returns
 * the waiters of such a check; NULL: none was dropped. Only a lookup that waits can share, because
 * only its answers are sure to come back into the monitor. */
static struct list *checks_share(struct log_questions *questions, bool is_urgent)
{
    struct list *awaited = NULL;
    list_each_safe(struct asked, asked, &questions->open, link) {
        const struct question *question = &asked->question;
        if (!question->is_shared)
            continue;
        asked->check = (struct running_check){.position = check_position(question),
                                              .limit = question->limit,
                                              .stamp = question->stamp,
                                              .is_urgent = is_urgent};
        struct running_check *other = shared_checks_find(asked->segment, &asked->check);
        if (other == NULL || questions->shared_waits == SHARED_WAITS_MAX) {
            shared_check_begin(asked->segment, &asked->check);
            asked->is_sharing = true;
            continue;
        }
        awaited = &other->waiters;
        list_remove(&asked->link);
        asked_drop(questions, asked);
    }
    return awaited;
}

/* Ends the shared checks that have their answers, and all if the lookup has ended. */
static void checks_publish(struct log_questions *questions)
{
    for (struct asked *asked = questions->all; asked != NULL; asked = asked->hh.next) {
        if (!asked->is_sharing || (asked->error == ERROR_PENDING && questions->lookup != NULL))
            continue;
        struct sound_end end = {asked->answer.position, asked->answer.offset, asked->check.limit};
        bool has_passed = asked->error == ERROR_NONE && !asked->copy.is_suspect &&
                          end.position > asked->check.position;
        shared_check_end(asked->segment, &asked->check, has_passed ? &end : NULL,
                         questions->executor);
        asked->is_sharing = false;
    }
}

/* ---- waiting ---- */

static void questions_answer(struct log_questions *questions, bool may_wait)
{
    list_each_safe(struct asked, other, &questions->open, link) {
        if (!asked_run(other, may_wait))
            return;
        list_remove(&other->link);
    }
    questions->weight = 0;
    questions->checked_bytes = 0;
}

static void questions_try(struct work *work)
{
    questions_answer(container_of(work, struct log_questions, work), false);
}

static void questions_run(struct work *work)
{
    questions_answer(container_of(work, struct log_questions, work), true);
}

static void questions_free(struct log_questions *questions)
{
    while (questions->all != NULL)
        asked_drop(questions, questions->all);
    memory_free(questions);
}

static void lookup_resume(struct task *task)
{
    struct log_lookup *lookup = container_of(task, struct log_lookup, task);
    void (*again)(struct log_lookup *) = lookup->again;
    lookup->again = NULL;
    again(lookup);
}

static void questions_done(struct work *work)
{
    struct log_questions *questions = container_of(work, struct log_questions, work);
    checks_publish(questions);
    if (questions->lookup != NULL && !list_empty(&questions->open)) {
        *work = (struct work){.run = questions_run, .done = questions_done};
        executor_work_as(questions->executor,
                         questions->lookup->is_urgent ? WORK_URGENT : WORK_COLD, work);
        return;
    }
    questions->is_running = false;
    if (questions->lookup == NULL)
        questions_free(questions);
    else
        lookup_resume(&questions->lookup->task);
}

static bool has_open_questions(const struct log_lookup *lookup)
{
    return lookup->questions != NULL && !list_empty(&lookup->questions->open);
}

bool log_lookup_is_pending(const struct log_lookup *lookup)
{
    ASSERT(!log_lookup_is_waiting(lookup));
    return lookup->awaited != NULL || has_open_questions(lookup);
}

bool log_lookup_wait(struct log_lookup *lookup, struct executor *executor,
                     void (*again)(struct log_lookup *lookup))
{
    if (!log_lookup_is_pending(lookup))
        return false;
    struct log_questions *questions = lookup->questions;
    struct list *awaited = lookup->awaited;
    lookup->awaited = NULL;
    lookup->again = again;
    lookup->task.run = lookup_resume;
    list_init(&lookup->task.link);
    struct list *shared = questions == NULL ? NULL : checks_share(questions, lookup->is_urgent);
    if (shared != NULL && !has_open_questions(lookup)) {
        questions->shared_waits++;
        questions->weight = 0;
        questions->checked_bytes = 0;
        list_push(shared, &lookup->task.link);
        return true;
    }
    lookup->rounds++;
    if (!has_open_questions(lookup)) {
        list_push(awaited, &lookup->task.link);
        return true;
    }
    questions->is_running = true;
    questions->lookup = lookup;
    questions->executor = executor;
    questions->work = (struct work){.run = questions_try, .done = questions_done};
    if (questions->weight <= QUICK_QUESTIONS_MAX)
        executor_write(executor, &questions->work);
    else
        executor_work_as(executor, WORK_LOG, &questions->work);
    return true;
}

void log_lookup_answer(struct log_lookup *lookup)
{
    ASSERT(lookup->awaited == NULL);
    ASSERT(has_open_questions(lookup));
    lookup->rounds++;
    questions_answer(lookup->questions, true);
}

bool log_lookup_answer_cached(struct log_lookup *lookup)
{
    ASSERT(lookup->awaited == NULL);
    ASSERT(has_open_questions(lookup));
    lookup->rounds++;
    questions_answer(lookup->questions, false);
    return !has_open_questions(lookup);
}

void log_lookup_end(struct log_lookup *lookup)
{
    struct log_questions *questions = lookup->questions;
    if (log_lookup_is_waiting(lookup))
        list_remove(&lookup->task.link);
    if (questions != NULL && questions->is_running)
        questions->lookup = NULL;
    else if (questions != NULL)
        questions_free(questions);
    *lookup = (struct log_lookup){0};
}
