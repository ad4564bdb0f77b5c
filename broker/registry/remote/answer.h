/* SPDX-License-Identifier: Apache-2.0 */
/* The JSON of a registry's answers, checked. Results point into the JSON and the arena. Pure.
 *
 * MALFORMED: it is not what the API defines. OUT_OF_MEMORY. */
#ifndef BROKER_REGISTRY_REMOTE_ANSWER_H
#define BROKER_REGISTRY_REMOTE_ANSWER_H

#include "registry/registry.h"
#include "schema/jvalue.h"

enum { ANSWER_BYTES_MAX = 16 << 20 };

/* Sets the limit of the arena, which is empty. */
enum error answer_parse(struct slice body, struct arena *arena, const struct jvalue **ret_root);

struct answer_version {
    struct registry_schema schema; /* The id and the GUID are zero if the answer has none. */
    int32_t number;                /* The same. */
    bool has_unknown_format;
};

enum error answer_version_read(const struct jvalue *root, struct arena *arena,
                               struct answer_version *ret_version);

/* A version or an id. 0: it is no positive number of 31 bits. */
int32_t answer_number(const struct jvalue *value);
/* Null: it is no string, or it is empty, or has a NUL. */
struct slice answer_name(const struct jvalue *value);
/* A level or a mode. Null: it has other characters than capitals and '_'. */
struct slice answer_word(const struct jvalue *value);
/* The id of the default context among those of a GUID, or else the first. 0: there is none. */
int32_t answer_id_of_guid(const struct jvalue *root);

#endif
