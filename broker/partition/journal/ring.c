/* SPDX-License-Identifier: Apache-2.0 */
/* The journal's files as a ring. care.c has them made, erased and removed.
 *
 *   made --> spare --> live --> (its partitions are synced in place) --> retired --> spare ...
 *
 * A partition pins the file of its oldest entry, and with it all later files. When half of the ring
 * is live, the pinning partitions are synced in the background. A partition whose sync fails keeps
 * its pin until journal.c has written its entries again: the journal may hold the only copy. */
#include "partition/journal/internal.h"

#include "base/assertion.h"
#include "base/report.h"

enum {
    /* The ring doubles while half of it fills faster than a calm flush syncs the partitions. */
    FILL_MS_MIN = 3000,
    FILL_MS_PER_PIN = 20,
};

static int64_t now_ms(const struct partition_table *table)
{
    return executor_monotonic_ms(table->options.executor);
}

void ring_init(struct partition_table *table)
{
    struct journal_ring *ring = &table->journal.ring;
    int64_t bytes = table->options.journal_bytes;
    int64_t file_bytes = bytes / 4 / JOURNAL_BLOCK_BYTES * JOURNAL_BLOCK_BYTES;
    list_init(&ring->live);
    list_init(&ring->retired);
    list_init(&ring->spare);
    if (table->options.directory == NULL) /* A mount without a node has no disk. */
        return;
    ring->storage = log_directory_kept_journal(table->options.directory)->storage;
    if (file_bytes < JOURNAL_FILE_BYTES_MIN)
        return;
    ring->file_bytes =
        file_bytes < JOURNAL_FILE_BYTES_MAX ? (uint32_t)file_bytes : JOURNAL_FILE_BYTES_MAX;
    int64_t count = bytes / ring->file_bytes;
    ring->files_max = count < JOURNAL_FILES_MAX ? (uint32_t)count : JOURNAL_FILES_MAX;
    ring->files_limit = ring->files_max;
    ring->files_wanted = JOURNAL_FILES_FIRST;
}

void journal_file_free(struct journal_file *file)
{
    list_remove(&file->link);
    storage_close(file->file);
    memory_free(file);
}

void ring_done(struct partition_table *table)
{
    struct journal_ring *ring = &table->journal.ring;
    if (ring->storage == NULL)
        return;
    struct journal_kept *kept = log_directory_kept_journal(table->options.directory);
    struct list *lists[] = {&ring->live, &ring->retired, &ring->spare};
    for (int i = 0; i < 3; i++) {
        list_each_safe(struct journal_file, file, lists[i], link) {
            kept->used_bytes[file->index] = file->used_bytes;
            journal_file_free(file);
        }
    }
}

/* ---- the size ---- */

bool ring_prepare(struct partition_table *table)
{
    struct journal *journal = &table->journal;
    if (journal->has_failed || journal->ring.file_bytes == 0)
        return false;
    if (journal->ring.mark.file_count == 0)
        care_consider(table);
    return journal->ring.mark.file_count > 0 || journal->chore.is_under_way;
}

uint32_t ring_bounded(const struct journal_ring *ring, uint64_t count)
{
    return count < ring->files_max ? (uint32_t)count : ring->files_max;
}

/* Such a ring could never free a file again if it lost its spare ones. */
static bool has_no_block(const struct journal_ring *ring)
{
    return ring->position == ring->file_bytes;
}

uint32_t ring_files_needed(const struct journal_ring *ring)
{
    const struct list *lists[] = {&ring->live, &ring->retired};
    uint32_t count = has_no_block(ring) ? ring->mark.file_count : ring->files_limit;
    for (int i = 0; i < 2; i++) {
        list_each(struct journal_file, file, lists[i], link)
            if (file->index >= count)
                count = file->index + 1;
    }
    return count;
}

/* ---- turning ---- */

struct journal_file *ring_active(const struct journal_ring *ring)
{
    return list_empty(&ring->live) ? NULL : journal_file_at(ring->live.previous);
}

uint64_t ring_live_from(const struct journal_ring *ring)
{
    return journal_file_at(ring->live.next)->first_sequence;
}

bool pin_needs_flush(struct partition *partition)
{
    struct journal_ring *ring = &partition->table->journal.ring;
    if (!pin_is_stuck(partition))
        return partition->journal.pin != NULL && partition->journal.pin != ring_active(ring);
    ring->is_held = true;
    return false;
}

/* Has the partitions that pin older files synced in the background. */
static void ring_flush(struct partition_table *table)
{
    struct journal_ring *ring = &table->journal.ring;
    int64_t fill_ms = now_ms(table) - journal_file_at(ring->live.next)->turn_ms;
    bool is_soon = fill_ms < FILL_MS_MIN || fill_ms < FILL_MS_PER_PIN * (int64_t)ring->pin_count;
    uint32_t doubled = ring_bounded(ring, 2 * (uint64_t)ring->mark.file_count);
    if (doubled > ring->files_wanted &&
        ((is_soon && !table->journal.choice.is_hurried) || list_empty(&ring->spare))) {
        ring->files_wanted = doubled;
        care_consider(table);
    }
    if (!table->flush.under_way)
        flush_start(table);
}

/* The last block of a file is kept for the record that frees other files. */
static size_t room_left(const struct journal_ring *ring)
{
    uint64_t end = ring->file_bytes - JOURNAL_BLOCK_BYTES;
    return list_empty(&ring->live) || ring->position > end ? 0 : end - ring->position;
}

/* Records that will fill a file go over the oldest ones, which then need no erasing. Otherwise the
 * lowest file is best, because only the highest ones can be given back. NULL: none is spare. */
static struct journal_file *spare_choose(struct journal *journal, bool prefers_used)
{
    struct journal_file *lowest = NULL;
    list_each(struct journal_file, file, &journal->ring.spare, link) {
        if (file == journal->chore.erasing ||
            (file->index >= journal->ring.files_limit && !has_no_block(&journal->ring)))
            continue;
        if (prefers_used && file->used_bytes > JOURNAL_BLOCK_BYTES)
            return file;
        if (lowest == NULL || file->index < lowest->index)
            lowest = file;
    }
    return lowest;
}

/* Goes on to another file. False: none is spare. */
static bool ring_turn(struct partition_table *table, bool is_filled, uint64_t sequence)
{
    struct journal_ring *ring = &table->journal.ring;
    struct journal_file *file = spare_choose(&table->journal, is_filled);
    ring->must_turn = false;
    if (file == NULL)
        return false;
    ASSERT(file->pins == 0 && file->index < ring->mark.file_count);
    file->first_sequence = sequence;
    file->has_entries = file->used_bytes > JOURNAL_BLOCK_BYTES;
    file->earlier_ms = journal_file_oldest_ms(file);
    file->turn_ms = now_ms(table);
    ring->position = file->turn_bytes = JOURNAL_BLOCK_BYTES;
    list_remove(&file->link);
    list_push(&ring->live, &file->link);
    ring->live_count++;
    return true;
}

size_t ring_room(struct partition_table *table, size_t size, uint64_t sequence)
{
    struct journal_ring *ring = &table->journal.ring;
    if (ring->must_turn)
        (void)ring_turn(table, false, sequence);
    while (ring->live_count > 1 && journal_file_at(ring->live.next)->pins == 0) {
        list_push(&ring->retired, list_take(&ring->live));
        ring->live_count--;
    }
    if (size <= room_left(ring))
        return room_left(ring);
    if (!ring_turn(table, true, sequence) && ring->mark.file_count == ring->files_max &&
        !ring_can_free(ring) && !ring->is_full_told) {
        ring->is_full_told = true;
        report(REPORT_NOTICE, "journal_full", "",
               "lost=nothing do=\"if it recurs, raise topicfs.journal.bytes: partitions are synced "
               "one by one while it is full\"");
    }
    if (ring->live_count > 1 && (2 * ring->live_count > ring->mark.file_count ||
                                 sync_choice_wants_flush(&table->journal.choice)))
        ring_flush(table);
    if (ring->mark.file_count < JOURNAL_FILES_FIRST) /* No flush would ask for the second file. */
        care_consider(table);
    return room_left(ring);
}

bool ring_can_free(const struct journal_ring *ring)
{
    return !list_empty(&ring->retired) && !has_no_block(ring);
}

void ring_note_write(struct partition_table *table, size_t size)
{
    struct journal_file *file = ring_active(&table->journal.ring);
    uint32_t end = (uint32_t)(table->journal.ring.position + journal_round_up(size));
    if (end > file->used_bytes)
        file->used_bytes = end;
    if (file->has_entries || size == JOURNAL_RECORD_HEADER_BYTES)
        return;
    file->has_entries = true;
    file->earlier_ms = file->turn_ms = now_ms(table);
}

void ring_advance(struct journal_ring *ring, size_t size)
{
    ring->position += journal_round_up(size);
    ASSERT(ring->position <= ring->file_bytes);
    ring_active(ring)->turn_bytes = (uint32_t)ring->position;
    for (struct list *link; (link = list_take(&ring->retired)) != NULL;)
        list_push(&ring->spare, link);
}

/* ---- pins ---- */

static void unpin(struct partition *partition, struct journal_file **pin)
{
    if (*pin == NULL)
        return;
    ASSERT((*pin)->pins > 0);
    (*pin)->pins--;
    partition->table->journal.ring.pin_count--;
    *pin = NULL;
}

void pin_take(struct partition *partition)
{
    if (partition->journal.pin != NULL)
        return;
    partition->journal.pin = ring_active(&partition->table->journal.ring);
    partition->journal.pin->pins++;
    partition->table->journal.ring.pin_count++;
}

void pin_flush_begin(struct partition *partition)
{
    ASSERT(partition->journal.flush_pin == NULL);
    partition->journal.flush_pin = partition->journal.pin;
    partition->journal.pin = NULL;
}

void pin_flush_end(struct partition *partition)
{
    unpin(partition, &partition->journal.flush_pin);
}

void pins_release(struct partition *partition)
{
    unpin(partition, &partition->journal.pin);
    unpin(partition, &partition->journal.flush_pin);
}

bool is_pinning(const struct partition *partition)
{
    return partition->journal.pin != NULL || partition->journal.flush_pin != NULL;
}

bool pin_is_stuck(const struct partition *partition)
{
    return is_pinning(partition) && partition->log != NULL && log_has_failed(partition->log);
}
