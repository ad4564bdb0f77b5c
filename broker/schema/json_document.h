/* SPDX-License-Identifier: Apache-2.0 */
/* Tokens, key sets and credentials as JSON, with bounds on their depth and memory. Pure. */
#ifndef BROKER_SCHEMA_JSON_DOCUMENT_H
#define BROKER_SCHEMA_JSON_DOCUMENT_H

#include "schema/jvalue.h"

enum { JOSE_DEPTH_MAX = 32, JOSE_ARENA_BYTES_MAX = 16 << 20 };

struct json_document {
    const struct jvalue *root;     /* NULL after an error. */
    struct schema_problem problem; /* It never quotes the text, which may be secret. */
};

/* Of two members with one name the last counts, as RFC 7519 allows. Fails as jvalue_parse does. */
static inline enum error json_document_parse(struct slice text, struct arena *arena,
                                             struct json_document *ret_document)
{
    return jvalue_parse(text, JVALUE_KEEP_LAST, JOSE_DEPTH_MAX, arena, &ret_document->root,
                        &ret_document->problem);
}

/* Copies a string with a NUL behind it. False: it is no string, it is longer than `size` - 1 bytes,
 * or it holds a NUL. Accepts NULL. */
static inline bool json_text(const struct jvalue *value, char *ret_text, size_t size)
{
    struct slice text = jvalue_string(value);
    if (slice_is_null(text) || text.size >= size || strlen(jvalue_text(value)) != text.size)
        return false;
    memcpy(ret_text, text.data, text.size + 1);
    return true;
}

#endif
