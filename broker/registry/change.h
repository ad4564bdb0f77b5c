/* SPDX-License-Identifier: Apache-2.0 */
/* A request under way. change_step decides on the state as it is at that moment, and is run again
 * after each wait: a refresh, a job of the pool, the turn to write, a lost race.
 *
 *   refresh --> change_step --> judge (pool) ------------------------.
 *                 ^  |  '-----> change_write --> append, if the log  |
 *                 |  '--> change_finish            ends where we read|
 *                 '------------------ it does not ---'---------------' */
#ifndef BROKER_REGISTRY_CHANGE_H
#define BROKER_REGISTRY_CHANGE_H

#include "record/build.h"
#include "registry/parsed.h"

enum {
    CODE_NO_SUBJECT = 40401,
    CODE_NO_VERSION = 40402,
    CODE_NO_SCHEMA = 40403,
    CODE_SUBJECT_DELETED = 40404,
    CODE_SUBJECT_NOT_DELETED = 40405,
    CODE_VERSION_DELETED = 40406,
    CODE_VERSION_NOT_DELETED = 40407,
    CODE_INCOMPATIBLE = 40901,
    CODE_BAD_SCHEMA = 42201,
    CODE_BAD_VERSION = 42202,
    CODE_BAD_LEVEL = 42203,
    CODE_BAD_MODE = 42204,
    CODE_NOT_PERMITTED = 42205,
    CODE_REFERENCED = 42206,
    CODE_OTHER_ID = 42207,
    CODE_BAD_SUBJECT = 42208,
    CODE_TOO_LARGE = 42209,
    CODE_BAD_RULES = 42210,
    CODE_CONTEXT_NOT_EMPTY = 42211,
    CODE_STORE_FAILED = 50001,
    CODE_TIMED_OUT = 50002,
};

/* "BACKWARD": the new version reads the records of the last one. "FORWARD": the other way round.
 * "FULL": both. "..._TRANSITIVE": the same with every earlier version. */
struct level {
    const char *name;
    bool reads_old, is_read_by_old, is_transitive;
};

/* The schema of a request, and how far it has been compared. */
struct candidate {
    struct stored_schema *base; /* Held: the latest version, if the request has no text. */
    enum schema_format format;
    struct slice text;
    struct text references; /* Packed. */
    struct text contract;   /* With all that it inherits, as it is to be stored. */
    bool normalizes;        /* By the request, or by a setting. */
    struct parsing parsing;
    struct text stored; /* The text as it is to be stored. */
    struct uuid guid, sent_guid;
    struct identity identity, sent_identity; /* They differ only if it normalizes. */
    uint64_t subject_generation; /* The next two hold for this generation of the subject. */
    int64_t compared_from;       /* The versions from this number on have been compared. */
    struct text reasons;
    int32_t first_misfit; /* The version that gave the first of the reasons. */
};

struct change {
    struct registry *registry;
    struct registry_request *request;
    struct registry_import *import; /* Not NULL: it holds the request. */
    struct list link;               /* In the writer's queue, or in that of the candidates. */
    struct registry_wait wait;
    int64_t begun_ms, deadline_ms;
    uint64_t first_generation;
    int32_t id, version; /* As they were asked for. */
    bool only_fences;    /* It has no request: see registry_end_transaction. */
    bool is_in_doubt;    /* An append failed, and may be stored. */
    bool is_written;
    bool is_queued; /* It has waited for its share, and has not parsed since. */
    size_t share;   /* The bytes of the budget for candidates that this change holds. */
    struct task admission;
    struct timer pause; /* It waits for the backup. */
    struct candidate candidate;
    struct batch_builder records;
    enum error records_error;
};

/* request.c */
enum error error_of_code(int32_t code);                /* UNKNOWN_SERVER: it is none of ours. */
void request_answer(struct registry_request *request); /* Posts its `done`. */
void change_step(struct change *change);
void change_finish(struct change *change);
void change_refuse(struct change *change, int32_t code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void change_fail(struct change *change, enum error error);
/* Refuses the change and returns true, if the mode in force allows none. */
bool change_refuse_if_read_only(struct change *change);

/* The same while the cluster has a node that would ignore contexts and contracts. */
bool change_refuse_if_mixed(struct change *change, const char *feature);

/* The rules of the actions: schemas.c and edits.c. */
void step_with_schema(struct change *change);
void step_delete_version(struct change *change);
void step_delete_subject(struct change *change);
void step_settings(struct change *change);
void step_delete_context(struct change *change);

/* import.c */
void step_import_subjects(struct change *change);
/* Ends the change and returns true, if a mirror forbids its write. */
bool change_refuse_if_mirrored(struct change *change);
/* The leader epoch in which the topic was switched without its source; 0: it was not. */
int32_t registry_forced_epoch(const struct registry *registry);

/* ids.c */
/* True: the change needs a new id, and goes on later with change_step. */
bool ids_await_backup(struct change *change);
/* The next id. It adds the record of a gap to the change, if ids must be skipped. */
int32_t ids_take(struct change *change);

/* judge.c. Each starts a job of the pool, which ends with change_step or ends the change. */
const struct level *level_find(struct slice name); /* NULL: there is no such level. */
void judge_parse(struct change *change);
/* These two return false, and start nothing, if nothing is left to do. `other` may be NULL. */
bool judge_identify(struct change *change, const struct registry_subject *subject,
                    const struct registry_schema *other);
bool judge_compare(struct change *change, const struct registry_subject *subject,
                   const struct registry_version *only, const struct level *level);
void candidate_forget(struct candidate *candidate);
/* Passes the share of an ending change on. */
void judge_leave(struct change *change);

/* writer.c. A step adds records, and then calls change_write. */
void change_add(struct change *change, const struct schema_record *record,
                const struct heritage *heritage);
void change_write(struct change *change);
void registry_writer_init(struct registry *registry);
/* Passes the turn on, if the change has it. */
void registry_writer_leave(struct change *change);
void registry_writer_stop(struct registry *registry);

#endif
