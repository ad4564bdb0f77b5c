/* SPDX-License-Identifier: Apache-2.0 */
/* The lines of the principals file: "uid 1000 User:billing", "gid 200 User:ops". Only principals.c
 * uses this, with its lock. */
#ifndef FS_TREE_MAPPINGS_H
#define FS_TREE_MAPPINGS_H

#include "fs/tree/principals.h"

#define PRINCIPAL_PREFIX "User:"

struct mappings {
    struct mapping *each; /* Sorted. */
    size_t count;
    size_t group_count;
};

/* The principal of that name in `all`, which is added if there is none. NULL: out of memory. */
struct principal *principal_get(struct list *all, const char *name, size_t size);

/* Adds the principals to `all`. The caller frees `each`. INVALID_CONFIG: a line is wrong. */
enum error mappings_parse(struct principals_file file, struct slice text, struct list *all,
                          struct mappings *ret_mappings, struct failure *failure);

/* The user's own line counts, or else that of the first group that has one. NULL: no line. */
struct principal *mappings_match(const struct mappings *mappings, uid_t uid, const gid_t *groups,
                                 size_t group_count);

/* False: no group's line has this principal. */
bool mappings_group_of(const struct mappings *mappings, const struct principal *principal,
                       gid_t *ret_group);

/* Makes or removes the empty file that tells the next start that users were mapped. An empty `path`
 * does nothing. */
void mappings_mark(const char *path, bool maps_users);

/* False: the word is no uid or gid. */
bool mappings_id_parse(struct slice word, uint32_t *ret_id);

#endif
