/* SPDX-License-Identifier: Apache-2.0 */
/* The schemas that the keys or the values of some records name. Pure.
 *
 * Binary data may look like any number of ids. So only the lowest ids are kept, then GUIDs, and
 * then doubtful claims. */
#ifndef FS_TABLES_TAGS_H
#define FS_TABLES_TAGS_H

#include "fs/formats/claim.h"

enum { USED_TAGS_MAX = 256 };

struct used_tag {
    struct schema_tag tag;
    uint32_t unused;
    int64_t last_offset;
};

/* A zeroed one is empty. The owner frees `each`. */
struct used_tags {
    struct used_tag *each; /* In the order of tag_compare. */
    uint32_t count;
};

/* For qsort and bsearch, on structs that begin with a tag. */
int tag_compare(const void *one, const void *other);

/* OUT_OF_MEMORY. */
enum error used_tags_add(struct used_tags *tags, const struct schema_tag *tag, int64_t offset);

/* Forgets the tags that only records before `offset` have. */
void used_tags_trim(struct used_tags *tags, int64_t offset);

#endif
