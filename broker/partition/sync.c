/* SPDX-License-Identifier: Apache-2.0 */
/* Syncs in place, for the partitions that cannot use the journal (journal.c). They begin together,
 * in rounds, because the disk is flushed once for those that come at the same time.
 *
 *   append, append, append --> wanted --> round: a sync a partition --> high watermarks --> answers
 *        append, append ...... (while the round runs) .... --> wanted --> round --> ...
 *
 * A round begins when none is under way. One more wait keeps rounds large where the disk is faster
 * than the producers: after a round that answered many, the next one begins when as many wait
 * again, at the latest after ROUND_WAIT_MS. A lone producer never waits for others.
 *
 * While bandwidth is scarce, rounds gather: each commit of the filesystem costs about 24 KiB and 6
 * operations (ext4). The next round then waits for the last one, and for the producers that it has
 * answered. Otherwise they would form two groups that take turns, with a commit for each.
 *
 * How a round syncs depends on how many partitions it has.
 *
 * Few: each file on a thread of its own.
 *
 * TOGETHER_MIN or more: the same, after all of them were written back. What is left to each
 * fdatasync is the journal's commit, which the first one makes for all, and the flush, which the
 * kernel shares among those who wait for one. (8 files, 2 cores, ext4 with a journal: 2 flushes
 * instead of 3 or 4; without a journal each syncs its own inode and little is gained.)
 *
 * ROUND_FULL or more: written back, then the whole storage at once: two or three flushes, whatever
 * the number (5,000 files one by one: 3,500). It also writes what other programs have written to
 * the same disk, which is bounded. For 8 partitions it would be slower than one by one, half the
 * rate: all are answered at the end only, so that producers and disk take turns.
 *
 * No round begins while ROUND_FULL syncs are under way: more of them, one by one, would only queue
 * for the disk, and hold up for seconds the one sync that could be for all.
 *
 * Whose an error is: bytes of one file that cannot be written are its partition's, whoever wrote
 * them; so is its own sync's. A failed sync of the whole storage is that of every partition in the
 * round. Nothing that failed is tried again (base/storage.h). */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/report.h"

enum {
    ROUND_WAIT_MS = 1,
    GATHER_WAIT_MS = 2,     /* For producers. */
    GATHER_BEHIND_MS = 100, /* For the last round. */
    /* Fewer answers than this prove no crowd: waiting for them would only add latency. */
    ROUND_CROWD_MIN = 8,
    TOGETHER_MIN = 4,       /* Partitions. */
    ROUND_FULL = 64,        /* As many as sync_all pays for: see storage_can_sync_all. */
    SYNCS_IN_A_TURN = 2048, /* So many begin, or end, in one stay. */
};

static void sync_run(struct work *work)
{
    struct partition *partition = container_of(work, struct partition, sync_work);
    log_sync_run(partition->sync);
}

/* ---- the choice between the journal and syncs in place ---- */

static bool rounds_gather(const struct partition_table *table)
{
    return sync_choice_saves_bandwidth(&table->journal.choice);
}

void sync_count_append(struct partition *partition)
{
    if (!rounds_gather(partition->table) || partition->journal.load.is_in_place)
        partition->table->round_waiting++;
}

void sync_count_bytes(struct partition *partition, bool is_journaled)
{
    struct partition_journal *own = &partition->journal;
    struct journal *journal = &partition->table->journal;
    uint64_t reach = is_journaled ? own->entry_reach : own->sync_reach;
    uint64_t fresh = reach > own->durable_bytes ? reach - own->durable_bytes : 0;
    own->durable_bytes += fresh;
    /* Otherwise the kernel has written most of the bytes long ago. */
    if (partition->topic->config.durability != PARTITION_FSYNC)
        return;
    if (fresh > 0)
        preallocation_note_sync(partition, is_journaled);
    if (fresh > 0 && (is_journaled || !partition->flushing) && !partition_is_copy(partition))
        pacer_note_sync(&partition->table->pacer,
                        is_journaled ? journal->begun_ns : partition->sync_begun_ns);
    struct sync_bytes bytes = {.in_place = fresh, .overhead = own->flushing_bytes};
    if (is_journaled)
        bytes = (struct sync_bytes){.journaled = fresh};
    own->unflushed_bytes += bytes.journaled;
    if (is_journaled)
        flush_note_journaled(partition);
    journal->figures.journaled_bytes += bytes.journaled;
    journal->figures.in_place_bytes += bytes.in_place;
    sync_choice_note(&journal->choice, &own->load, bytes,
                     is_journaled ? journal->begun_ms : partition->sync_begun_ms,
                     executor_monotonic_ms(partition->table->options.executor));
}

void sync_choose(struct partition_table *table)
{
    if (table->journal.flushing_count == 0 && !table->flush.under_way)
        sync_choice_decide(&table->journal.choice);
}

struct sync_figures partition_table_sync_figures(const struct partition_table *table)
{
    struct sync_figures figures = table->journal.figures;
    figures.saves_bandwidth = sync_choice_saves_bandwidth(&table->journal.choice);
    figures.is_flushing = table->flush.under_way;
    figures.budget_bytes = pacer_budget_bytes(&table->pacer);
    figures.budget_waited_us = pacer_budget_waited_us(&table->pacer);
    return figures;
}

/* ---- one partition ---- */

void partition_synced(struct partition *partition)
{
    partition_tell(partition, PARTITION_NEWS_SYNCED);
    if (partition->sheds_when_synced)
        partition_retain_soon(partition);
    partition->sheds_when_synced = false;
    partition_commit(partition);
    /* Records appended during the sync need one of their own: no later append may ask. */
    if (partition->table->closing)
        (void)partition_sync(partition);
    else
        partition_sync_vote(partition);
    partition_wake_waits(partition); /* Whoever asked for the sync. */
}

void sync_finish(struct partition *partition)
{
    struct partition_table *table = partition->table;
    if (partition->lent.log != NULL) {
        loan_sync_ended(partition);
        return; /* sync_resume comes here again. */
    }
    partition->lent.sync_ended = false;
    partition->syncing = false;
    partition->journal.writes_ticket = false;
    table->journal.flushing_count -= partition->journal.flushing_bytes > 0;
    table->works_under_way--;
    if (!partition->flushing && --table->syncs_under_way == 0) {
        table->round_expected = table->round_answers;
        table->round_answers = 0;
        if (rounds_gather(table)) {
            table->round_expected += table->round_waiting;
            executor_timer_stop(table->options.executor, &table->round_timer);
        }
    }
    enum error error = log_sync_end(partition->log, partition->sync);
    if (partition->deleted) {
        partition_discard_log(partition);
    } else if (error != ERROR_NONE) {
        /* The kernel may have thrown the pages away and would call the next sync a success. */
        if (!partition_log_is_stopped(partition))
            partition_report(
                partition, REPORT_ERROR, "sync_failed",
                "error=\"%s\" lost=\"nothing acknowledged\" do=\"check the disk; this replica "
                "takes no writes until it is copied from another, or the node restarts\"",
                error_text(error));
        condition_fail(partition, LOG_FAILED);
        isr_consider(partition);
        queue_revoke(partition, error); /* A log that failed takes no write, begun or not. */
        partition_abandon(partition, error);
    } else {
        /* A write that failed meanwhile may have taken the report of lost pages. */
        if (!log_has_failed(partition->log))
            pin_flush_end(partition);
        sync_count_bytes(partition, false);
        if (partition->syncs_again)
            (void)partition_sync_in_place(partition); /* A failure was reported when it came. */
        partition_synced(partition);
    }
    partition_unref(partition);
}

static void round_consider(struct partition_table *table);

static void sync_done(struct work *work)
{
    struct partition *partition = container_of(work, struct partition, sync_work);
    struct partition_table *table = partition->table;
    sync_finish(partition);
    sync_choose(table);
    round_consider(table);
}

/* `journaled_bytes` are written for the second time. */
static void sync_note_begun(struct partition *partition, bool is_flush, uint64_t journaled_bytes)
{
    struct partition_table *table = partition->table;
    partition->journal.flushing_bytes = journaled_bytes;
    partition->journal.unflushed_bytes -= journaled_bytes;
    table->journal.flushing_count += journaled_bytes > 0;
    partition->flushing = is_flush;
    partition->syncing = true;
    partition->sync_begun_ms = executor_monotonic_ms(table->options.executor);
    partition->sync_begun_ns = executor_monotonic_ns(table->options.executor);
    table->syncs_under_way += !is_flush;
    table->works_under_way++;
}

bool sync_begin(struct partition *partition, bool is_flush)
{
    struct partition_table *table = partition->table;
    ASSERT(!partition->syncing);
    partition->lent.sync_wanted = partition->lent.log != NULL;
    if (partition->log == NULL || partition->deleted || partition_log_is_stopped(partition))
        return false;
    if (!log_sync_begin(partition->log, partition->sync)) {
        if (!log_has_failed(partition->log) && partition->sync->reach.base_offset >= 0)
            pins_release(partition);
        return false;
    }
    if (partition->sync->reach.base_offset >= 0)
        pin_flush_begin(partition);
    partition->journal.writes_ticket = partition->wants_ticket && !table->closing &&
                                       log_sync_lacks_ticket(partition->sync) &&
                                       ring_prepare(table);
    if (partition->journal.writes_ticket)
        log_sync_add_ticket(partition->sync, executor_random(table->options.executor) | 1);
    partition->wants_ticket = false;
    partition->journal.sync_reach = partition->journal.appended_bytes;
    sync_note_begun(partition, is_flush, partition->journal.unflushed_bytes);
    return true;
}

bool sync_begin_write_back(struct partition *partition, uint64_t bytes)
{
    ASSERT(!partition->syncing);
    if (partition->deleted || partition_log_is_stopped(partition) ||
        !log_sync_begin_range(partition->log, bytes, partition->sync))
        return false;
    uint64_t size = partition->sync->range_size, unflushed = partition->journal.unflushed_bytes;
    sync_note_begun(partition, true, size < unflushed ? size : unflushed);
    return true;
}

/* ---- many partitions ---- */

/* No client waits while the node stops. */
static uint32_t syncs_in_a_turn(const struct partition_table *table)
{
    return table->closing ? UINT32_MAX
                          : executor_turn_size(table->options.executor, SYNCS_IN_A_TURN);
}

void sync_write_back_together(struct storage *storage, struct sync_together *together)
{
    together->whole = storage_can_sync_all(storage, together->count);
    list_each(struct partition, member, &together->members, sync_link)
        log_sync_write_back(member->sync, false);
    list_each(struct partition, member, &together->members, sync_link)
        log_sync_write_back(member->sync, true);
    if (!together->whole)
        return;
    enum error error = storage_sync_all(storage);
    list_each(struct partition, member, &together->members, sync_link) {
        if (member->sync->error == ERROR_NONE)
            member->sync->error = error;
        log_sync_conclude(member->sync);
    }
}

static void together_run(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, together.work);
    sync_write_back_together(table->options.storage, &table->together);
}

/* Each member has a sync begun; takes the holds. */
static void members_sync_each(struct partition_table *table, struct list *members)
{
    struct list *link;
    while ((link = list_take(members)) != NULL) {
        struct partition *partition = container_of(link, struct partition, sync_link);
        partition->sync_work = (struct work){.run = sync_run, .done = sync_done};
        executor_work_as(table->options.executor, WORK_SYNC, &partition->sync_work);
    }
}

static void together_done(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, together.work);
    struct list members;
    struct list each;
    list_move(&table->together.members, &members);
    list_init(&each);
    table->together.under_way = false;
    struct list *link;
    while ((link = list_take(&members)) != NULL) {
        struct partition *member = container_of(link, struct partition, sync_link);
        if (table->together.whole || member->sync->error != ERROR_NONE)
            sync_finish(member);
        else
            list_push(&each, link);
    }
    sync_choose(table);
    members_sync_each(table, &each);
    round_consider(table);
}

static void members_sync(struct partition_table *table, struct list *members, uint32_t count)
{
    if (count < TOGETHER_MIN || table->together.under_way) {
        members_sync_each(table, members);
        return;
    }
    list_move(members, &table->together.members);
    table->together.count = count + table->sync_wanted_count;
    table->together.under_way = true;
    table->together.work = (struct work){.run = together_run, .done = together_done};
    executor_work_as(table->options.executor, WORK_SYNC, &table->together.work);
}

/* ---- rounds ---- */

static void round_start(struct partition_table *table)
{
    executor_timer_stop(table->options.executor, &table->round_timer);
    table->round_answers += table->round_waiting;
    table->round_waiting = 0;
    struct list members;
    uint32_t count = 0;
    list_init(&members);
    for (uint32_t left = syncs_in_a_turn(table); left > 0 && table->sync_wanted_count > 0; left--) {
        struct partition *partition =
            container_of(list_take(&table->sync_wanted), struct partition, sync_link);
        table->sync_wanted_count--;
        if (sync_begin(partition, false)) {
            list_push(&members, &partition->sync_link);
            count++;
        } else {
            partition_unref(partition);
        }
    }
    members_sync(table, &members, count);
    if (table->sync_wanted_count > 0)
        executor_next_turn(table->options.executor, &table->round_timer);
}

/* The last round's slowest sync holds up the others no longer than this. */
static void round_timed_out(struct timer *timer)
{
    struct partition_table *table = container_of(timer, struct partition_table, round_timer);
    if (table->syncs_under_way < ROUND_FULL)
        round_start(table);
}

static void round_consider(struct partition_table *table)
{
    if (list_empty(&table->sync_wanted) || table->syncs_under_way >= ROUND_FULL)
        return; /* The next sync that ends asks again. */
    int64_t wait_ms = ROUND_WAIT_MS;
    if (rounds_gather(table))
        wait_ms = table->syncs_under_way == 0 ? GATHER_WAIT_MS : GATHER_BEHIND_MS;
    bool crowd =
        (rounds_gather(table) || table->round_expected >= ROUND_CROWD_MIN) && !table->closing;
    bool complete = !crowd || table->round_waiting >= table->round_expected;
    if (table->syncs_under_way == 0 && complete)
        round_start(table);
    else if (!table->closing && !timer_running(&table->round_timer))
        executor_timer_start(table->options.executor, &table->round_timer, wait_ms);
}

static void round_asked(struct task *task)
{
    round_consider(container_of(task, struct partition_table, round_task));
}

void sync_rounds_init(struct partition_table *table)
{
    list_init(&table->sync_wanted);
    list_init(&table->round_task.link);
    list_init(&table->together.members);
    table->round_task.run = round_asked;
    table->round_timer.fire = round_timed_out;
}

void sync_rounds_stop(struct partition_table *table)
{
    ASSERT(table->closing);
    executor_timer_stop(table->options.executor, &table->round_timer);
    round_consider(table);
    if (list_empty(&table->sync_wanted))
        list_remove(&table->round_task.link);
}

enum error partition_sync_in_place(struct partition *partition)
{
    struct partition_table *table = partition->table;
    if (partition_log_is_stopped(partition))
        return ERROR_STORAGE;
    partition->lent.sync_wanted = partition->lent.log != NULL;
    partition->syncs_again = partition->syncing && partition->flushing;
    if (partition->syncing || partition->log == NULL)
        return ERROR_NONE;
    if (list_empty(&partition->sync_link)) {
        list_push(&table->sync_wanted, &partition->sync_link);
        table->sync_wanted_count++;
        (void)partition_ref(partition);
    }
    /* As a task: appends that come in one go are in one round. */
    if (list_empty(&table->round_task.link))
        executor_post(table->options.executor, &table->round_task);
    return ERROR_NONE;
}

enum error partition_sync(struct partition *partition)
{
    if (!partition_log_is_stopped(partition) && journal_sync(partition))
        return ERROR_NONE;
    partition->wants_ticket = true;
    return partition_sync_in_place(partition);
}

void partition_sync_vote(struct partition *partition)
{
    if (copy_pace_takes(partition))
        return;
    if (partition->log != NULL && partition->topic->config.durability == PARTITION_FSYNC &&
        log_synced_offset(partition->log) < log_end_offset(partition->log))
        (void)partition_sync(partition); /* A failure was reported when it came. */
}

void sync_resume(struct partition *partition)
{
    bool is_wanted = partition->lent.sync_wanted;
    if (partition->lent.sync_ended)
        sync_done(&partition->sync_work);
    if (is_wanted)
        (void)partition_sync(partition); /* A failure was reported when it came. */
}
