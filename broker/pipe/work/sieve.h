/* SPDX-License-Identifier: Apache-2.0 */
/* The look-ups and the program before a tally. Such a program has no state, so it runs on several
 * batches at a time. Each batch keeps what has come of its records, so that the tally can cut its
 * pieces freely. Inside the monitor. */
#ifndef BROKER_PIPE_WORK_SIEVE_H
#define BROKER_PIPE_WORK_SIEVE_H

#include "pipe/worker/batch.h"

/* A line that has come of a record. */
struct sifted {
    uint32_t index; /* Of the record in its batch. */
    uint32_t note_position, note_size;
    bool is_bad; /* The note is the reason. Otherwise it is as stamp.h says. */
};

/* Sifts the piece's records unless its first one is sifted already. It may lower the count.
 * The errors are those of pipe_program_await, with the piece's cause. */
enum error pipe_sieve_await(struct procedure *self, struct piece *piece);

/* These two are for any thread. The first gives the lines of a record of such a piece, in the
 * program's order. `*position` begins at 0, and the index must not go down. */
const struct sifted *sifted_find(const struct sieve *sieve, uint32_t index, size_t *position,
                                 size_t *ret_count);
struct slice sifted_note(const struct sieve *sieve, const struct sifted *line);

#endif
