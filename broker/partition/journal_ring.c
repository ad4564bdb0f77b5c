/* SPDX-License-Identifier: Apache-2.0 */
/* The journal's files as a ring, which grows with the load.
 *
 *   made --> spare --> live --> (its partitions are synced in place) --> retired --> spare ...
 *
 * A partition pins the file of its oldest entry, and with it all later files. When half of the ring
 * is live, the pinning partitions are synced in the background. A partition whose sync fails keeps
 * its pin until journal.c has written its entries again: the journal may hold the only copy. */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/properties.h"

enum {
    FILES_FIRST = 2,
    /* The ring doubles while it needs flushes more often, since each costs a sync a partition. */
    FLUSH_INTERVAL_MS = 1000,
    GROW_RETRY_MS = 10000,
    FREE_SPACE_FACTOR = 16, /* The disk must have so many times the journal's size free. */
    OWN_DISK_SPACE_FACTOR = 2,
};

static struct journal_file *file_at(struct list *link)
{
    return container_of(link, struct journal_file, link);
}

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
    if (file_bytes < JOURNAL_FILE_BYTES_MIN)
        return;
    ring->file_bytes =
        file_bytes < JOURNAL_FILE_BYTES_MAX ? (uint32_t)file_bytes : JOURNAL_FILE_BYTES_MAX;
    int64_t count = bytes / ring->file_bytes;
    ring->files_max = count < JOURNAL_FILES_MAX ? (uint32_t)count : JOURNAL_FILES_MAX;
    ring->files_wanted = FILES_FIRST;
    ring->storage = log_directory_journal_storage(table->options.directory);
}

void ring_done(struct journal_ring *ring)
{
    struct list *lists[] = {&ring->live, &ring->retired, &ring->spare};
    if (ring->making != NULL)
        list_push(&ring->spare, &ring->making->link);
    for (int i = 0; i < 3; i++) {
        for (struct list *link; (link = list_take(lists[i])) != NULL;) {
            storage_close(file_at(link)->file);
            memory_free(file_at(link));
        }
    }
}

/* ---- growing ---- */

static void make_run(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, journal.ring.work);
    struct journal_ring *ring = &table->journal.ring;
    struct journal_mark grown = {ring->mark.id, ring->mark.file_count + 1};
    ring->error = ERROR_NONE;
    if (ring->mark.file_count == 0 && journal_has_own_disk(table))
        ring->error =
            journal_witness_store(table->options.storage, (struct journal_witness){.id = grown.id});
    /* After a failed attempt meta.properties may name the file, so it is not made a second time. */
    if (ring->error == ERROR_NONE && ring->making->file == NULL)
        ring->error = journal_file_make(ring->storage, grown.id, ring->mark.file_count,
                                        ring->file_bytes, &ring->making->file);
    if (ring->error == ERROR_NONE)
        ring->error = properties_store(table->options.storage, &ring->identity, &grown);
}

static void ring_grow(struct partition_table *table);

static void make_done(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, journal.ring.work);
    struct journal_ring *ring = &table->journal.ring;
    ring->is_making = false;
    ring->cannot_begin = ring->error != ERROR_NONE && ring->mark.file_count == 0;
    table->works_under_way--;
    if (ring->error == ERROR_NONE) {
        sync_choice_note(&table->journal.choice, NULL,
                         (struct sync_bytes){.overhead = ring->file_bytes}, ring->making_since_ms,
                         now_ms(table));
        ring->mark.file_count++;
        list_push(&ring->spare, &ring->making->link);
        ring->making = NULL;
        /* The load that asked for more files has left the journal. */
        if (sync_choice_saves_bandwidth(&table->journal.choice) &&
            ring->mark.file_count >= FILES_FIRST)
            ring->files_wanted = ring->mark.file_count;
        ring_grow(table);
        return;
    }
    report(REPORT_WARNING, "journal_not_grown", "",
           "error=\"%s\" files=%u lost=nothing do=\"%s; until then more partitions are synced one "
           "by one\"",
           error_text(ring->error), ring->mark.file_count, error_advice(ring->error));
    ring->grow_after_ms = now_ms(table) + GROW_RETRY_MS;
}

static void ring_grow(struct partition_table *table)
{
    struct journal_ring *ring = &table->journal.ring;
    struct storage_space space;
    uint64_t factor = journal_has_own_disk(table) ? OWN_DISK_SPACE_FACTOR : FREE_SPACE_FACTOR;
    if (ring->is_making || ring->mark.file_count >= ring->files_wanted ||
        ring->mark.file_count >= ring->files_max || table->closing ||
        now_ms(table) < ring->grow_after_ms)
        return;
    ring->identity = *log_directory_identity(table->options.directory);
    if (ring->making == NULL)
        ring->making = memory_allocate(sizeof *ring->making);
    if (ring->making == NULL || uuid_is_zero(&ring->identity.cluster_id) ||
        storage_space(ring->storage, &space) != ERROR_NONE ||
        space.free_bytes / factor < (uint64_t)ring->files_wanted * ring->file_bytes) {
        ring->grow_after_ms = now_ms(table) + GROW_RETRY_MS;
        return;
    }
    if (ring->mark.id == 0)
        ring->mark.id = executor_random(table->options.executor) | 1;
    log_directory_expect_journal(table->options.directory);
    ring->is_making = true;
    ring->making_since_ms = now_ms(table);
    ring->work = (struct work){.run = make_run, .done = make_done};
    table->works_under_way++;
    executor_work_as(table->options.executor, WORK_LOG, &ring->work);
}

bool ring_prepare(struct partition_table *table)
{
    struct journal_ring *ring = &table->journal.ring;
    if (table->journal.has_failed)
        return false;
    ring_grow(table);
    return ring->mark.file_count > 0 || ring->is_making;
}

/* ---- turning ---- */

struct journal_file *ring_active(const struct journal_ring *ring)
{
    return list_empty(&ring->live) ? NULL : file_at(ring->live.previous);
}

uint64_t ring_live_from(const struct journal_ring *ring)
{
    return file_at(ring->live.next)->first_sequence;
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
    bool is_soon = ring->flushed_ms != 0 && now_ms(table) - ring->flushed_ms < FLUSH_INTERVAL_MS;
    if ((is_soon && !table->journal.choice.is_hurried) || list_empty(&ring->spare))
        ring->files_wanted = 2 * ring->mark.file_count < ring->files_max ? 2 * ring->mark.file_count
                                                                         : ring->files_max;
    ring_grow(table);
    if (table->flush.under_way)
        return;
    ring->flushed_ms = now_ms(table);
    flush_start(table);
}

/* The last block of a file is kept for the record that frees other files. */
static size_t room_left(const struct journal_ring *ring)
{
    uint64_t end = ring->file_bytes - JOURNAL_BLOCK_BYTES;
    return list_empty(&ring->live) || ring->position > end ? 0 : end - ring->position;
}

size_t ring_room(struct partition_table *table, size_t size, uint64_t sequence)
{
    struct journal_ring *ring = &table->journal.ring;
    while (ring->live_count > 1 && file_at(ring->live.next)->pins == 0) {
        list_push(&ring->retired, list_take(&ring->live));
        ring->live_count--;
    }
    if (size <= room_left(ring))
        return room_left(ring);
    struct list *next = list_take(&ring->spare);
    if (next != NULL) {
        file_at(next)->first_sequence = sequence;
        list_push(&ring->live, next);
        ring->live_count++;
        ring->position = JOURNAL_BLOCK_BYTES;
    } else if (ring->mark.file_count == ring->files_max && !ring_can_free(ring) &&
               !ring->is_full_told) {
        ring->is_full_told = true;
        report(REPORT_NOTICE, "journal_full", "",
               "lost=nothing do=\"if it recurs, raise topicfs.journal.bytes: partitions are synced "
               "one by one while it is full\"");
    }
    if (ring->live_count > 1 && (2 * ring->live_count > ring->mark.file_count ||
                                 sync_choice_wants_flush(&table->journal.choice)))
        ring_flush(table);
    ring_grow(table); /* A ring of one file has no flush that would ask for the second. */
    return room_left(ring);
}

bool ring_can_free(const struct journal_ring *ring)
{
    return !list_empty(&ring->retired);
}

void ring_advance(struct journal_ring *ring, size_t size)
{
    ring->position += journal_round_up(size);
    ASSERT(ring->position <= ring->file_bytes);
    for (struct list *link; (link = list_take(&ring->retired)) != NULL;)
        list_push(&ring->spare, link);
}

/* ---- pins ---- */

static void unpin(struct journal_file **pin)
{
    if (*pin == NULL)
        return;
    ASSERT((*pin)->pins > 0);
    (*pin)->pins--;
    *pin = NULL;
}

void pin_take(struct partition *partition)
{
    if (partition->journal.pin != NULL)
        return;
    partition->journal.pin = ring_active(&partition->table->journal.ring);
    partition->journal.pin->pins++;
}

void pin_flush_begin(struct partition *partition)
{
    ASSERT(partition->journal.flush_pin == NULL);
    partition->journal.flush_pin = partition->journal.pin;
    partition->journal.pin = NULL;
}

void pin_flush_end(struct partition *partition)
{
    unpin(&partition->journal.flush_pin);
}

void pins_release(struct partition *partition)
{
    unpin(&partition->journal.pin);
    unpin(&partition->journal.flush_pin);
}

bool is_pinning(const struct partition *partition)
{
    return partition->journal.pin != NULL || partition->journal.flush_pin != NULL;
}

bool pin_is_stuck(const struct partition *partition)
{
    return is_pinning(partition) && partition->log != NULL && log_has_failed(partition->log);
}
