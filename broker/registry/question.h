/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of a mount, which both back ends answer: the node's own state, and a registry behind a
 * URL (remote/remote.h). The latter has only these, registry_load_start, registry_request_start and
 * registry_topic_mark. Inside the monitor. */
#ifndef BROKER_REGISTRY_QUESTION_H
#define BROKER_REGISTRY_QUESTION_H

#include "registry/registry.h"

/* Deleted versions do not count. */
enum registry_question_kind {
    QUESTION_SUBJECTS, /* A word for each subject that has a version, in the order of the names. */
    QUESTION_NUMBERS,  /* A number for each version of the subject. */
    QUESTION_VERSIONS, /* The same with their schemas, which may lack their texts. */
    QUESTION_VERSION,  /* Only the version `number`, if it exists. -1 is the latest. */
    QUESTION_LEVEL,    /* These two give the word that is in force. */
    QUESTION_MODE,
    /* A word for each subject that has `tag`, also in a deleted version. A node answers from
     * memory. A remote registry that will not tell gives none. */
    QUESTION_HOLDERS,
    QUESTION_TAGS, /* No item. It brings registry_has_schema up to date, at least for `tags`. */
};

struct registry_item {
    struct slice word;
    int32_t number;
    const struct registry_schema *schema; /* Without its list of versions. */
};

/* The caller owns it, and all that it points to, until `done`. */
struct registry_question {
    enum registry_question_kind kind;
    struct slice subject; /* Null: the default context. The last two kinds take a topic. */
    int32_t number;
    const struct schema_tag *tags; /* They had no schema when they were loaded. */
    uint32_t tag_count;
    struct schema_tag tag; /* These two are for QUESTION_HOLDERS. */
    bool is_key;
    /* These three are only for a registry behind a URL. */
    bool with_deleted;         /* QUESTION_SUBJECTS also gives the deleted ones. */
    bool is_paced;             /* As in struct registry_export. */
    atomic_bool *is_cancelled; /* It ends the call in place of the stop. May be NULL. */
    /* For each item, right before a `done` without an error. */
    void (*each)(struct registry_question *question, const struct registry_item *item);
    /* Once, as a task. `reason` is empty if the error says it all. */
    void (*done)(struct registry_question *question, enum error error, const char *reason);
    /* The implementation's own. */
    struct registry *registry;
    struct registry_wait wait;
    struct task task;
    enum error error;
};

/* The answer is at least as new as this call. Only a remote "unknown" may be 5 s old. */
void registry_ask(struct registry *registry, struct registry_question *question);

/* From memory, for a tag that was loaded before. */
bool registry_has_schema(const struct registry *registry, const struct schema_tag *tag,
                         struct slice topic);

/* The reason for a load that has not ended in time, or has failed without a problem. */
const char *registry_silence(const struct registry *registry);

/* ---- for remote/ ---- */

struct registry_export;

struct registry_back_end {
    void (*ask)(struct registry *, struct registry_question *);
    void (*load_start)(struct registry *, struct registry_load *);
    void (*request_start)(struct registry *, struct registry_request *);
    enum error (*export_start)(struct registry *, struct registry_export *);
    bool (*has_schema)(const struct registry *, const struct schema_tag *, struct slice topic);
    const char *(*silence)(const struct registry *);
};

#endif
