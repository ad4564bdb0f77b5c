/* SPDX-License-Identifier: Apache-2.0 */
/* One comparison of two JSON Schemas, for compare.c and compare_keywords.c. */
#ifndef BROKER_SCHEMA_JSON_COMPARE_H
#define BROKER_SCHEMA_JSON_COMPARE_H

#include "schema/json/node.h"

/* Does `reader` take the values of `writer` that have one of these types? */
struct question {
    const struct json_node *reader, *writer;
    uint64_t types; /* As wide as a pointer: the struct is a key, and has no padding. */
};

struct comparer {
    struct answer *answers[2]; /* Strict and lenient. */
    struct arena arena;
    struct json_node anything;
    int64_t steps;
    uint32_t depth, reason_count, round;
    bool is_quiet, is_lenient;
    bool has_doubt; /* A question has counted as yes, and then its answer was no. */
    enum error error;
    const struct schema_path *path;
    struct text *reasons;
};

static inline struct question whole(const struct json_node *reader, const struct json_node *writer)
{
    return (struct question){reader, writer, TYPE_ANY};
}

static inline bool is_combined(const struct json_node *node)
{
    return node->parts[PART_REF] != NULL || node->lists[LIST_ALL_OF].count > 0 ||
           node->lists[LIST_ANY_OF].count > 0 || node->lists[LIST_ONE_OF].count > 0;
}

/* ---- compare.c ---- */

bool compare_takes(struct comparer *comparer, struct question question);
/* The same without reasons. LENIENT lets one object gain and lose properties. Between two unrelated
 * subschemas it would pass anything, so it counts only if `is_successor` says that the reader's
 * stands for the writer's. */
bool compare_try(struct comparer *comparer, struct question question, bool is_successor);
/* Adds a reason, and returns false. */
bool compare_refuse(struct comparer *comparer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Pays for one step. False: the comparison has ended without a verdict. */
bool compare_step(struct comparer *comparer);

/* ---- compare_keywords.c ---- */

/* All keywords but $ref, allOf, anyOf and oneOf. */
bool compare_own_keywords(struct comparer *comparer, struct question question);
bool compare_declarations(struct comparer *comparer, const struct json_entry *read,
                          const struct json_node *writer);

#endif
