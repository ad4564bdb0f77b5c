/* SPDX-License-Identifier: Apache-2.0 */
/* Checks of schemas and their records, for the tests of all formats. */
#ifndef TESTS_SCHEMA_SCHEMA_FIXTURE_H
#define TESTS_SCHEMA_SCHEMA_FIXTURE_H

#include "schema/schema.h"

#include <cmocka.h>

/* A string literal that may hold NULs. */
#define BYTES(literal) slice_from(literal, sizeof(literal) - 1)

/* JSON with ' for ". The last few results stay valid. */
const char *json(const char *text);

/* Fails the test unless the text is a schema. */
struct schema *parsed(enum schema_format format, const char *text);
void assert_printed(const struct schema *schema, enum schema_form form, const char *expected);
void assert_identity(enum schema_format format, const char *first, const char *second,
                     bool is_same);
void assert_contains(const char *text, const char *part);
/* `difference` is a part of the reasons; NULL: the reader reads the writer. */
void assert_reads(enum schema_format format, const char *reader, const char *writer,
                  const char *difference);

/* `value` encodes to `bytes`, unless those are null. They are valid, and decode to `shown`, or with
 * NULL to `value`. */
void assert_codec(const struct schema *schema, const char *value, struct slice bytes,
                  const char *shown);
/* `reason` is a part of the problem. */
void assert_not_encoded(const struct schema *schema, const char *value, const char *reason);
void assert_not_decoded(const struct schema *schema, struct slice bytes, const char *reason);

/* Refuses each allocation of parsing, printing, comparing, encoding and decoding in turn. */
void sweep_allocations(enum schema_format format, const char *text, const char *value);

#endif
