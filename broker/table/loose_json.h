/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a record without a schema as JSON, with the flaws that common producers have: Python's NaN
 * and Infinity, the half of a character that JavaScript cuts, and the closing NUL of C. Pure. */
#ifndef BROKER_TABLE_LOOSE_JSON_H
#define BROKER_TABLE_LOOSE_JSON_H

#include "schema/jvalue.h"

struct loose_json {
    struct slice text;          /* It is valid JSON, and lies in the record or in `mended`. */
    const struct jvalue *value; /* NULL: no tree was wanted, and the text has no backslash. */
    bool is_mended;
    struct text mended; /* The owner frees it. */
};

/* Whether the bytes begin with a bracket. A line "42" stays among the other lines of a text. */
bool loose_json_has_bracket(struct slice bytes);

/* Whether they begin like an object with a member, so that they were meant as JSON. */
bool loose_json_is_meant(struct slice bytes);

/* Resets the arena, and builds the tree there. MALFORMED has a problem. OUT_OF_MEMORY. */
enum error loose_json_read(struct loose_json *json, struct slice bytes, bool wants_tree,
                           struct arena *arena, struct schema_problem *problem);

#endif
