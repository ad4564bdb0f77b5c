/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a text may become a subject's next version: it is an Avro schema, and fits those before
 * it as the subject's level wants it. On a thread of the pool: a schema may be large. */
#ifndef FS_SCHEMAS_JUDGE_H
#define FS_SCHEMAS_JUDGE_H

#include "base/executor.h"
#include "fs/kinds/schemas/registry.h"
#include "schema/schema.h"

/* "BACKWARD": the new one reads what the last one wrote; "FORWARD": the last one reads what the new
 * one writes; "FULL": both; "..._TRANSITIVE": all before it, not only the last. */
struct level {
    const char *name;
    bool reads_old;
    bool is_read_by_old;
    bool heeds_all;
};
/* NULL: no such level. */
const struct level *level_find(struct slice name);

struct judgement {
    struct work work;
    /* Copies. */
    char *text;
    const struct level *level;
    char **others; /* The newest first. */
    uint32_t other_count;
    /* Results. */
    enum error error; /* INVALID_RECORD with a reason. */
    bool is_cut_off;  /* More text could mend it. */
    char *canonical;  /* As it is to be kept. */
    char reason[SCHEMA_REASON_BYTES + 100];
};

/* Takes copies of what it needs. OUT_OF_MEMORY. */
enum error judgement_init(struct judgement *judgement, const struct registry *registry,
                          const struct schema_subject *subject, struct slice text);
/* For work.run; any thread. */
void judgement_run(struct work *work);
void judgement_done(struct judgement *judgement);

#endif
