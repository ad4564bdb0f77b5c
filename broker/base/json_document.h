/* SPDX-License-Identifier: Apache-2.0 */
/* Parses a JSON document from outside with jansson, with bounds on its depth and its memory.
 * Any thread. This file also gives jansson its allocator: nothing else may set one. */
#ifndef BROKER_BASE_JSON_DOCUMENT_H
#define BROKER_BASE_JSON_DOCUMENT_H

#include "base/arena.h"
#include "base/error.h"

#include <jansson.h>

/* For tokens and key sets: a claim that nobody reads may hold \u0000 or a number of any size. All
 * numbers become doubles. Of two members with one name the last counts, as RFC 7519 allows. */
enum { JOSE_FLAGS = JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, JOSE_DEPTH_MAX = 32 };
enum { JOSE_ARENA_BYTES_MAX = 16 << 20 };

struct json_document {
    json_t *root; /* Lies in the arena: never change it, and never call json_decref on it. */
    json_error_t problem;
};

/* `flags` are jansson's. MALFORMED: `problem` says why and where, and may quote the text. A
 * document that exceeds `depth_max` or the arena's limit is malformed too. OUT_OF_MEMORY. */
enum error json_document_parse(struct slice text, size_t flags, uint32_t depth_max,
                               struct arena *arena, struct json_document *ret_document);

/* True for a string with exactly these bytes. Accepts NULL. */
bool json_equals(const json_t *value, struct slice text);

static inline bool json_equals_text(const json_t *value, const char *text)
{
    return json_equals(value, slice_of(text));
}

/* Copies a string with a NUL behind it. False: it is no string, it is longer than `size` - 1 bytes,
 * or it holds a NUL. Accepts NULL. */
bool json_text(const json_t *value, char *ret_text, size_t size);

#endif
