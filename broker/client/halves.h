/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a batch in parts, after a broker has refused it for its size. A client need not know a
 * topic's limit: it may lack the right to read it, and the limit may change.
 *
 *   refused --> client_halves_split --> send `part` --> stored --> client_halves_next --> send ...
 *      ^                                    |
 *      '------------------------------------'
 *
 * One thread at a time. */
#ifndef BROKER_CLIENT_HALVES_H
#define BROKER_CLIENT_HALVES_H

#include "base/buffer.h"
#include "record/batch.h"

enum { CLIENT_HALVES_MAX = 32 /* A batch has fewer than 2^31 records. */ };

struct client_halves {
    struct batch_header part;                /* The next to be sent. Its bytes may be changed. */
    struct buffer *stack[CLIENT_HALVES_MAX]; /* The last one holds `part`. */
    uint32_t count;
    size_t refused_bytes; /* The smallest size that was refused. */
};

/* Whether smaller batches may be accepted after this answer to that batch. */
bool client_halves_may_help(const struct batch_header *refused, enum error error);

/* Replaces the refused batch by its halves. That batch is (*halves)->part, or the whole batch if
 * *halves is NULL. After an error (OUT_OF_MEMORY) *halves can only be freed. */
enum error client_halves_split(struct client_halves **halves, const struct batch_header *refused);

/* Drops the part, which is stored. NOT_FOUND: it was the last one. OUT_OF_MEMORY. */
enum error client_halves_next(struct client_halves *halves);

/* Sets *halves to NULL, which it may be already. */
void client_halves_free(struct client_halves **halves);

#endif
