/* SPDX-License-Identifier: Apache-2.0 */
/* The schema registry of one node: the state of the topic `_schemas`, and changes of it. The REST
 * API and the checks of Produce use this, and a mount uses question.h. Inside the monitor.
 *
 * Every `done` comes once, as a task. Pointers into the state hold until the monitor is left. */
#ifndef BROKER_REGISTRY_REGISTRY_H
#define BROKER_REGISTRY_REGISTRY_H

#include "base/executor.h"
#include "base/table.h"
#include "schema/envelope.h"

#include <stdatomic.h>

struct broker;
struct registry; /* broker->registry. It reads nothing until it is asked. */

#define REGISTRY_TOPIC "_schemas"

enum { REGISTRY_NAME_BYTES_MAX = 1024 }; /* A new subject, and the name of a reference. */

enum error registry_new(struct broker *broker, struct registry **ret_registry);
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
    struct list versions; /* struct registry_version, by of_schema. */
};

struct registry_version {
    struct registry_subject *subject;
    struct registry_schema *schema;
    struct list of_schema;
    int32_t number;
    bool is_deleted;
};

/* The settings of a subject, or of the whole registry. A null slice is not set. */
struct registry_settings {
    struct slice compatibility; /* "BACKWARD", ... */
    struct slice policy;        /* "STRICT", "LENIENT" */
    struct slice alias;
    int8_t normalize; /* -1: not set. */
    enum registry_mode mode;
};

struct registry_subject {
    struct slice name;
    struct registry_version **versions; /* Ascending. */
    uint32_t version_count;
    struct registry_settings settings;
};

/* ---- reading ---- */

struct registry_wait {
    struct list link;
    void (*done)(struct registry_wait *wait, enum error error);
};

/* NONE: the state is at least as new as this call. Callers of one turn share one round. */
void registry_refresh(struct registry *registry, struct registry_wait *wait);
/* Rises with every record that is applied. */
uint64_t registry_generation(const struct registry *registry);
/* Stands for the id of the topic `_schemas`, also across restarts; 0: there is none. Schema ids
 * hold for one such topic only. Any thread may read it. */
const atomic_uint_fast64_t *registry_topic_mark(const struct registry *registry);

/* These answer from memory. NULL: not known. */
const struct registry_subject *registry_subject_find(const struct registry *registry,
                                                     struct slice name);
const struct registry_schema *registry_schema_find(const struct registry *registry,
                                                   const struct schema_tag *tag);
/* -1 is the latest. `subject` may be NULL. */
const struct registry_version *registry_version_find(const struct registry_subject *subject,
                                                     int32_t number, bool with_deleted);
/* The subjects that have a version, deleted or not, in the order of their names. */
void registry_subject_each(struct registry *registry,
                           void (*each)(void *context, const struct registry_subject *subject),
                           void *context);
/* The versions that refer to this one, and are not deleted. */
void registry_referrer_each(const struct registry *registry, const struct registry_version *version,
                            void (*each)(void *context, const struct registry_version *referrer),
                            void *context);
/* Only what is set for the whole registry. */
const struct registry_settings *registry_own_settings(const struct registry *registry);
/* With the registry's and the defaults filled in. `subject` may be NULL. */
struct registry_settings registry_settings_in_force(const struct registry *registry,
                                                    const struct registry_subject *subject);

/* A parsed schema, from a bounded cache or from the pool. An unknown one waits for a refresh. */
struct registry_load {
    struct schema_tag tag;
    struct slice subject; /* Not null: its latest version, after a refresh, instead of `tag`. */
    void (*done)(struct registry_load *load);
    /* NOT_FOUND. MALFORMED or TOO_LARGE, with a problem: the stored text cannot be parsed. Any
     * other error says nothing about the schema, and may have a problem too. */
    enum error error;
    struct schema_problem problem;
    struct schema *schema; /* Held for the caller. */
    int32_t id;
    /* The implementation's own. */
    struct registry *registry;
    struct registry_wait wait;
    struct task task;
};

void registry_load_start(struct registry *registry, struct registry_load *load);
/* From the cache alone, and held for the caller. NULL: it has to be loaded. */
struct schema *registry_load_cached(struct registry *registry, const struct schema_tag *tag);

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
};

/* The caller has checked the user's rights. It owns the struct, and all that it points to, until
 * `done`, and then calls registry_request_done. */
struct registry_request {
    enum registry_action action;
    struct slice subject; /* Null: the whole registry. */
    enum schema_format format;
    struct slice text;
    const struct registry_reference *references;
    uint32_t reference_count;
    int32_t id;      /* In mode IMPORT. 0: not given. */
    int32_t version; /* 0: not given. -1: the latest. The result is stored here, as is `id`. */
    struct registry_settings settings;
    bool normalize, with_deleted, is_permanent, is_forced;
    bool keeps_settings;    /* REGISTRY_DELETE_SUBJECT leaves the subject's config and mode. */
    struct slice principal; /* For the audit. Null: not known, and nothing is audited. */
    struct slice host;
    void (*done)(struct registry_request *request);
    /* Results. */
    int32_t code;     /* Confluent's error_code, such as 40401. 0: success. */
    enum error error; /* The same for the mount. */
    /* After an error, its message. After REGISTRY_CHECK, a line for each reason against. */
    struct text message;
    bool is_cut_off;   /* More text could mend the schema. */
    int32_t *versions; /* The versions that REGISTRY_DELETE_SUBJECT deleted. */
    uint32_t version_count;
    struct uuid guid; /* After REGISTRY_REGISTER and REGISTRY_LOOK_UP. */
    /* The implementation's own. */
    struct registry *registry;
    struct task task;
};

void registry_request_start(struct registry *registry, struct registry_request *request);
void registry_request_done(struct registry_request *request);

/* Aborts the transaction that a writer of an older release has left open in the topic. */
void registry_end_transaction(struct registry *registry);

#endif
