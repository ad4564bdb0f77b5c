/* SPDX-License-Identifier: Apache-2.0 */
/* A counted array of pieces that only grows at its end. A manifest shares it with the one before
 * and with the log, so one more piece copies none of the others. Any thread. */
#ifndef BROKER_LOG_PIECE_ARRAY_H
#define BROKER_LOG_PIECE_ARRAY_H

#include "log/piece.h"

#include <stdatomic.h>

struct piece_array {
    atomic_int references;
    atomic_uint count; /* Whoever has claimed a place fills it once. */
    uint32_t capacity;
    struct log_piece pieces[];
};

/* The first `count` places are claimed and zeroed. NULL: out of memory. */
struct piece_array *piece_array_new(uint32_t count, uint32_t capacity);
struct piece_array *piece_array_ref(struct piece_array *array);
/* Accepts NULL. */
void piece_array_unref(struct piece_array *array);

/* Claims `more` places from `end` on. False: they are taken, or the array lacks them. */
bool piece_array_claim(struct piece_array *array, const struct log_piece *end, uint32_t more);

#endif
