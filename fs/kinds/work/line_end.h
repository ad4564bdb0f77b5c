/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a delay that was written behind a whole line of `claim`, where it would have no effect. A
 * record's own value may end in "30s" too, so the text before that word is compared with the value.
 * Blanks are left out of the comparison, because shells trim them. Pure. */
#ifndef FS_WORK_LINE_END_H
#define FS_WORK_LINE_END_H

#include "base/slice.h"

/* Stands for a newline in a value of `claim`. A second line would count as a job, with any id. */
#define CLAIM_NEWLINE "\\x0a"

/* The part of a line behind its id, which may have any length. It starts as all zero. */
struct line_end {
    uint8_t word[24]; /* The start of the last word. */
    uint8_t size;
    bool is_in_word;
    bool is_json;              /* The caller sets it for a line of claim.json. */
    uint8_t byte, byte_before; /* The last byte of that word, and of the word before. */
    uint32_t sum, sum_before;  /* Checksums with and without the last word. */
};

void line_end_add(struct line_end *end, uint8_t byte);

/* Whether the last word is a number with a unit. In JSON it must follow the object. */
bool line_end_is_delay(const struct line_end *end);

/* Whether a last word that follows text with this checksum is surely no part of the value. */
bool line_end_is_added(uint32_t sum_before, struct slice value);

/* Whether the words behind "release" try to name a delay, valid or not. */
bool line_names_delay(struct slice words);

#endif
