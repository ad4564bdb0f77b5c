/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a comparison as a person types it, and applies it to one value. Pure.
 *
 *   status=PAID    status != 'PAID'    total>=19.9    created<2026-08-23 */
#ifndef FS_SEARCH_COMPARE_H
#define FS_SEARCH_COMPARE_H

#include "fs/formats/search_number.h"

/* A relation is the set of outcomes that it accepts. */
enum { RELATION_LESS = 1, RELATION_EQUAL = 2, RELATION_GREATER = 4, RELATION_UNEQUAL = 5 };

/* UNCLEAR: the condition cannot be applied, as when a number is compared with a word. */
enum match { MATCH_NO, MATCH_UNCLEAR, MATCH_YES };

/* The slices point into the typed text. */
struct comparison {
    unsigned relation;        /* 0: the text is only a name. */
    struct slice name, value; /* They are as typed. */
    struct slice text;        /* It is the value without blanks and quotes around it. */
    bool is_quoted, is_number;
    struct number number;
};

struct comparison comparison_parse(struct slice typed);

/* Returns NULL, or why the text most likely means something else than it was read as. */
const char *comparison_problem(const struct comparison *comparison, struct slice typed);

static inline bool comparison_is_order(const struct comparison *comparison)
{
    return comparison->relation != RELATION_EQUAL && comparison->relation != RELATION_UNEQUAL;
}

/* Both take a string without its quotes, or else the JSON text of a value. */
bool comparison_equals(const struct comparison *comparison, struct slice value, bool is_string);
enum match comparison_order(const struct comparison *comparison, struct slice value,
                            bool is_string);

#endif
