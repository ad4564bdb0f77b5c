/* SPDX-License-Identifier: Apache-2.0 */
/* The place of a value in a record, such as "lines[2].price". Each step lives on the stack of the
 * function that takes it, so a path costs nothing until it is printed. */
#ifndef BROKER_SCHEMA_PATH_H
#define BROKER_SCHEMA_PATH_H

#include "schema/schema.h"

enum { SCHEMA_PATH_BYTES = 160, SCHEMA_ANY_INDEX = -1 };

/* NULL is the record itself. */
struct schema_path {
    const struct schema_path *parent;
    struct slice name; /* Null: an element of an array. */
    int64_t index;     /* SCHEMA_ANY_INDEX prints as "[]". */
};

/* A long path keeps its end. Returns `out`, which is "" for NULL. */
const char *schema_path_text(const struct schema_path *path, char out[SCHEMA_PATH_BYTES]);

/* schema_refuse, with the path and a colon in front. */
enum error schema_refuse_at(struct schema_problem *problem, enum error error,
                            const struct schema_path *path, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#endif
