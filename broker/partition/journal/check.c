/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the ring against the invariants of README.md, which the comments name by number. */
#include "partition/journal/internal.h"

#include "base/assertion.h"

struct tally {
    bool is_listed[JOURNAL_FILES_MAX];
    uint32_t pins[JOURNAL_FILES_MAX]; /* Of the partitions in the table. */
};

static void pins_count(void *context, struct partition *partition)
{
    struct tally *tally = context;
    const struct partition_journal *own = &partition->journal;
    if (own->pin != NULL)
        tally->pins[own->pin->index]++;
    if (own->flush_pin != NULL)
        tally->pins[own->flush_pin->index]++;
}

/* 1 and 3. A partition that is being deleted has left the table, and may still have its pins. */
static uint32_t files_check(const struct journal_ring *ring, const struct list *files,
                            struct tally *tally)
{
    uint32_t count = 0, pins = 0;
    list_each(const struct journal_file, file, files, link) {
        ASSERT(file->index < ring->mark.file_count && !tally->is_listed[file->index]);
        ASSERT(file->turn_bytes >= JOURNAL_BLOCK_BYTES && file->turn_bytes <= file->used_bytes);
        ASSERT(file->used_bytes <= ring->file_bytes);
        ASSERT(file->pins >= tally->pins[file->index]);
        tally->is_listed[file->index] = true;
        pins += file->pins;
        count++;
    }
    ASSERT(pins == (files == &ring->live ? ring->pin_count : 0));
    return count;
}

/* 2. A file that got no record has the same first sequence as the next one. */
static void order_check(const struct journal *journal)
{
    const struct journal_ring *ring = &journal->ring;
    const struct list *lists[] = {&ring->retired, &ring->live};
    uint64_t sequence = 1;
    for (int i = 0; i < 2; i++) {
        list_each(struct journal_file, file, lists[i], link) {
            ASSERT(file->first_sequence >= sequence);
            sequence = file->first_sequence;
        }
    }
    ASSERT(sequence <= journal->record.sequence + 1);
    ASSERT(ring->position % JOURNAL_BLOCK_BYTES == 0);
    ASSERT(ring->live_count == 0 || ring->position == ring_active(ring)->turn_bytes);
}

/* 4 and 5. */
static void reuse_check(const struct journal *journal)
{
    const struct journal_file *erasing = journal->chore.erasing;
    bool erases_spare = false;
    list_each(const struct journal_file, file, &journal->ring.spare, link) {
        bool has_records = file->first_sequence > 0 && file->turn_bytes > JOURNAL_BLOCK_BYTES;
        ASSERT(!has_records || file->first_sequence < journal->record.live_from);
        erases_spare = erases_spare || file == erasing;
    }
    if (erasing != NULL && !erases_spare)
        ASSERT(erasing != ring_active(&journal->ring) &&
               journal->chore.from >= erasing->turn_bytes);
}

/* 6. The record's sync makes all retired files spare, so none may be retired meanwhile. */
static void record_check(const struct journal *journal)
{
    bool writes_record = journal->is_writing && !journal->is_rewriting;
    ASSERT(journal->record.sequence ==
           journal->witness.sequence + (writes_record || journal->has_failed));
    if (!writes_record)
        return;
    ASSERT(journal->record.live_from == ring_live_from(&journal->ring));
    ASSERT(journal->file == ring_active(&journal->ring)->file);
    ASSERT(journal->position == journal->ring.position);
}

void journal_check(struct partition_table *table)
{
    const struct journal_ring *ring = &table->journal.ring;
    if (ring->file_bytes == 0)
        return;
    struct tally tally = {0};
    partition_table_each(table, pins_count, &tally);
    uint32_t live = files_check(ring, &ring->live, &tally);
    uint32_t retired = files_check(ring, &ring->retired, &tally);
    uint32_t spare = files_check(ring, &ring->spare, &tally);
    ASSERT(live == ring->live_count && live + retired + spare == ring->mark.file_count);
    ASSERT(ring->mark.file_count <= ring->files_max);
    order_check(&table->journal);
    reuse_check(&table->journal);
    record_check(&table->journal);
}
