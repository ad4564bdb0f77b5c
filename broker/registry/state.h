/* SPDX-License-Identifier: Apache-2.0 */
/* The state that the records of `_schemas` add up to. Only this module includes it. */
#ifndef BROKER_REGISTRY_STATE_H
#define BROKER_REGISTRY_STATE_H

#include "catalog/catalog.h"
#include "catalog/setback.h"
#include "client/consumer.h"
#include "client/transaction.h"
#include "registry/index.h"
#include "registry/question.h"
#include "registry/schema_record.h"

struct identity {
    uint8_t bytes[16];
};

/* One reference of a schema, in the index of referrers. */
struct stored_reference {
    struct index_entry entry;
    struct stored_schema *from;
    struct slice subject; /* With the context of the schema, if it names none. */
    int32_t version;
};

struct stored_schema {
    struct registry_schema shown;
    uint32_t holds; /* One for all its versions, and one for each job of the pool. */
    struct slice packed_references;
    struct stored_reference *links;
    struct index_entry by_id, by_guid;
    bool is_in_context; /* Then its id means nothing here. */
    bool has_unknown_format, has_rules;
    /* judge.c fills these in when a request first needs them. */
    bool has_identity;
    struct identity identity;
    uint64_t identity_failed; /* The generation of the last try, plus 1. */
    /* parsed.c */
    bool is_on_path;
    uint64_t walk;
    struct slice walk_name;
    struct cached *cached;
};

/* The parts of a stored record that a later record of the same key has to repeat. */
struct heritage {
    struct text extra;
    struct text keys; /* Other spellings of the key, each with a NUL behind it. */
};

struct stored_version {
    struct registry_version shown;
    struct heritage *heritage; /* Mostly NULL. */
};

struct stored_subject {
    struct registry_subject shown;
    UT_hash_handle hh;
    uint32_t version_capacity;
    uint64_t generation; /* Set at the last change. */
    bool has_config;
    struct heritage *config_heritage, *mode_heritage;
    char name[];
};

/* refresh.c */
struct registry_reader {
    bool is_busy, is_reading;
    struct list serving, waiting; /* struct registry_wait: of this round, and of the next. */
    struct task task;
    struct timer deadline;
    struct client_request request;
    struct client_consumer consumer;
    enum error error;
};

/* writer.c */
struct registry_writer {
    struct list queue;     /* struct change: they wait for their turn. */
    struct change *change; /* It has the turn. */
    struct registry_wait wait;
    struct task task;
    struct timer pause;
    struct uuid topic_id;
    struct client_request request;
    struct client_transaction transaction;
    struct buffer *batch, *noop;
    enum error outcome; /* The append's result, while the transaction is ended. */
    bool is_fenced;     /* No older producer of the transactional id can write any more. */
    int64_t fenced_end;
    uint32_t conflicts;
    int64_t conflict_end,
        conflict_ms; /* The end at the last conflict, and since when it is that. */
};

struct registry {
    const struct registry_back_end *remote; /* Not NULL: the state stays empty. */
    struct broker *broker;
    bool is_stopping;
    uint32_t under_way; /* Requests and loads. */

    struct setback_listener listener;
    atomic_uint_fast64_t topic_mark;
    struct uuid topic_id; /* Zero: there is no topic. */
    int64_t next;         /* The state is that of the records before this offset. */
    bool is_whole;        /* A refresh has succeeded since the state was last emptied. */
    uint64_t generation;
    uint64_t upheaval; /* The generation of the last change that may concern every subject. */
    int32_t highest_id;
    int32_t setback_epoch; /* The topic's, when the reading began (catalog/setback.h). */
    int32_t gap_epoch;     /* Ids have been skipped for the setbacks up to this one. */
    int32_t claimant;      /* The node that is to write next, until the time below. */
    int64_t claim_until_ms;
    struct stored_subject *subjects;
    bool is_sorted;
    struct stored_subject *own; /* The settings of the whole registry. */
    struct index ids, guids, referrers;

    struct list cache; /* struct cached: the least recently used comes first. */
    size_t cache_bytes;
    uint64_t walks;

    size_t candidate_bytes;      /* The sum of the changes' shares. */
    struct list candidate_queue; /* struct change: they wait for a share. */

    struct registry_reader reader;
    struct registry_writer writer;
};

static inline struct stored_schema *stored_schema_of(const struct registry_schema *schema)
{
    return container_of(schema, struct stored_schema, shown);
}

static inline struct stored_version *stored_version_of(const struct registry_version *version)
{
    return container_of(version, struct stored_version, shown);
}

static inline struct slice text_slice(const struct text *text)
{
    return slice_from(text->bytes, text->size);
}

/* For a zeroed one. False: out of memory, and nothing is to be freed. A state that is in no broker
 * may be used by any one thread. */
bool state_init(struct registry *registry);
void state_done(struct registry *registry);
/* False: out of memory. The state is then incomplete, and has to be emptied. */
bool state_apply(struct registry *registry, const struct schema_record *record);
void state_empty(struct registry *registry);
/* The highest id once so many are skipped. */
int32_t state_id_after_gap(const struct registry *registry, int32_t gap);

/* A null name gives the settings of the whole registry. */
struct stored_subject *stored_subject_find(const struct registry *registry, struct slice name);
struct stored_schema *stored_schema_hold(struct stored_schema *schema);
void stored_schema_release(struct stored_schema *schema); /* Accepts NULL. */

bool schema_has_content(const struct stored_schema *schema, enum schema_format format,
                        struct slice text, struct slice references);
/* A schema of the default context with exactly this content, and without rules. */
struct stored_schema *schema_find_content(const struct registry *registry,
                                          enum schema_format format, struct slice text,
                                          struct slice references, struct uuid guid);
/* A version that refers to this one. Versions of the subject `except` do not count. */
const struct registry_version *referrer_find(const struct registry *registry,
                                             const struct registry_version *version,
                                             bool with_deleted,
                                             const struct registry_subject *except);
/* The size of ":.name:" at the start of a subject, or 0. */
size_t context_size(struct slice subject);

#endif
