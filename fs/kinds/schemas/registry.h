/* SPDX-License-Identifier: Apache-2.0 */
/* What the topic `_schemas` says, read as far as it goes whenever somebody asks: every node sees
 * what any of them, or another registry, has written.
 *
 *   registry_refresh --> ListOffsets: where is the end? --> consumer: records up to there --> done
 *         '-- one is under way --> the next one
 *
 * Inside the monitor. */
#ifndef FS_SCHEMAS_REGISTRY_H
#define FS_SCHEMAS_REGISTRY_H

#include "base/table.h"
#include "client/consumer.h"

struct schema_version {
    int32_t version;
    int32_t id;
    bool is_deleted;
    char *type; /* "AVRO" */
    char *text;
};

struct schema_subject {
    UT_hash_handle hh;
    char *level; /* How its versions have to fit each other; NULL: as all others. */
    struct schema_version *versions; /* In order. */
    uint32_t count;
    uint32_t capacity;
    char name[];
};

struct registry_wait {
    struct list link;
    void (*done)(struct registry_wait *wait, enum error error);
};

struct change;
struct tree;

struct registry {
    struct tree *tree;
    struct uuid topic_id; /* Of the topic that was read; zero: there is none. */
    int64_t next;         /* The offset to read on from. */
    struct schema_subject *subjects;
    char *level; /* Of subjects without one; NULL: BACKWARD. */
    int32_t id_max;
    struct list changes; /* struct change: see fs/kinds/schemas/change.h. */
    struct change *changing;
    /* A refresh. */
    bool is_busy;
    struct list serving;
    struct list waiting; /* For the next one. */
    int64_t deadline_ms;
    struct client_request request;
    struct client_consumer consumer;
    struct timer timer;
    enum error error;
};

extern const char schemas_topic[];

enum error registry_new(struct tree *tree, struct registry **ret_registry);
/* Nothing is under way: see tree->operations. Accepts NULL. */
void registry_free(struct registry *registry);

/* `done` comes once, never from inside. NONE: what is known is as new as the call. */
void registry_refresh(struct registry *registry, struct registry_wait *wait);

/* NULL: never heard of. */
struct schema_subject *registry_find(const struct registry *registry, const char *name);
/* The newest that was not deleted; NULL: there is none. */
const struct schema_version *schema_latest(const struct schema_subject *subject);
const struct schema_version *schema_version_find(const struct schema_subject *subject,
                                                 int32_t version);
/* "BACKWARD", "FULL_TRANSITIVE", ...: its own, or that of all. */
const char *registry_level(const struct registry *registry, const struct schema_subject *subject);

extern const struct inode_class schemas_class; /* schemas.c */

#endif
