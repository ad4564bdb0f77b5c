/* SPDX-License-Identifier: Apache-2.0 */
/* Read-ahead from a foreign cluster: the piece behind the one that has just arrived is asked for at
 * once, by its offset.
 *
 *   link     | piece n | piece n + 1          | piece n + 2          |
 *   reader             | walk n, give it out  | walk n + 1           |
 *
 * It is only a guess. A read uses it if it holds records at the reader's very place, and otherwise
 * asks for itself, so no failure and no end of a file is learnt from it. Inside the monitor. */
#ifndef FS_NEXT_PIECE_H
#define FS_NEXT_PIECE_H

#include "fs/kinds/records/foreign_read.h"

/* Asks for the piece behind read->from.piece, unless the file ends there or enough files read
 * ahead. */
void next_piece_ask(struct read_op *read);

/* True: the read has been given the piece through read_answered, or waits for it and gets read_ask.
 * False: it has to ask for itself. */
bool next_piece_take(struct read_op *read);

/* The read no longer waits for it. It accepts any read. */
void next_piece_leave(struct read_op *read);

/* Drops the file's next piece, unless a read waits for it. */
void next_piece_drop(struct foreign_reader *reader);

size_t next_piece_bytes(const struct foreign_reader *reader);

#endif
