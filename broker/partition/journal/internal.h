/* SPDX-License-Identifier: Apache-2.0 */
/* The calls between the files of this folder. */
#ifndef BROKER_PARTITION_JOURNAL_INTERNAL_H
#define BROKER_PARTITION_JOURNAL_INTERNAL_H

#include "partition/replica.h"

static inline struct journal_file *journal_file_at(struct list *link)
{
    return container_of(link, struct journal_file, link);
}

static inline int64_t journal_file_oldest_ms(const struct journal_file *file)
{
    return file->used_bytes > file->turn_bytes ? file->earlier_ms : file->turn_ms;
}

/* ---- journal.c ---- */

/* Turns the ring and frees its files as a record would, in case that none comes. */
void journal_release(struct partition_table *table);

/* Lets the choice see a pause of the load, unless a client waits for the disk. */
void journal_note_idle(struct partition_table *table);

/* ---- care.c ---- */

void care_init(struct partition_table *table);
void care_done(struct partition_table *table);
/* Starts a chore if one is due. */
void care_consider(struct partition_table *table);
void care_chore_ended(struct partition_table *table, enum error error);
/* Tells the pacer how urgent the present chore is. */
uint32_t care_urgency(const struct partition_table *table);
bool care_is_idle(const struct partition_table *table);

/* ---- chores.c: no chore is under way when one of these is called ---- */

/* Starts the last chore again, if its failure has left meta.properties in doubt. */
bool chore_repeat(struct partition_table *table);
/* Takes up to `files_max` files of the last run, and removes the others. */
void chore_reuse(struct partition_table *table, uint32_t files_max);
void chore_grow(struct partition_table *table);
void chore_erase(struct partition_table *table, struct journal_file *file, uint32_t from);
/* The files from index `count` on are all spare. */
void chore_shrink(struct partition_table *table, uint32_t count);

/* ---- witness.c ---- */

bool journal_has_own_disk(const struct partition_table *table);
/* That record is on stable storage. */
void witness_note(struct partition_table *table, uint64_t sequence);

/* ---- ring.c ---- */

void ring_init(struct partition_table *table);
void ring_done(struct partition_table *table);
void journal_file_free(struct journal_file *file);
/* Returns `count`, or as many files as topicfs.journal.bytes allows. */
uint32_t ring_bounded(const struct journal_ring *ring, uint64_t count);
/* The ring can shrink to so many files now, on its way to `files_limit`. */
uint32_t ring_files_needed(const struct journal_ring *ring);

/* Retires the files that are not needed, and returns how large the next record may be. It goes on
 * to the next file if `size` bytes do not fit. Less than `size`: the ring is full. */
size_t ring_room(struct partition_table *table, size_t size, uint64_t sequence);
/* The ring is full, but a record without entries would free files. */
bool ring_can_free(const struct journal_ring *ring);
struct journal_file *ring_active(const struct journal_ring *ring);
uint64_t ring_live_from(const struct journal_ring *ring);
/* A record was written, or may have been in part. */
void ring_note_write(struct partition_table *table, size_t size);
/* A record is on stable storage. */
void ring_advance(struct journal_ring *ring, size_t size);

/* The partition has an entry in the file that is being written. */
void pin_take(struct partition *partition);

#endif
