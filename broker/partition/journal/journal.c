/* SPDX-License-Identifier: Apache-2.0 */
/* Group commit through the journal: the new bytes of all waiting partitions are one record, and one
 * sync makes them durable.
 *
 *   append, append --> wanted --> a record is written and synced --> high watermarks --> answers
 *        append, append ...... (meanwhile) ...... --> wanted --> the next record --> ...
 *
 * One record is written at a time, so that only the last one can be torn. Copying and summing its
 * entries takes most of the processor time. Under load other threads do that beforehand, in parts.
 *
 * The segments have the same bytes, so a partition that cannot use the journal for any reason is
 * synced in place (sync.c), and loses nothing but time.
 *
 * After a record has failed, the disk may hold any part of it. The journal resumes when a record
 * without entries has been written over it, with the same sequence, and synced. */
#include "partition/journal/internal.h"

#include "base/assertion.h"
#include "base/backoff.h"
#include "base/report.h"
#include "partition/obstacle.h"
#include "partition/prefetch.h"

enum {
    /* More is synced in place: writing it twice costs more than a sync of its own. */
    ENTRY_BYTES_MAX = 512 << 10,
    /* A longer record would keep its first members waiting, while the disk gains little. */
    RECORD_BYTES_MAX = 1 << 20,
    /* A part has so many entries, or that share of a record's bytes. Less is not worth a work. */
    PART_ENTRIES_MIN = 8,
    PART_ENTRIES_MAX = 128,
    PARTS_PER_RECORD = 8,
    /* Below this size, a sync in place writes more for the filesystem than the journal's copy. */
    LARGE_SYNC_BYTES = 24 << 10,
    RETRY_MS = 5000,
    REWRITE_PAUSE_MAX_MS = 64 * RETRY_MS, /* Each attempt reads all live files. */
};

static struct partition *member_at(struct list *link)
{
    return container_of(link, struct partition, journal.link);
}

static int64_t now_ms(const struct partition_table *table)
{
    return executor_monotonic_ms(table->options.executor);
}

/* Takes the caller's hold. */
static void sync_instead(struct partition *partition)
{
    (void)partition_sync_in_place(partition); /* A failure was reported when it came. */
    partition_unref(partition);
}

/* ---- a record ---- */

static void record_run(struct work *work)
{
    struct journal *journal = container_of(work, struct journal, work);
    for (uint32_t i = 0; i < journal->written->part_count; i++)
        journal_record_join(&journal->record, &journal->written->parts[i].copy);
    list_each(struct partition, other, &journal->members, journal.link)
        journal_record_add(&journal->record, &other->journal.entry);
    journal->error = ERROR_NONE;
    if (journal->record.sequence == journal->head.sequence + 1)
        journal->error = journal_head_store(journal->ring.storage, journal->record.id,
                                            journal->ring.file_bytes, journal->head);
    if (journal->error == ERROR_NONE)
        journal->error = journal_record_write(&journal->record, journal->file, journal->position);
}

/* Takes the member's hold. */
static void member_done(struct partition *partition, enum error error)
{
    struct journal_entry *entry = &partition->journal.entry;
    bool is_durable = error == ERROR_NONE && entry->error == ERROR_NONE && partition->log != NULL &&
                      !partition->deleted;
    partition->journal.is_member = false;
    log_journal_end(is_durable ? partition->log : NULL, entry);
    if (is_durable)
        sync_count_bytes(partition, true);
    if (partition->deleted)
        partition_discard_log(partition);
    else if (is_durable)
        partition_synced(partition);
    else
        (void)partition_sync_in_place(partition); /* A failure was reported when it came. */
    partition_unref(partition);
}

static void members_done(struct list *members, enum error error)
{
    struct partition_prefetch group;
    partition_prefetch_begin(&group, PREFETCH_TO_READ);
    list_each(struct partition, other, members, journal.link)
        if (!partition_prefetch_add(&group, other))
            break;
    partition_prefetch_finish(&group);
    for (struct list *link; (link = list_take(members)) != NULL;)
        member_done(member_at(link), error);
}

/* After an error the members are synced in place. */
static void draft_done(struct journal_draft *draft, enum error error)
{
    ASSERT(draft->copying_count == 0);
    for (uint32_t i = 0; i < draft->part_count; i++)
        members_done(&draft->parts[i].members, error);
    draft->size = draft->part_count = 0;
    draft->is_due = false;
}

static void record_start(struct partition_table *table, bool has_appended);

static void pinning_sync(void *context, struct partition *partition)
{
    (void)context;
    if (is_pinning(partition))
        (void)partition_sync_in_place(partition); /* A failure was reported when it came. */
}

static void record_done(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, journal.work);
    struct journal *journal = &table->journal;
    bool has_failed = journal->error != ERROR_NONE;
    ring_note_write(table, journal->record.size);
    if (has_failed)
        journal->resume_ms = now_ms(table) + RETRY_MS;
    else
        ring_advance(&journal->ring, journal->record.size);
    if (has_failed && !journal->has_failed)
        report(REPORT_ERROR, "journal_failed", "",
               "error=\"%s\" lost=nothing do=\"%s; partitions are synced one by one until the "
               "journal can be written again\"",
               error_text(journal->error),
               error_is_shortage(journal->error) ? "free space on the disk" : "check the disk");
    else if (!has_failed && journal->has_failed)
        report(REPORT_NOTICE, "journal_resumed", "", "lost=nothing");
    if (!has_failed)
        witness_note(table, journal->record.sequence);
    journal->has_failed = has_failed;
    draft_done(journal->written, journal->error);
    members_done(&journal->members, journal->error);
    /* A dead disk has taken the only durable copy of their newest records along. */
    if (has_failed && journal_has_own_disk(table))
        partition_table_each(table, pinning_sync, NULL);
    sync_choose(table);
    journal->is_writing = false;
    table->works_under_way--;
    record_start(table, false);
}

bool partition_table_journal_disk_fails(const struct partition_table *table)
{
    const struct journal *journal = &table->journal;
    return (journal->has_failed || journal->ring.cannot_begin) && journal_has_own_disk(table);
}

static bool is_paused(const struct journal *journal)
{
    return journal->has_failed || journal->is_rewriting;
}

/* Fills the partition's entry. False: the journal is not for it now. */
static bool entry_begin(struct partition *partition)
{
    const struct journal *journal = &partition->table->journal;
    size_t size_max = journal->ring.file_bytes / 4;
    return !is_paused(journal) && !partition->table->closing && !partition->deleted &&
           partition->log != NULL && log_journal_qualifies(partition->log) &&
           log_journal_begin(partition->log,
                             size_max < ENTRY_BYTES_MAX ? size_max : ENTRY_BYTES_MAX,
                             &partition->journal.entry);
}

/* The first waiting partition that can use the journal, with its entry begun; NULL: none. */
static struct partition *candidate_begin(struct journal *journal)
{
    while (!list_empty(&journal->wanted)) {
        struct partition *partition = member_at(journal->wanted.next);
        if (entry_begin(partition))
            return partition;
        list_remove(&partition->journal.link);
        sync_instead(partition);
    }
    return NULL;
}

/* The record may go into a later file than the pinned one. A pin holds those too. */
static void member_add(struct list *members, struct partition *partition)
{
    list_remove(&partition->journal.link);
    list_push(members, &partition->journal.link);
    partition->journal.is_member = true;
    partition->journal.entry_reach = partition->journal.appended_bytes;
    pin_take(partition);
}

/* ---- parts ---- */

static void part_run(struct work *work)
{
    struct draft_part *part = container_of(work, struct draft_part, work);
    list_each(struct partition, other, &part->members, journal.link)
        journal_part_add(&part->copy, &other->journal.entry);
}

static void part_done(struct work *work)
{
    struct partition_table *table = container_of(work, struct draft_part, work)->table;
    table->journal.next->copying_count--;
    table->works_under_way--;
    record_start(table, false);
}

/* A draft must fit into an empty file, and leaves the rest of the last one unused. */
static size_t draft_room(const struct journal *journal)
{
    return journal->ring.file_bytes / 4 - JOURNAL_RECORD_HEADER_BYTES;
}

/* Later parts are larger, so that the parts suffice for a record of small entries. */
static bool part_is_worthwhile(struct journal *journal)
{
    uint64_t bytes = 0, count = 0;
    if (journal->next->part_count == DRAFT_PARTS_MAX || is_paused(journal) ||
        ring_active(&journal->ring) == NULL)
        return false;
    list_each(struct partition, other, &journal->wanted, journal.link) {
        bytes += other->journal.appended_bytes - other->journal.durable_bytes;
        if (++count == PART_ENTRIES_MIN + journal->next->part_count ||
            bytes >= draft_room(journal) / PARTS_PER_RECORD)
            return true;
    }
    return false;
}

/* Moves waiting partitions into a new part of the next record. NULL: none fits. */
static struct draft_part *part_take(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    struct journal_draft *draft = journal->next;
    struct draft_part *part = &draft->parts[draft->part_count];
    size_t enough = draft->size + 2 * draft_room(journal) / PARTS_PER_RECORD;
    *part =
        (struct draft_part){.work = {.run = part_run, .done = part_done},
                            .table = table,
                            .copy.bytes = draft->bytes + JOURNAL_RECORD_HEADER_BYTES + draft->size};
    list_init(&part->members);
    for (uint32_t count = 0; count < PART_ENTRIES_MAX && draft->size < enough; count++) {
        struct partition *partition = candidate_begin(journal);
        if (partition == NULL)
            break;
        size_t grown = draft->size + journal_entry_bytes(&partition->journal.entry);
        if (grown > draft_room(journal)) {
            log_journal_end(NULL, &partition->journal.entry);
            break;
        }
        member_add(&part->members, partition);
        draft->size = grown;
    }
    return list_empty(&part->members) ? NULL : part;
}

/* A thread that has just appended copies one part itself: its cache still has the bytes. */
static void parts_start(struct partition_table *table, bool has_appended)
{
    struct journal *journal = &table->journal;
    struct draft_part *part;
    while (part_is_worthwhile(journal) && (part = part_take(table)) != NULL) {
        journal->next->part_count++;
        journal->next->copying_count++;
        table->works_under_way++;
        if (has_appended)
            executor_write(table->options.executor, &part->work);
        else
            executor_work_as(table->options.executor, WORK_SYNC, &part->work);
        has_appended = false;
    }
}

/* Finds room for the draft, and adds waiting partitions while they fit. False: no record is to be
 * written. */
static bool members_take(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    size_t size = JOURNAL_RECORD_HEADER_BYTES + journal->next->size, room = 0;
    if (journal->next->size > 0 && !is_paused(journal))
        room = ring_room(table, size, journal->record.sequence + 1);
    if (room < size) {
        draft_done(journal->next, ERROR_DISK_FULL);
        size = JOURNAL_RECORD_HEADER_BYTES;
    } else if (part_is_worthwhile(journal)) {
        return true; /* They become a part of the record after this one. */
    }
    for (struct partition *partition; (partition = candidate_begin(journal)) != NULL;) {
        size_t grown = size + journal_entry_bytes(&partition->journal.entry);
        bool is_first = size == JOURNAL_RECORD_HEADER_BYTES;
        if (is_first)
            room = ring_room(table, grown, journal->record.sequence + 1);
        if (grown <= room && grown <= journal->record_room) {
            member_add(&journal->members, partition);
            size = grown;
            continue;
        }
        log_journal_end(NULL, &partition->journal.entry);
        if (!is_first || ring_can_free(&journal->ring))
            return true;
        list_remove(&partition->journal.link);
        sync_instead(partition);
    }
    /* If the draft found the ring full, a record without entries frees files for the next. */
    return size > JOURNAL_RECORD_HEADER_BYTES ||
           (!is_paused(journal) && !table->closing && ring_can_free(&journal->ring));
}

/* ---- the entries of logs that have failed ---- */

static void rewrite_run(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, journal.work);
    table->journal.error = journal_rewrite(table->options.storage, &table->journal.rewrite);
}

static void rewrite_leave(void *journal, struct partition *partition)
{
    if (partition->journal.is_rewritten && ((struct journal *)journal)->error == ERROR_NONE)
        pins_release(partition);
    partition->journal.is_rewritten = false;
}

static void rewrite_done(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, journal.work);
    struct journal *journal = &table->journal;
    partition_table_each(table, rewrite_leave, journal);
    memory_free(journal->rewrite.tickets);
    if (journal->error == ERROR_NONE) {
        journal->rewrite_pause_ms = RETRY_MS;
    } else {
        report(REPORT_WARNING, "journal_held", "",
               "error=\"%s\" partitions=%u lost=nothing do=\"check the disk; partitions are synced "
               "one by one while the journal is full\"",
               error_text(journal->error), journal->rewrite.ticket_count);
        journal->rewrite_after_ms = now_ms(table) + journal->rewrite_pause_ms;
        journal->rewrite_pause_ms =
            backoff_next(journal->rewrite_pause_ms, RETRY_MS, REWRITE_PAUSE_MAX_MS);
    }
    journal->is_writing = journal->is_rewriting = false;
    table->works_under_way--;
}

/* Without `tickets` it only counts. A sync or write under way could take the rewrite's error. */
static void rewrite_join(void *context, struct partition *partition)
{
    struct journal_rewrite *rewrite = context;
    if (!pin_is_stuck(partition) || partition->syncing || queue_is_busy(partition))
        return;
    if (rewrite->tickets != NULL) {
        rewrite->tickets[rewrite->ticket_count] = partition->journal.entry.ticket;
        partition->journal.is_rewritten = true;
    }
    rewrite->ticket_count++;
}

/* The logs stay failed. Their acknowledged bytes become durable in place, so the ring can turn. */
static void rewrite_consider(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    struct journal_rewrite *rewrite = &journal->rewrite;
    if (!journal->ring.is_held || journal->has_failed || table->closing ||
        now_ms(table) < journal->rewrite_after_ms)
        return;
    journal->ring.is_held = false; /* The next flush looks again. */
    *rewrite = (struct journal_rewrite){.files = journal->ring.storage,
                                        .mark = journal->ring.mark,
                                        .last_sequence = journal->record.sequence};
    partition_table_each(table, rewrite_join, rewrite);
    if (rewrite->ticket_count > 0)
        rewrite->tickets = memory_allocate_array(rewrite->ticket_count, sizeof *rewrite->tickets);
    if (rewrite->tickets == NULL)
        return;
    rewrite->ticket_count = 0;
    partition_table_each(table, rewrite_join, rewrite);
    journal->is_writing = journal->is_rewriting = true;
    (void)members_take(table); /* Those who wait are synced in place. */
    journal->work = (struct work){.run = rewrite_run, .done = rewrite_done};
    table->works_under_way++;
    executor_work_as(table->options.executor, WORK_SYNC, &journal->work);
}

/* ---- the next work ---- */

static bool resumption_is_due(const struct partition_table *table)
{
    return table->journal.has_failed && !table->closing &&
           now_ms(table) >= table->journal.resume_ms;
}

static void record_write(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    journal->is_writing = true;
    journal->written = journal->next;
    journal->next = &journal->drafts[journal->next == journal->drafts];
    journal->record.bytes = journal->written->bytes;
    journal->record.summed_size = journal->record.body_crc = 0;
    journal->record.id = journal->ring.mark.id;
    if (!journal->has_failed)
        journal->record.sequence++;
    journal->record.live_from = ring_live_from(&journal->ring);
    journal->record.size = JOURNAL_RECORD_HEADER_BYTES;
    const struct journal_file *active = ring_active(&journal->ring);
    journal->file = active->file;
    journal->head = (struct journal_head){active->index, active->first_sequence};
    journal->position = journal->ring.position;
    journal->begun_ns = executor_monotonic_ns(table->options.executor);
    journal->work = (struct work){.run = record_run, .done = record_done};
    if (!journal->has_failed && !sync_choice_saves_bandwidth(&journal->choice))
        table->round_waiting = 0; /* These appends do not wait for a round in place. */
    table->works_under_way++;
    executor_work_as(table->options.executor, WORK_SYNC, &journal->work);
}

static void record_start(struct partition_table *table, bool has_appended)
{
    struct journal *journal = &table->journal;
    if (!journal->next->is_due)
        parts_start(table, has_appended);
    if (journal->is_writing)
        return;
    if (!journal->next->is_due)
        journal->begun_ms = now_ms(table);
    journal->next->is_due = true;
    if (journal->next->copying_count > 0)
        return;
    rewrite_consider(table);
    if (journal->is_writing || (!members_take(table) && !resumption_is_due(table)))
        return;
    record_write(table);
    parts_start(table, false);
}

static void record_asked(struct task *task)
{
    record_start(container_of(task, struct partition_table, journal.task), true);
}

/* ---- asking for one ---- */

/* As a task: appends that come in one go are in one record. */
static void record_ask(struct partition_table *table)
{
    if (list_empty(&table->journal.task.link))
        executor_post(table->options.executor, &table->journal.task);
}

void journal_release(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    if (journal->is_writing)
        return;
    if (!journal->has_failed)
        (void)ring_room(table, 0, journal->record.sequence + 1);
    if (ring_can_free(&journal->ring) || journal->ring.is_held || resumption_is_due(table))
        record_ask(table);
}

void journal_note_idle(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    if (!journal->is_writing && list_empty(&journal->wanted) && table->syncs_under_way == 0 &&
        table->sync_wanted_count == 0)
        sync_choice_note_idle(&journal->choice, now_ms(table));
}

static bool memory_prepare(struct journal *journal)
{
    if (journal->record_memory != NULL)
        return true;
    journal->record_memory = memory_allocate_raw(2 * journal->record_room + JOURNAL_BLOCK_BYTES);
    if (journal->record_memory == NULL)
        return false;
    journal->drafts[0].bytes = journal_align(journal->record_memory);
    journal->drafts[1].bytes = journal->drafts[0].bytes + journal->record_room;
    return true;
}

/* A partition does not wait for its flush, which ends with the last partition in it. */
static bool prefers_in_place(struct partition *partition)
{
    return sync_choice_route(&partition->table->journal.choice, &partition->journal.load) &&
           !(partition->syncing && partition->flushing);
}

bool journal_sync(struct partition *partition)
{
    struct partition_table *table = partition->table;
    struct journal *journal = &table->journal;
    const struct log *log = partition->log;
    journal_note_idle(table);
    if (resumption_is_due(table))
        record_ask(table);
    if (log == NULL || table->closing || is_paused(journal) || !log_journal_qualifies(log))
        return false;
    if (journal->ring.mark.file_count == 0) {
        (void)ring_prepare(table); /* The first attempt may have failed. */
        return false;
    }
    if (log_synced_offset(log) == log_end_offset(log) || !list_empty(&partition->journal.link))
        return true; /* The end of a member's record asks again. */
    if (prefers_in_place(partition) || !memory_prepare(journal))
        return false;
    list_push(&journal->wanted, &partition_ref(partition)->journal.link);
    record_ask(table);
    return true;
}

void journal_init(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    ring_init(table);
    care_init(table);
    journal->record_room =
        journal->ring.file_bytes < RECORD_BYTES_MAX ? journal->ring.file_bytes : RECORD_BYTES_MAX;
    ASSERT(journal->ring.file_bytes / 4 <= journal->record_room);
    /* A small journal is flushed after a few records, so it saves fewer operations. */
    journal->choice.large_bytes =
        (uint64_t)LARGE_SYNC_BYTES * journal->ring.file_bytes / JOURNAL_FILE_BYTES_MAX;
    journal->next = journal->drafts;
    journal->rewrite_pause_ms = RETRY_MS;
    list_init(&journal->wanted);
    list_init(&journal->members);
    list_init(&journal->task.link);
    journal->task.run = record_asked;
}

void journal_done(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    ASSERT(!journal->is_writing && list_empty(&journal->wanted));
    list_remove(&journal->task.link);
    executor_timer_stop(table->options.executor, &journal->witness.timer);
    care_done(table);
    ring_done(table);
    memory_free(journal->record_memory);
}
