/* SPDX-License-Identifier: Apache-2.0 */
/* The state and calls that the files of `topicfs set-aside` share. All memory is in the tool's
 * arena. */
#ifndef BROKER_COMMANDS_SET_ASIDE_STATE_H
#define BROKER_COMMANDS_SET_ASIDE_STATE_H

#include "aside/entries.h"
#include "aside/jobs.h"
#include "aside/versions.h"
#include "base/doubts.h"
#include "commands/session.h"
#include "handle/cluster/set_aside_request.h"
#include "wire/api_set_aside.h"

typedef struct set_aside_response_topic aside_topic;

/* An entry of one node. */
struct aside_part {
    const struct set_aside_response_entry *entry;
    int32_t node_id;
    const char *name;         /* "2:set-aside/orders-0/1767225600000" */
    const aside_topic *topic; /* NULL: the cluster no longer has it, or the entry is no log. */
    const char *topic_name;   /* "" if it is no log. */
    bool is_named;            /* By an operand, or by --all. */
};

/* A log that was set aside: one part, or the tails that a node has cut off in several rounds. */
struct aside_copy {
    struct aside_log log;
    struct aside_command *command;
    struct aside_part *parts; /* The lowest offsets first. */
    uint32_t part_count;
    bool is_named;          /* Some part is. */
    const char *problem;    /* Why it could not be compared; NULL: it was. */
    struct aside_plan plan; /* Against its own partition. It is done. */
    bool is_verifiable;     /* That partition would still have every record that was restored. */
    struct aside_results results; /* Of that plan. */
    struct text details;          /* Lines about that plan. */
    struct aside_copy *longer; /* The copy that has all its records; NULL: it is a fork itself. */
};

struct aside_partition {
    struct aside_log log;
    struct aside_command *command;
    const aside_topic *topic;
    int32_t index;
};

struct aside_command {
    struct tool tool;
    struct session session;
    char **operands;
    uint32_t operand_count;
    bool names_all, is_verbose, prints_json;
    const char *into; /* NULL: each copy goes into its own topic. */
    unsigned included;
    struct doubts doubts;
    const char *problem; /* The reason for the last error of a request. */

    struct aside_part *parts; /* Those that are no logs come first. */
    uint32_t part_count;
    struct aside_copy *copies; /* Of the partitions with a named part, in the order to restore. */
    uint32_t copy_count;
    bool restores; /* Then the copies of `_schemas` are among them, also if they are not named. */

    struct aside_jobs jobs; /* They are read when the first plan has a transaction. */
    bool has_jobs;
};

/* ---- cluster.c ---- */

/* These set command->problem with an error. A refused login ends the process. */
enum error aside_ask(struct aside_command *command, struct set_aside_request request,
                     const struct set_aside_response **ret_response);
enum error aside_ask_about(struct aside_command *command, const struct aside_part *part,
                           struct set_aside_request request);
enum error aside_partition_open(struct aside_command *command, const aside_topic *topic,
                                int32_t index, struct aside_partition *ret_partition);
enum error aside_partition_append(struct aside_partition *partition, struct slice batch,
                                  int64_t *ret_offset);

/* By its id, or without one by its name. NULL: there is none. */
const aside_topic *aside_topic_find(struct aside_command *command, struct uuid id,
                                    const char *name);

/* Sets copy->log from its parts. */
void aside_copy_open(struct aside_copy *copy);

/* The reason for an error of a plan or a request. It is told once. */
const char *aside_problem(struct aside_command *command, enum error error);

/* ---- forks.c ---- */

/* Asks all nodes, and compares the named copies. A node without an answer is a doubt. */
void aside_gather(struct aside_command *command);

/* A plan with the logs that it reads. It must not move. */
struct aside_planning {
    struct aside_plan plan;
    struct aside_partition own, other;
    struct aside_partition *target;
    struct aside_results results;
};

/* `target` may be NULL. Call aside_plan_done in any case. */
enum error aside_copy_plan(struct aside_copy *copy, const aside_topic *target,
                           struct aside_planning *ret_planning);

/* The copy's own topic; NULL: that or the partition is gone. */
const aside_topic *aside_copy_topic(const struct aside_copy *copy);
bool aside_copy_is_internal(const struct aside_copy *copy);
/* Whether it is the longest copy of a fork, of which some copy is named. */
bool aside_fork_is_named(const struct aside_copy *fork);

/* With a question mark for each control character. */
const char *aside_printable(struct tool *tool, struct slice text);

/* The topic that all parts were restored into, and how many records were left out. NULL: none. */
const aside_topic *aside_copy_restored(const struct aside_copy *copy, uint64_t *ret_left);

/* ---- results.c ---- */

/* Marks the results of jobs in the plan. */
enum error aside_results_find(struct aside_command *command, struct aside_planning *planning);
void aside_results_doubt(const struct aside_copy *fork);

/* ---- schemas.c ---- */

/* Whether it is a copy of the present topic `_schemas`. */
bool aside_copy_has_schemas(const struct aside_copy *copy);
/* The number of its changes that the registry lacks; UINT64_MAX: not known. */
uint64_t aside_schemas_unrestored(struct aside_copy *copy);

/* These two add doubts. The first reads all forks of `_schemas`, and wants the versions of the
 * named ones. The second wants the versions that the returning records of another fork need. */
void aside_schemas_read(struct aside_command *command, struct aside_versions *versions);
void aside_schemas_check(struct aside_copy *fork, const aside_topic *target,
                         struct aside_versions *versions);
/* Stores the wanted versions, and returns their number. An error ends the process. */
uint32_t aside_schemas_restore(struct aside_command *command,
                               const struct aside_versions *versions);

/* ---- show.c ---- */

/* "orders/0" */
const char *aside_copy_label(const struct aside_copy *copy);
/* "3 missing, 1 aborted" */
const char *aside_counts_text(struct tool *tool, const struct aside_counts *counts);
/* Adds lines with the newer keys and the undecided records, unless those are `included`. */
enum error aside_details_add(const struct aside_command *command, const struct aside_plan *plan,
                             unsigned included, struct text *text);
/* Prints the doubts. True: they refuse the step. */
bool aside_doubts_refuse(struct aside_command *command);

/* ---- the verbs, which return the exit status ---- */

int aside_list(struct aside_command *command);
int aside_restore(struct aside_command *command);
int aside_discard(struct aside_command *command);

#endif
