/* SPDX-License-Identifier: Apache-2.0 */
/* The version of a key, as a conditional write names it. Pure.
 *
 *   0:41:ID   the partition and the offset of the key's latest record, and the id of its topic
 *   0:41      the same in whichever topic has the name now
 *   none      the key has no value */
#ifndef FS_VERSION_H
#define FS_VERSION_H

#include "base/slice.h"
#include "base/uuid.h"

enum { VERSION_TEXT_BYTES = 32 + UUID_TEXT_BYTES };

#define VERSION_FORM_REASON                                                                        \
    "a version is PARTITION:OFFSET, such as 0:41, with or without :TOPIC_ID, or none"

struct version {
    int32_t partition; /* -1: none. */
    int64_t offset;
    struct uuid topic_id; /* Zero: the version names no topic. */
};

#define VERSION_NONE ((struct version){.partition = -1, .offset = -1})

static inline bool version_is_none(struct version version)
{
    return version.partition < 0;
}

/* Accepts only what version_write makes. */
bool version_read(struct slice text, struct version *ret_version);
/* Returns `ret_text`. */
const char *version_write(struct version version, char ret_text[VERSION_TEXT_BYTES]);

#endif
