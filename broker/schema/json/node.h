/* SPDX-License-Identifier: Apache-2.0 */
/* A parsed JSON Schema of the drafts 4 to 2020-12, for this folder and broker/table. */
#ifndef BROKER_SCHEMA_JSON_NODE_H
#define BROKER_SCHEMA_JSON_NODE_H

#include "base/regex.h"
#include "base/table.h"
#include "schema/jvalue.h"
#include "schema/number.h"

enum { JSON_ARENA_BYTES_MAX = 512 << 20 };

/* "number" is the two bits for integers and for fractions. */
enum json_type_bit {
    TYPE_NULL = 1,
    TYPE_BOOLEAN = 2,
    TYPE_INTEGER = 4,
    TYPE_FRACTION = 8,
    TYPE_STRING = 16,
    TYPE_ARRAY = 32,
    TYPE_OBJECT = 64,
    TYPE_NUMBER = TYPE_INTEGER | TYPE_FRACTION,
    TYPE_ANY = 127,
};

/* Keywords with one subschema. */
enum json_part {
    PART_REF,
    PART_NOT,
    PART_IF,
    PART_THEN,
    PART_ELSE,
    PART_ITEMS, /* The elements behind LIST_PREFIX. */
    PART_CONTAINS,
    PART_UNEVALUATED_ITEMS,
    PART_ADDITIONAL,
    PART_NAMES,
    PART_UNEVALUATED_PROPERTIES,
    PART_COUNT
};

/* Keywords with several. Those from LIST_PROPERTIES on have names, and are sorted by them. */
enum json_list {
    LIST_ALL_OF,
    LIST_ANY_OF,
    LIST_ONE_OF,
    LIST_PREFIX,
    LIST_PROPERTIES,
    LIST_PATTERNS,
    LIST_DEPENDENT,          /* dependentSchemas, or dependencies. */
    LIST_DEPENDENT_REQUIRED, /* Each node has only `required`. */
    LIST_COUNT
};

/* Pairs such as minLength and maxLength. */
enum json_count { COUNT_LENGTH, COUNT_ITEMS, COUNT_PROPERTIES, COUNT_CONTAINS, COUNT_KINDS };

struct json_node;

struct json_pattern {
    struct json_pattern *next;
    struct slice text; /* A NUL follows it. */
    pcre2_code *code;  /* NULL: other engines take the pattern, but PCRE2 cannot run it. */
    char why[REGEX_WHY_BYTES];
};

struct json_entry {
    struct slice name; /* A NUL follows it. */
    const struct json_node *node;
    const struct json_pattern *pattern; /* In LIST_PATTERNS. */
};

struct json_entries {
    struct json_entry *each;
    uint32_t count;
};

struct json_bound {
    const struct jvalue *value; /* NULL: none. */
    bool is_exclusive;
};

/* The keywords of one schema or subschema. NULL stands for the schema that takes everything. */
struct json_node {
    const struct jvalue *json;
    unsigned types; /* 0: it takes nothing. */
    const struct jvalue *enumeration, *constant, *multiple_of, *required;
    struct json_bound minimum, maximum;
    struct {
        int64_t least, most;
    } counts[COUNT_KINDS];
    const struct json_pattern *pattern;
    bool is_unique;
    bool is_only_ref; /* PART_REF is all that counts. */
    const struct json_node *parts[PART_COUNT];
    struct json_entries lists[LIST_COUNT];
};

struct json_schema {
    struct schema schema;
    struct arena arena;
    struct slice text; /* Without blanks. */
    const struct json_node *root;
    struct json_pattern *patterns;
};

extern const char *const json_part_keywords[PART_COUNT];
extern const char *const json_list_keywords[LIST_COUNT];
extern const char *const json_count_keywords[COUNT_KINDS][2];

/* ---- keywords.c ---- */

enum { JSON_TYPES_BYTES = 64 };

/* "string or null". Returns `out`. */
const char *json_types_text(unsigned types, char out[JSON_TYPES_BYTES]);
unsigned json_type_of(const struct jvalue *value);
/* NULL: there is none of this name. */
const struct json_entry *json_entry_find(const struct json_entries *entries, struct slice name);
/* Zero for anything but a number. A long one costs some of the `steps`. */
struct number json_number_of(const struct jvalue *value, int64_t *steps);
/* -1, 0 or 1. */
int json_number_compare(const struct jvalue *a, const struct jvalue *b, int64_t *steps);
bool json_is_multiple(const struct jvalue *value, const struct jvalue *factor, int64_t *steps);
/* 1 equals 1.0. Each value that is visited costs one of the `steps`. */
bool json_values_equal(const struct jvalue *a, const struct jvalue *b, int64_t *steps);
/* Whether `enum` and `const` allow the value. */
bool json_node_lists(const struct json_node *node, const struct jvalue *value, int64_t *steps);

/* ---- patterns.c ---- */

/* The pattern keeps `text`. INVALID_REGULAR_EXPRESSION: its `why` has the cause. OUT_OF_MEMORY. */
enum error json_pattern_compile(struct json_pattern *pattern, struct slice text);
/* Searches the text. TOO_LARGE: no verdict. OUT_OF_MEMORY. */
enum error json_pattern_search(const struct json_pattern *pattern, struct slice text,
                               int64_t *steps, bool *ret_matches);

/* ---- compile.c ---- */

enum error json_schema_compile(struct json_schema *schema, struct slice text,
                               const struct schema_source *references, uint32_t reference_count,
                               struct schema_problem *problem);

/* ---- the entries of struct schema_ops ---- */

enum error json_schema_reads(const struct schema *reader, const struct schema *writer,
                             unsigned flags, struct text *reasons);
enum error json_schema_validate(const struct schema *schema, struct schema_datum datum,
                                struct schema_problem *problem);

#endif
