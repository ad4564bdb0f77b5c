/* SPDX-License-Identifier: Apache-2.0 */
/* The schemas by which one file shows its records. An answer of the registry is never taken back
 * for a record that it was given for, so a record always has the same line:
 *
 *   id 7 in partition 0:   | not registered: bytes and a reason | decoded ...
 *                          0                                 unknown_to
 *
 * The tags of a reader's set are claims. Any thread. */
#ifndef FS_SCHEMA_SET_H
#define FS_SCHEMA_SET_H

#include "fs/formats/claim.h"

#include <pthread.h>
#include <stdatomic.h>

enum {
    SCHEMA_WANTS_MAX = 128, /* In one fetch. Each fetch means one more walk of the batch. */
    /* Binary values that only look like ids would fill the memory. Beyond this many, the ids
     * without a schema are forgotten and looked up again. */
    SCHEMA_UNKNOWN_MAX = 16384,
};

struct schema_entry;

/* A zeroed one is empty. */
struct schema_set {
    pthread_mutex_t lock;
    struct schema_entry *entries;
    /* See schema_set_bind. Each is set once. */
    uint64_t topic_mark;
    const atomic_uint_fast64_t *current_mark;
    uint64_t id_reuses; /* The registry's, at the first answer. Inside the monitor. */
    uint32_t unknown_count;
    bool has_forgotten;
    /* See schema_set_save. Changes are saved one by one until they outnumber the entries. */
    bool saves_changes;
    uint32_t change_count;
    struct text changes;
};

/* One thread's view of a set, for one partition. */
struct schema_cursor {
    struct schema_set *set;
    int32_t partition;
    struct slice user; /* The rights of this user count. Null: the inode names the user. */
    const struct schema_entry *last[2]; /* For values and for keys: these need no lock. */
    /* The set has no answer for these tags, of records below `wanted_to`. */
    uint32_t wanted_count;
    int64_t wanted_to;
    struct schema_tag wanted[SCHEMA_WANTS_MAX];
    bool is_wanted_for_key[SCHEMA_WANTS_MAX];
};

struct schema_found {
    const struct schema *schema; /* Valid as long as the set. */
    int32_t id;                  /* 0: a GUID without a schema. */
    const char *write_rule;      /* A rule that a writer would have to run, or NULL. */
    enum claim_verdict verdict;
};

/* The schema of the record at `offset`. NOT_FOUND with a problem. PENDING: the tag is wanted now.
 */
enum error schema_set_find(struct schema_cursor *cursor, const struct schema_tag *tag, bool is_key,
                           int64_t offset, struct schema_found *ret_found,
                           struct schema_problem *problem);

/* The registry's answer for one tag. */
struct schema_answer {
    struct schema_tag tag;
    int32_t partition;
    int32_t id;
    struct schema *schema;      /* The set takes a hold of its own. NULL: there is none, */
    int64_t unknown_to;         /* for the records below this offset, */
    const char *flaw;           /* or it cannot be parsed for this reason. */
    const char *write_rule;     /* See schema_found. The set copies it. */
    enum claim_verdict verdict; /* Any other than CLAIM_ACCEPTED comes without a schema. */
};

/* Ties the set to the topic `_schemas` that `current_mark` stands for now (0: none yet). Another
 * topic has other schemas under the same ids. So while the mark is another, the set wants every
 * schema again, and this returns STALE. */
enum error schema_set_bind(struct schema_set *set, const atomic_uint_fast64_t *current_mark);

/* STALE: the previous program decoded with a schema that is gone. OUT_OF_MEMORY. */
enum error schema_set_add(struct schema_set *set, const struct schema_answer *answer);

/* Forgets the ids without a schema: all of them, or only if they are too many. */
void schema_set_forget(struct schema_set *set, bool only_if_full);

bool schema_set_is_empty(struct schema_set *set);

/* Stores the first tags that have no schema, and returns their number. */
uint32_t schema_set_unknown(struct schema_set *set, struct schema_tag *ret_tags,
                            uint32_t count_max);

/* The same for the claims that were doubted, each once. */
uint32_t schema_set_doubted(struct schema_set *set, struct schema_tag *ret_claims,
                            uint32_t count_max);

/* Whether the registry would now give another answer for some record. */
bool schema_set_is_stale(struct schema_set *set,
                         bool (*is_registered)(void *context, const struct schema_tag *tag),
                         void *context);

/* For the hand-over store: fills an empty text, which the caller frees. True: it has the whole set.
 * False: it has the changes, which belong behind the bytes of the previous call. */
bool schema_set_save(struct schema_set *set, bool needs_whole, struct text *ret_bytes);

/* A set that was loaded wants its schemas again. OUT_OF_MEMORY. */
enum error schema_set_load(struct schema_set *set, struct slice bytes);

/* No cursor is left. */
void schema_set_done(struct schema_set *set);

#endif
