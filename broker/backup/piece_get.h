/* SPDX-License-Identifier: Apache-2.0 */
/* Downloads a piece into memory, and checks it against its manifest. */
#ifndef BROKER_BACKUP_PIECE_GET_H
#define BROKER_BACKUP_PIECE_GET_H

#include "backup/object.h"
#include "log/piece.h"

#define PIECE_GAP_MARK "-no-data" /* The second half of a gap's id. */

/* Whether it only stands for offsets that were given up. */
static inline bool piece_is_gap(const struct log_piece *piece)
{
    return memcmp(piece->id.bytes + UUID_BYTES / 2, PIECE_GAP_MARK, UUID_BYTES / 2) == 0;
}

/* Prepares the GET of a piece; its body will be the payload. Only the trailer is checked. */
void piece_request_init(struct bucket_request *request, struct bucket *bucket,
                        const struct log_piece *piece);

/* The caller owns the payload. With a NULL `ret_payload` the piece is only checked. */
enum error piece_get_await(struct procedure *self, struct bucket *bucket,
                           const struct log_piece *piece, struct buffer **ret_payload,
                           struct failure *ret_failure);

/* Whether that error of a GET says that the object is missing or damaged. */
bool download_met_damage(enum error error);

#endif
