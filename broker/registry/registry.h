/* SPDX-License-Identifier: Apache-2.0 */
/* The schema registry of one node: the state of the topic `_schemas`, and changes of it. The REST
 * API and the checks of Produce use this, and a mount uses question.h. Inside the monitor.
 *
 * Every `done` comes once, as a task. Pointers into the state hold until the monitor is left. */
#ifndef BROKER_REGISTRY_REGISTRY_H
#define BROKER_REGISTRY_REGISTRY_H

#include "base/executor.h"
#include "base/table.h"
#include "registry/context.h"
#include "registry/contract.h"
#include "schema/envelope.h"

#include <stdatomic.h>

struct broker;
struct procedure;
struct registry; /* broker->registry. It reads nothing until it is asked. */

#define REGISTRY_TOPIC "_schemas"
#define REGISTRY_FOREIGN_IDS_KEY "topicfs.schema.foreign.ids"

enum { REGISTRY_NAME_BYTES_MAX = 1024 }; /* A new subject, and the name of a reference. */

struct registry *registry_new(struct broker *broker);
/* For a node that has started. Reads the stored schemas, so that other stored state cannot take
 * their memory, and lets the cache follow its share from then on. */
void registry_warm(struct registry *registry);
/* All that is under way ends soon, with CLOSING. Free it once it is idle. All three accept NULL. */
void registry_stop(struct registry *registry);
bool registry_idle(const struct registry *registry);
void registry_free(struct registry *registry);

enum registry_mode {
    MODE_UNSET,
    MODE_READWRITE,
    MODE_READONLY,
    MODE_READONLY_OVERRIDE,
    MODE_IMPORT
};

const char *registry_mode_name(enum registry_mode mode); /* NULL for MODE_UNSET. */
enum registry_mode registry_mode_find(struct slice name);

struct registry_reference {
    struct slice name, subject;
    int32_t version;
};

/* One id of one context. Versions of many subjects share it. */
struct registry_schema {
    int32_t id;
    struct uuid guid;
    enum schema_format format;
    struct slice text;
    const struct registry_reference *references;
    uint32_t reference_count;
    struct slice contract; /* Packed. */
    struct slice context;  /* ":.team:", or empty. */
    struct list versions;  /* struct registry_version, by of_schema. */
};

struct registry_version {
    struct registry_subject *subject;
    struct registry_schema *schema;
    struct list of_schema;
    int32_t number;
    bool is_deleted;
    int64_t timestamp_ms; /* That of its last record. */
};

/* The settings of a subject or a context: see settings.h. A null slice is not set. */
struct registry_settings {
    struct slice compatibility; /* "BACKWARD", ... */
    struct slice policy;        /* "STRICT", "LENIENT" */
    struct slice alias;
    struct slice normalize, validate_new;
    struct slice group; /* Only versions that agree in this property are compared. */
    struct slice defaults[2], overrides[2];                       /* By enum contract_part. */
    struct slice alias_for_deks, validate_fields, validate_rules; /* Only kept. */
    enum registry_mode mode;
};

struct registry_subject {
    struct slice name;
    struct registry_version **versions; /* Ascending. */
    uint32_t version_count;
    struct registry_settings settings;
    bool is_context; /* The name is that of a context, which stays listed while it is empty. */
};

/* ---- reading ---- */

struct registry_wait {
    struct list link;
    void (*done)(struct registry_wait *wait, enum error error);
};

/* NONE: the state is at least as new as this call. Callers of one turn share one round. */
void registry_refresh(struct registry *registry, struct registry_wait *wait);
/* The same for a procedure. A cancel waits for the round. */
enum error registry_refresh_await(struct procedure *self, struct registry *registry);
/* For an answer from memory: another node may have deleted the id, and imported another schema
 * under it. False: the state is recent, and nothing is started. Otherwise `done` comes with NONE,
 * after a refresh or a moment's wait for it. */
bool registry_refresh_if_old(struct registry *registry, struct registry_wait *wait);
/* Rises when an id is imported that may have stood for another schema. */
uint64_t registry_id_reuses(const struct registry *registry);
/* Rises with every record that is applied. */
uint64_t registry_generation(const struct registry *registry);
/* Stands for the id of the topic `_schemas`, also across restarts; 0: there is none. Schema ids
 * hold for one such topic only. Any thread may read it. */
const atomic_uint_fast64_t *registry_topic_mark(const struct registry *registry);

/* These answer from memory. NULL: not known. */
const struct registry_subject *registry_subject_find(const struct registry *registry,
                                                     struct slice name);
/* A name without a context is in that of `from`, as in references and aliases. */
const struct registry_subject *registry_subject_from(const struct registry *registry,
                                                     struct slice from, struct slice name);
/* The subject with this name in the next context behind that of `after`. */
const struct registry_subject *registry_namesake_next(const struct registry *registry,
                                                      struct slice after);
/* An id of the default context, or a GUID of any. */
const struct registry_schema *registry_schema_find(const struct registry *registry,
                                                   const struct schema_tag *tag);
/* As a deserializer finds it. An id is looked for in the context of the subject or its alias.
 * Without one, a context in which the subject has the id is preferred to the default context. */
const struct registry_schema *registry_schema_for(const struct registry *registry,
                                                  const struct schema_tag *tag,
                                                  struct slice subject);
/* The same for the subject TOPIC-key or TOPIC-value. `topic` may be null. */
const struct registry_schema *registry_schema_of_topic(const struct registry *registry,
                                                       const struct schema_tag *tag,
                                                       struct slice topic, bool is_key);
/* The same for stored records. In a topic with foreign ids, only its own subjects give an id a
 * meaning. */
const struct registry_schema *registry_schema_of_stored(const struct registry *registry,
                                                        const struct schema_tag *tag,
                                                        struct slice topic, bool is_key);
/* The next schema with this GUID. `after` may be NULL. */
const struct registry_schema *registry_guid_next(const struct registry *registry,
                                                 const struct uuid *guid,
                                                 const struct registry_schema *after);
/* The newest version of the subject or its alias, in the schema's context, that has the schema. */
const struct registry_version *registry_version_with(const struct registry *registry,
                                                     const struct registry_schema *schema,
                                                     struct slice subject);
/* If the default context lacks the version, that of the first context that has it. */
const struct registry_version *registry_version_anywhere(const struct registry *registry,
                                                         struct slice subject, int32_t number,
                                                         bool with_deleted);
int32_t registry_highest_id(const struct registry *registry);
/* -1 is the latest. `subject` may be NULL. */
const struct registry_version *registry_version_find(const struct registry_subject *subject,
                                                     int32_t number, bool with_deleted);
/* All names with a version or a setting, and those of contexts, in order. */
void registry_subject_each(struct registry *registry,
                           void (*each)(void *context, const struct registry_subject *subject),
                           void *context);
/* The versions that refer to this one. */
void registry_referrer_each(const struct registry *registry, const struct registry_version *version,
                            bool with_deleted,
                            void (*each)(void *context, const struct registry_version *referrer),
                            void *context);
/* Only what is set for this name. Null is the default context. Never NULL. */
const struct registry_settings *registry_own_settings(const struct registry *registry,
                                                      struct slice subject);
/* With the inherited ones, a level and a mode. */
struct registry_settings registry_settings_in_force(const struct registry *registry,
                                                    struct slice subject);

/* A parsed schema, from a bounded cache or from the pool. An unknown one waits for a refresh. */
struct registry_load {
    struct schema_tag tag;
    struct slice topic; /* These two choose the context: see registry_schema_of_topic. */
    bool is_key;
    bool is_for_check;    /* The record is being written, so its id is this registry's. */
    struct slice subject; /* Not null: its latest version, after a refresh, instead of `tag`. */
    void (*done)(struct registry_load *load);
    /* NOT_FOUND. MALFORMED or TOO_LARGE, with a problem: the stored text cannot be parsed. Any
     * other error says nothing about the schema, and may have a problem too. */
    enum error error;
    struct schema_problem problem;
    struct schema *schema; /* Held for the caller. */
    int32_t id;
    char write_rule[RULE_LABEL_BYTES]; /* See contract_write_rule. */
    /* The implementation's own. */
    struct registry *registry;
    struct registry_wait wait;
    struct task task;
};

void registry_load_start(struct registry *registry, struct registry_load *load);
/* The same for a schema of the state. */
void registry_load_known(struct registry *registry, struct registry_load *load,
                         const struct registry_schema *schema);
/* From the cache alone, and held for the caller. NULL: it has to be loaded. */
struct schema *registry_load_cached(struct registry *registry, const struct registry_load *load);

/* ---- requests that parse or write ---- */

enum registry_action {
    REGISTRY_REGISTER,
    REGISTRY_LOOK_UP, /* The version of the subject that has this schema. */
    REGISTRY_CHECK,   /* Against `version`, or with 0 against what the level names. */
    REGISTRY_DELETE_VERSION,
    REGISTRY_DELETE_SUBJECT,
    REGISTRY_SET_CONFIG, /* The fields of `settings` that are set, but the mode. */
    REGISTRY_DELETE_CONFIG,
    REGISTRY_SET_MODE,
    REGISTRY_DELETE_MODE,
    REGISTRY_DELETE_CONTEXT,
};

/* The caller has checked the user's rights. It owns the struct, and all that it points to, until
 * `done`, and then calls registry_request_done. */
struct registry_request {
    enum registry_action action;
    struct slice subject; /* Null: the default context. */
    enum schema_format format;
    struct slice text;
    const struct registry_reference *references;
    uint32_t reference_count;
    struct slice contract; /* Packed. With it an empty text stands for the latest version. */
    int32_t id;            /* In mode IMPORT. 0: not given. */
    int32_t version; /* 0: not given. -1: the latest. The result is stored here, as is `id`. */
    struct registry_settings settings;
    uint32_t cleared_rows; /* A bit for each row of settings.h that is to be unset. */
    bool normalize, with_deleted, is_permanent, is_forced, is_recursive;
    struct slice principal; /* For the audit. Null: not known, and nothing is audited. */
    struct slice host;
    void (*done)(struct registry_request *request);
    /* Results. */
    int32_t code;     /* Confluent's error_code, such as 40401. 0: success. */
    enum error error; /* The same for the mount. */
    /* After an error, its message. After REGISTRY_CHECK, a line for each reason against. */
    struct text message;
    int32_t *versions; /* The versions that REGISTRY_DELETE_SUBJECT deleted. */
    uint32_t version_count;
    struct uuid guid; /* After REGISTRY_REGISTER and REGISTRY_LOOK_UP. */
    /* The implementation's own. */
    struct registry *registry;
    struct task task;
};

void registry_request_start(struct registry *registry, struct registry_request *request);
void registry_request_done(struct registry_request *request);

#endif
