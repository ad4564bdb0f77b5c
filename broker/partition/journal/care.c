/* SPDX-License-Identifier: Apache-2.0 */
/* Decides how large the journal is, and sees to it that no record stays in it for long.
 *
 *   a record is written --> its file is closed and flushed --> spare --> overwritten, or erased
 *
 * The journal does not learn what is deleted. Every record leaves it, so no way of deleting can be
 * missed. Under load new records overwrite the old ones in time, and erasing costs nothing. */
#include "partition/journal/internal.h"

enum {
    LOOK_MS = 1000,
    FIRST_LOOK_MS = 100, /* The start has the disk first. */
    RETRY_MS = 10000,
    FREE_SPACE_PART = 16,
    OWN_DISK_SPACE_PART = 2,
    IDLE_FILE_PART = 4, /* An idle node syncs less than this part of a file between two looks. */
    /* The ring is made ready for so many times the bytes of its busiest period. */
    LOAD_PERIOD_MS = 15000,
    LOAD_FACTOR = 8,
    SHRINK_MS = 3600000,  /* The ring shrinks when no load has needed half of it for so long. */
    MEMORY_FILES_MAX = 8, /* A flush costs nothing in memory, so a larger ring gains nothing. */
    QUIET_FLUSH_PART = 8, /* An idle node is flushed if more than this part of the ring is live. */
    /* A pause leaves so many live files for a replay, and more where a flush takes many syncs. */
    QUIET_LIVE_FILES = 2,
    QUIET_PINS_PER_FILE = 32,
    /* A file is flushed at this age. That costs a sync for each pin, so many pins wait longer. */
    LIVE_MS = 15000,
    LIVE_MS_PER_PIN = 10,
    LIVE_MS_MAX = 45000,
    /* Records are erased at these ages. The manual promises five minutes. */
    ERASE_IDLE_MS = 10000,
    ERASE_BUSY_MS = 120000,
    ERASE_CALM_MS = 180000,
    ERASE_URGENT_MS = 240000,
};

static int64_t now_ms(const struct partition_table *table)
{
    return executor_monotonic_ms(table->options.executor);
}

static uint64_t synced_bytes(const struct journal *journal)
{
    return journal->figures.journaled_bytes + journal->figures.in_place_bytes;
}

static bool load_is_light(const struct journal *journal)
{
    return synced_bytes(journal) - journal->care.looked_bytes <=
           journal->ring.file_bytes / IDLE_FILE_PART;
}

bool care_is_idle(const struct partition_table *table)
{
    return table->journal.care.was_light && load_is_light(&table->journal) &&
           !table->flush.under_way;
}

/* ---- the size ---- */

/* The present load would like a ring of `files`. */
static void need_note(struct partition_table *table, uint32_t files)
{
    struct journal_ring *ring = &table->journal.ring;
    struct journal_care *care = &table->journal.care;
    if (files > care->files_peak)
        care->files_peak = files;
    if (2 * care->files_peak < ring->mark.file_count) {
        if (now_ms(table) - care->needed_ms < SHRINK_MS)
            return;
        care->files_ready =
            care->files_peak > JOURNAL_FILES_FIRST ? care->files_peak : JOURNAL_FILES_FIRST;
        ring->files_wanted = JOURNAL_FILES_FIRST;
        if (care->files_ready < ring->files_limit)
            ring->files_limit = care->files_ready;
    }
    care->needed_ms = now_ms(table);
    care->files_peak = 0;
}

static void load_note(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    struct journal_care *care = &journal->care;
    uint64_t files =
        (journal->figures.journaled_bytes - care->period_bytes) / journal->ring.file_bytes;
    /* A ring that is too small sends most of a burst in place, so the last second counts whole. */
    uint64_t recent = (synced_bytes(journal) - care->looked_bytes) / journal->ring.file_bytes;
    uint32_t ready = ring_bounded(&journal->ring, LOAD_FACTOR * (files > recent ? files : recent));
    if (files >= JOURNAL_FILES_FIRST && ready > care->files_ready &&
        !journal->ring.storage->is_in_memory)
        care->files_ready = ready;
    need_note(table, ready);
    care->was_light = load_is_light(journal);
    care->looked_bytes = synced_bytes(journal);
    /* A period does not end inside a short burst, which it would count as two. */
    if (now_ms(table) - care->period_ms < (care->was_light ? 1 : 2) * (int64_t)LOAD_PERIOD_MS)
        return;
    care->period_ms = now_ms(table);
    care->period_bytes = journal->figures.journaled_bytes;
}

/* How many files the disk can spare, including the `held` ones. */
static uint32_t files_allowed(const struct partition_table *table, uint32_t held)
{
    const struct journal_ring *ring = &table->journal.ring;
    struct storage_space space;
    if (ring->file_bytes == 0 || storage_space(ring->storage, &space) != ERROR_NONE)
        return ring_bounded(ring, held);
    uint64_t count = (space.free_bytes / ring->file_bytes + held) /
                     (journal_has_own_disk(table) ? OWN_DISK_SPACE_PART : FREE_SPACE_PART);
    if (ring->storage->is_in_memory && count > MEMORY_FILES_MAX)
        count = MEMORY_FILES_MAX;
    if (count >= JOURNAL_FILES_FIRST)
        return ring_bounded(ring, count);
    /* A ring of one file could not turn, and would keep its records. */
    return ring->mark.file_count > 0 ? JOURNAL_FILES_FIRST : 0;
}

static void space_note(struct partition_table *table)
{
    struct journal_ring *ring = &table->journal.ring;
    struct journal_care *care = &table->journal.care;
    uint32_t count = ring->mark.file_count, allowed = files_allowed(table, count);
    unsigned refusals = storage_full_count(ring->storage);
    if (count <= ring->files_limit)
        ring->files_limit = ring->files_max;
    /* A quota does not show in the free space. */
    if (refusals != care->refusals)
        allowed = ring->files_wanted = care->files_ready = JOURNAL_FILES_FIRST;
    care->refusals = refusals;
    /* The margin keeps a ring at its bound from growing and shrinking by turns. */
    if (count > allowed + allowed / 8 && allowed < ring->files_limit)
        ring->files_limit = allowed;
}

static bool is_shrinking(const struct journal_ring *ring)
{
    return ring->mark.file_count > ring->files_limit;
}

static bool shrink_consider(struct partition_table *table)
{
    struct journal_ring *ring = &table->journal.ring;
    if (!is_shrinking(ring))
        return false;
    uint32_t count = ring_files_needed(ring);
    if (count < ring->mark.file_count)
        chore_shrink(table, count);
    return table->journal.chore.is_under_way;
}

static uint32_t files_aim(const struct partition_table *table, bool is_idle)
{
    const struct journal_ring *ring = &table->journal.ring;
    uint32_t count = ring->mark.file_count, aim = ring->files_wanted;
    if (is_idle && table->journal.care.files_ready > aim)
        aim = table->journal.care.files_ready;
    if (aim <= count || is_shrinking(ring))
        return count;
    uint32_t allowed = files_allowed(table, count);
    return aim < allowed ? aim : allowed;
}

static bool grow_consider(struct partition_table *table)
{
    if (table->journal.has_failed ||
        files_aim(table, care_is_idle(table)) <= table->journal.ring.mark.file_count)
        return false;
    chore_grow(table);
    return true;
}

/* ---- old records ---- */

struct erasure {
    struct journal_file *file;
    int64_t written_ms;
    bool is_spare;
};

/* A live file has old records only behind the end of its present turn. */
static void oldest_find(struct journal_ring *ring, struct list *files, struct erasure *oldest)
{
    list_each(struct journal_file, file, files, link) {
        bool is_spare = files == &ring->spare;
        if (file != ring_active(ring) && journal_file_oldest_ms(file) <= oldest->written_ms &&
            file->used_bytes > (is_spare ? JOURNAL_BLOCK_BYTES : file->turn_bytes))
            *oldest = (struct erasure){file, journal_file_oldest_ms(file), is_spare};
    }
}

static bool erase_consider(struct partition_table *table, int64_t age_ms)
{
    struct journal_ring *ring = &table->journal.ring;
    int64_t before_ms = now_ms(table) - age_ms;
    struct erasure oldest = {.written_ms = before_ms};
    oldest_find(ring, &ring->spare, &oldest);
    oldest_find(ring, &ring->live, &oldest);
    if (oldest.file == NULL)
        return false;
    bool is_whole = oldest.is_spare && oldest.file->turn_ms <= before_ms;
    chore_erase(table, oldest.file, is_whole ? JOURNAL_BLOCK_BYTES : oldest.file->turn_bytes);
    return true;
}

/* A flush in a pause makes room for the next burst, and shortens the start after a crash. It writes
 * little once the logs were written back, so then it need not wait until the node is idle. */
static bool pause_wants_flush(const struct partition_table *table)
{
    const struct journal_ring *ring = &table->journal.ring;
    if (!pacer_is_quiet(&table->pacer))
        return false;
    if (care_is_idle(table) && ring->live_count > ring->mark.file_count / QUIET_FLUSH_PART)
        return true;
    return list_empty(&table->flush.dirty) &&
           ring->live_count > QUIET_LIVE_FILES + ring->pin_count / QUIET_PINS_PER_FILE;
}

static void live_files_release(struct partition_table *table)
{
    struct journal_ring *ring = &table->journal.ring;
    const struct journal_file *active = ring_active(ring);
    if (active == NULL)
        return;
    int64_t age_ms = LIVE_MS + LIVE_MS_PER_PIN * (int64_t)ring->pin_count;
    int64_t before_ms = now_ms(table) - (age_ms < LIVE_MS_MAX ? age_ms : LIVE_MS_MAX);
    ring->must_turn = (active->has_entries && active->turn_ms <= before_ms) ||
                      active->index >= ring->files_limit || ring->position == ring->file_bytes;
    journal_release(table);
    if (ring->live_count > 1 && !table->flush.under_way &&
        (journal_file_at(ring->live.next)->turn_ms <= before_ms || is_shrinking(ring) ||
         pause_wants_flush(table)))
        flush_start(table);
}

/* ---- the next chore ---- */

uint32_t care_urgency(const struct partition_table *table)
{
    const struct journal *journal = &table->journal;
    if (is_shrinking(&journal->ring) || journal->ring.mark.file_count < JOURNAL_FILES_FIRST ||
        journal->chore.kind == CHORE_SHRINK)
        return PACE_URGENT;
    if (journal->chore.kind == CHORE_GROW)
        return PACE_CALM;
    int64_t age_ms = now_ms(table) - journal_file_oldest_ms(journal->chore.erasing);
    if (age_ms <= ERASE_CALM_MS)
        return PACE_CALM;
    return (uint32_t)(PACE_URGENT * (age_ms - ERASE_CALM_MS) / (ERASE_URGENT_MS - ERASE_CALM_MS));
}

static bool reuse_consider(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    uint32_t count = log_directory_kept_journal(table->options.directory)->count;
    if (count == 0)
        return false;
    journal->care.files_ready = ring_bounded(&journal->ring, count);
    chore_reuse(table, files_allowed(table, count));
    return true;
}

void care_consider(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    if (table->closing)
        return;
    if (!timer_running(&journal->care.timer) && journal->ring.file_bytes > 0)
        executor_timer_start(table->options.executor, &journal->care.timer, LOOK_MS);
    if (journal->chore.is_under_way || journal->is_rewriting ||
        uuid_is_zero(&log_directory_identity(table->options.directory)->cluster_id))
        return;
    /* A full disk may be why the last chore has failed, so shrinking does not wait. */
    if ((journal->chore.kind != CHORE_SHRINK || list_empty(&journal->chore.files)) &&
        shrink_consider(table))
        return;
    if (now_ms(table) < journal->care.retry_ms || chore_repeat(table) || reuse_consider(table) ||
        erase_consider(table, ERASE_BUSY_MS) || grow_consider(table))
        return;
    if (care_is_idle(table))
        (void)erase_consider(table, ERASE_IDLE_MS);
    if (journal->ring.mark.file_count == 0) /* Otherwise each sync would ask for the free space. */
        journal->care.retry_ms = now_ms(table) + RETRY_MS;
}

void care_chore_ended(struct partition_table *table, enum error error)
{
    struct journal *journal = &table->journal;
    struct journal_ring *ring = &journal->ring;
    ring->cannot_begin = error != ERROR_NONE && ring->mark.file_count == 0;
    if (error != ERROR_NONE)
        journal->care.retry_ms = now_ms(table) + RETRY_MS;
    /* The load that asked for more files has left the journal. */
    if (sync_choice_saves_bandwidth(&journal->choice))
        ring->files_wanted = JOURNAL_FILES_FIRST;
    care_consider(table);
}

static void look(struct timer *timer)
{
    struct partition_table *table = container_of(timer, struct partition_table, journal.care.timer);
    if (table->journal.ring.mark.file_count > 0 && !table->closing) {
        load_note(table);
        space_note(table);
        journal_note_idle(table);
        live_files_release(table);
    } else {
        table->journal.care.refusals = storage_full_count(table->journal.ring.storage);
    }
    care_consider(table);
}

void care_init(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    list_init(&journal->chore.files);
    if (journal->ring.storage == NULL)
        return;
    journal->care.timer.fire = look;
    journal->care.period_ms = journal->care.needed_ms = now_ms(table);
    journal->care.refusals = storage_full_count(journal->ring.storage);
    if (log_directory_kept_journal(table->options.directory)->count > 0)
        executor_timer_start(table->options.executor, &journal->care.timer, FIRST_LOOK_MS);
}

void care_done(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    executor_timer_stop(table->options.executor, &journal->care.timer);
    list_each_safe(struct journal_file, file, &journal->chore.files, link)
        journal_file_free(file);
    if (journal->ring.mark.file_count == 0)
        return;
    load_note(table);
    log_directory_kept_journal(table->options.directory)->count = files_aim(table, true);
}
