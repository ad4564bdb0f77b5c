/* SPDX-License-Identifier: Apache-2.0 */
/* A reader's place in the hand-over store. It is an offset, because byte positions move.
 *
 *   the file   ... | record | record | rec:ord |  the next record: its offset and its position
 *   saved                |<-- bytes ----------->|          the last read ended at the colon
 *
 * The bytes let a shell step back, and end a begun line, even if their records are gone by then.
 * A file has two places, because the kernel asks the next program again if an answer was lost. One
 * serves the start of the last read, and the other its end.
 *
 * The caller holds the file's `reading` lock, unless no read can be under way. */
#ifndef FS_KEPT_PLACE_H
#define FS_KEPT_PLACE_H

#include "base/text.h"
#include "fs/kinds/records/marks.h"
#include "fs/tree/kept.h"

struct kept_places {
    struct place_slot {
        struct kept_place saved; /* Its sequence is 0 if there is none. */
        uint64_t begin;          /* The position of its first byte. */
        struct text bytes;       /* Only from the previous program, until the first read. */
    } slots[2];
    bool awaits_read; /* Only the first read tells which place the program is at. */
};

/* Call it before the answer to a read of the bytes from `begin` to `end`. */
void kept_place_save(struct tree *tree, struct open_file *file, uint64_t begin, uint64_t end);

/* Saves the size of a counted inode, which must not shrink for its readers. Inside the monitor. */
void kept_count_save(struct tree *tree, const struct inode *inode);

/* The last place of a file of the previous program. False: it has none. */
bool kept_place_left(struct tree *tree, uint64_t file_number, struct mark *ret_mark);

/* Takes over the file's places, and its inode's size. Inside the monitor. OUT_OF_MEMORY. */
enum error kept_place_resume(struct tree *tree, struct open_file *file);

/* Call it before each read. It puts a resumed reader at the position. OUT_OF_MEMORY. */
enum error kept_place_choose(struct tree *tree, struct open_file *file, uint64_t position);

void kept_place_done(struct tree *tree, struct open_file *file);

#endif
