/* SPDX-License-Identifier: Apache-2.0 */
/* The URIs of `$id` and `$ref`: relative references (RFC 3986) and JSON pointers (RFC 6901). */
#ifndef BROKER_SCHEMA_JSON_URI_H
#define BROKER_SCHEMA_JSON_URI_H

#include "schema/jvalue.h"

enum { URI_BYTES_MAX = 4096 };

/* `base` has no fragment. An empty fragment is dropped. NULL: out of memory. */
char *uri_resolve(struct arena *arena, const char *base, const char *reference);

/* `fragment` is "" or "#/a/0". NULL: there is no such value. Accepts a `root` of NULL. */
const struct jvalue *uri_follow_pointer(const struct jvalue *root, const char *fragment);

#endif
