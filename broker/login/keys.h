/* SPDX-License-Identifier: Apache-2.0 */
/* The names of client properties, and the values that each may have. Pure. */
#ifndef BROKER_LOGIN_KEYS_H
#define BROKER_LOGIN_KEYS_H

#include "base/slice.h"

enum key_origin {
    KEY_UNKNOWN,
    KEY_SHARED, /* librdkafka has it, or topicfs adds it. */
    KEY_JAVA,   /* It marks a file as Java's. */
};

struct key {
    enum key_origin origin;
    struct slice name; /* The main one. It may point into the name that was asked for. */
    bool is_path;
    const char *choices; /* "MAIN|ALIAS MAIN ...". NULL: any text. */
    const char *refusal; /* Why the key cannot be honoured. NULL: it can. */
};

struct key key_find(struct slice name);

/* The main spelling of a value in any case. Null: it is none of the key's choices. */
struct slice key_choice(const struct key *key, struct slice value);

#endif
