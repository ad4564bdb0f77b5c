/* SPDX-License-Identifier: Apache-2.0 */
/* The grammar of JSON: checks a text in one pass, and builds no tree. Pure. */
#ifndef BROKER_SCHEMA_JSON_SCAN_H
#define BROKER_SCHEMA_JSON_SCAN_H

#include "schema/schema.h"

struct json_counts {
    size_t values;     /* All values, and the names of members. */
    size_t strings;    /* The strings and names among them. */
    size_t containers; /* The arrays and objects among them. */
    /* After INVALID_RECORD: where counting stopped, and the reason without line and column. */
    const uint8_t *wrong_byte;
    const char *why;
};

/* Checks that the text is one value in UTF-8. INVALID_RECORD has a problem with the line and the
 * column. TOO_LARGE has a problem: the text is too deep, or above SCHEMA_DECODED_BYTES_MAX. */
enum error json_scan(struct slice text, int depth_max, struct json_counts *ret_counts,
                     struct schema_problem *problem);

/* Checks as json_scan with SCHEMA_DEPTH_MAX, and appends the value without its blanks. Numbers and
 * escapes keep their spelling. After an error nothing is added. OUT_OF_MEMORY. */
enum error json_compact(struct slice text, struct text *out, struct schema_problem *problem);

/* Sets the problem "no JSON, line L, column C: WHY" for the byte `at`. Returns INVALID_RECORD. */
enum error json_refuse_at(struct slice text, const uint8_t *at, const char *why,
                          struct schema_problem *problem);

#endif
