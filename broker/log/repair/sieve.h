/* SPDX-License-Identifier: Apache-2.0 */
/* Compacts the batches of pieces as far as a log was compacted, so that they can fill its hole.
 *
 * Pieces may be older than that compaction. They then have values whose tombstones the log has
 * dropped, and transactions whose markers it has dropped. So below the log's cleaned offset:
 *
 *  - Aborted records go, and so do those with a later committed record of their key.
 *  - The other records leave their transaction, so they need no marker.
 *  - Markers, tombstones and the last batch of each producer stay.
 *
 * One thread at a time, outside the monitor. All payloads have passed log_piece_check. */
#ifndef BROKER_LOG_REPAIR_SIEVE_H
#define BROKER_LOG_REPAIR_SIEVE_H

#include "log/key_map.h"
#include "log/piece.h"

struct sieve {
    /* It can sift the batches between these offsets. The end goes down if the maps get full. */
    int64_t offset, end_offset;
    int64_t cleaned_offset;
    size_t map_bytes;
    struct key_map keys, producers;
};

/* Allocates nothing. */
void sieve_init(struct sieve *sieve, struct key_hash seed, int64_t offset, int64_t cleaned_offset,
                size_t map_bytes);
/* Accepts a zeroed one, and leaves one. */
void sieve_done(struct sieve *sieve);

/* Must get each piece from the offset up to the cleaned offset, in order. */
enum error sieve_learn(struct sieve *sieve, const struct log_piece *piece, struct slice payload);

/* `batches` lie in the payload. The last one stays even if it is empty, so the result reaches as
 * far. The caller owns it. */
enum error sieve_sift(struct sieve *sieve, const struct log_piece *piece, struct slice payload,
                      struct slice batches, struct buffer **ret_batches);

#endif
