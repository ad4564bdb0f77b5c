/* SPDX-License-Identifier: Apache-2.0 */
/* The versions of schemas that were set aside with `_schemas`, beside those of the live topic. A
 * lost version returns with its id, because records name that.
 *
 *   aside_versions_read_live -> aside_versions_read_fork... -> aside_versions_check... */
#ifndef BROKER_ASIDE_VERSIONS_H
#define BROKER_ASIDE_VERSIONS_H

#include "aside/plan.h"
#include "base/arena.h"
#include "registry/schema_record.h"

/* One record of a version. */
struct aside_version {
    struct aside_version *next; /* In the order of the log. */
    struct schema_record record;
    bool is_replaced; /* By a later record of that subject and number, or by a tombstone. */

    /* The rest is for lost versions. */
    int32_t number;       /* It returns under this one. */
    bool is_superseded;   /* Its subject has changed since the fork, so it returns soft-deleted. */
    bool is_present;      /* The live subject has it. */
    const char *obstacle; /* Why it cannot return; NULL: it can. */
    bool is_wanted;
};

struct aside_versions {
    struct arena arena;
    struct aside_version *live, *lost;
    struct aside_table index; /* See versions.c. */
    int64_t deleted_ms; /* When a former `_schemas` was deleted; 0: never. The caller sets it. */
};

void aside_versions_init(struct aside_versions *versions);
void aside_versions_done(struct aside_versions *versions);

enum error aside_versions_read_live(struct aside_versions *versions, struct aside_log *log);
/* `plan` is that of a copy of `_schemas` against the same live log. *ret_unrestored counts its
 * changes that the registry lacks: versions, but also settings and deletions, which never return.
 */
enum error aside_versions_read_fork(struct aside_versions *versions, const struct aside_plan *plan,
                                    uint64_t *ret_unrestored);

/* Wants the version and those that it refers to, unless they are present or have an obstacle. */
void aside_version_want(struct aside_versions *versions, struct aside_version *version);

struct aside_undecodable {
    uint64_t count;
    int64_t offset; /* These two are of the first such record. */
    const char *reason;
};

/* Wants the lost versions that the returning records of `topic` name, and counts the records whose
 * schema cannot return. */
enum error aside_versions_check(struct aside_versions *versions, const struct aside_plan *plan,
                                const char *topic, unsigned included,
                                struct aside_undecodable *ret_undecodable);

#endif
