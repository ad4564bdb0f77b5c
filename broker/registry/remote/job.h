/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a remote registry, and the jobs of its threads. Only this folder includes it. */
#ifndef BROKER_REGISTRY_REMOTE_JOB_H
#define BROKER_REGISTRY_REMOTE_JOB_H

#include "base/thread.h"
#include "registry/remote/remote.h"
#include "registry/remote/talk.h"
#include "registry/state.h"

struct remote {
    struct registry registry;
    struct remote_registry_options options;
    char silence[SCHEMA_REASON_BYTES];
    atomic_uint preferred;
    struct talk_habits habits;
    atomic_bool is_stopped;
    struct thread_pool pool;
    uint32_t job_count; /* Inside the monitor, as all below. */

    /* loads.c */
    struct remote_schema *schemas;
    struct list recent; /* The least recently used comes first. */
    uint64_t registrations;
};

static inline struct remote *remote_of(const struct registry *registry)
{
    return container_of(registry, struct remote, registry);
}

struct remote_job {
    enum error (*run)(struct remote_job *job, struct talk *talk); /* On a thread. */
    void (*done)(struct remote_job *job); /* Once, as a task. It may free the job. */
    enum error error;
    struct schema_problem problem; /* The talk's reason. */
    /* remote.c's own. */
    struct remote *remote;
    struct task task;
    int64_t deadline_ms;
};

/* The same id may stand for another schema in the context of another topic. */
struct remote_key {
    struct schema_tag tag;
    char topic[256]; /* Filled up with zeros. Empty for a GUID. */
};

struct remote_wish {
    struct remote_key key;
    bool is_key;
};

/* remote.c */
void remote_job_start(struct remote *remote, struct remote_job *job);
/* On a thread, for a job that its caller can cancel: the next request has the whole time again. */
void remote_talk_renew(const struct remote_job *job, struct talk *talk);

/* export.c, questions.c, changes.c */
enum error remote_export_start(struct registry *registry, struct registry_export *export);
void remote_ask(struct registry *registry, struct registry_question *question);
void remote_request_start(struct registry *registry, struct registry_request *request);

/* loads.c */
void remote_load_start(struct registry *registry, struct registry_load *load);
bool remote_has_schema(const struct registry *registry, const struct schema_tag *tag,
                       struct slice topic);
/* Whether the registry's "unknown" for this tag is too old. From now on it counts as new. */
bool remote_unknown_renew(struct remote *remote, const struct schema_tag *tag, struct slice topic,
                          struct remote_wish *ret_wish);
/* The tag has a schema now. */
void remote_unknown_drop(struct remote *remote, const struct remote_key *key);
void remote_schemas_free(struct remote *remote);

/* closure.c, on a thread. NOT_FOUND. */
enum error remote_schema_get(struct talk *talk, const struct remote_wish *wish,
                             struct answer_version *ret_version);

struct remote_parsed {
    struct schema *schema;
    int32_t id;
    bool lacks_reference;
    char write_rule[RULE_LABEL_BYTES];
};

/* The same with all that it refers to, parsed. MALFORMED and TOO_LARGE are the parser's. */
enum error remote_schema_parse(struct talk *talk, const struct remote_wish *wish,
                               struct remote_parsed *ret_parsed);

#endif
