/* SPDX-License-Identifier: Apache-2.0 */
/* An order outlives its requests, which only ask how far it is. A mirror carries out its newest
 * order first. An older one then begins again, as it does on a new controller: each step finds in
 * the catalog what is left to do. */
#ifndef BROKER_MIRROR_CONTROL_ORDER_H
#define BROKER_MIRROR_CONTROL_ORDER_H

#include "mirror/control/job.h"
#include "mirror/doubt_kinds.h"
#include "wire/api_mirror.h"

struct mirror_order {
    struct list link;
    struct arena arena;
    struct mirror_request body; /* A copy. Its texts end with a NUL. */
    const char *name, *topics;
    void (*begin)(struct mirror_job *job);
    int64_t deadline_ms;
    uint32_t waiters;
    int64_t asked_ms; /* When its client was last seen. */
    bool was_left;    /* Its last request was cancelled. */

    bool is_storing; /* Nothing but the loss of the controller's role interrupts it now. */
    bool has_stored;
    bool is_ended;
    enum error error;
    struct text text;     /* Why it waits, and then its result. */
    struct doubts doubts; /* mirror_order_finish lists the accepted ones. */

    /* For the steps. */
    uint64_t round;
    int64_t until_ms, index;
    int64_t quiet_ms; /* When the attempt got the first ends. */
    uint32_t attempts;
    struct uuid *chosen; /* The local topics that are to switch, or that a start waits for. */
    uint32_t chosen_count;
    bool has_redialed;                     /* A start has connected to the source anew. */
    bool unswitches;                       /* A start has found the whole mirror switched. */
    void (*after)(struct mirror_job *job); /* The step behind those of adoption.c. */
};

/* ---- order.c ---- */

bool mirror_verb_is_order(struct slice verb);
/* The order that the request repeats, or a new one. NULL: there is no room for it. */
struct mirror_order *mirror_order_get(struct mirror_control *control,
                                      const struct mirror_request *body);
/* The order that the job should carry out now; NULL: none. */
struct mirror_order *mirror_order_due(const struct mirror_job *job);
/* Ends the orders that have lost their client or the controller, and frees old ones. */
void mirror_orders_advance(struct mirror_control *control);
bool mirror_order_has_client(const struct mirror_job *job);

/* The rest is for the steps of job->order. This is the first step. */
void mirror_order_begin(struct mirror_job *job);
/* Ends the order with its text. */
void mirror_order_end(struct mirror_job *job, enum error error);
/* Ends it with this line in place of its text. */
void mirror_order_refuse(struct mirror_job *job, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* True: `error` is one, and the order has ended. */
bool mirror_order_failed(struct mirror_job *job, enum error error);
/* True: a doubt is not accepted, and the order has ended with the doubts in place of its text. */
bool mirror_order_is_doubted(struct mirror_job *job);
/* Call it before the first proposal. */
void mirror_order_store(struct mirror_job *job);
/* Holds the source and starts a discovery. False: not yet, or the order has ended. */
bool mirror_order_discover(struct mirror_job *job, unsigned flags);
/* True: the source or its discovery has failed, and the order has ended. */
bool mirror_order_lacks_source(struct mirror_job *job);
/* A step: it waits until the nodes know the changes, and ends the order with its text. */
void mirror_order_finish(struct mirror_job *job);
/* Whether the order's patterns choose the topic. */
bool mirror_order_chooses(const struct mirror_job *job, const char *topic);
/* False: one of the patterns matches no topic of the mirror, and the order has ended. */
bool mirror_order_check_patterns(struct mirror_job *job);

/* ---- the verbs ---- */

/* Applies the request's settings. False: `reasons` says why not. */
bool mirror_settings_change(const struct broker *broker, const struct mirror_request *body,
                            struct mirror_definition *definition, struct text *reasons);

void mirror_set_begin(struct mirror_job *job); /* These three are in start.c. */
void mirror_start_begin(struct mirror_job *job);
void mirror_pause_begin(struct mirror_job *job);
void mirror_remove_begin(struct mirror_job *job);
void mirror_switch_begin(struct mirror_job *job);
void mirror_rewind_begin(struct mirror_job *job);

/* Changes the note, in memory, to that of a topic which switches now. */
void mirror_switch_mark(const struct mirror_job *job, const struct catalog_topic *topic,
                        bool is_forced, struct mirrored_topic *note);

/* ---- losses.c ---- */

/* Before the chosen topics switch without the source: leaves no group with an offset that could
 * skip work. A step calls it until it returns true. If the order's time ran out, the second adds a
 * doubt. */
bool mirror_groups_settle(struct mirror_job *job);
void mirror_groups_doubt(struct mirror_job *job);

/* ---- adoption.c: the steps end the order, or go on with `next` ---- */

/* Checks that the topics which the findings would adopt are not in use here. */
void mirror_adoption_check(struct mirror_job *job, void (*next)(struct mirror_job *job));
/* Waits until the adopted topics have been compared with the source. */
void mirror_adoption_await(struct mirror_job *job, void (*next)(struct mirror_job *job));
/* A line for each of their partitions. */
void mirror_adoption_show(const struct mirror_job *job, struct text *text);

/* ---- obstacles.c: each adds lines to the text, and returns whether it found any ---- */

/* Skipped topics and stopped partitions. `ret_is_final`: waiting does not help. */
bool mirror_obstacles_of_topics(struct mirror_job *job, struct text *text, bool *ret_is_final);
/* For a discovery that has not been applied. */
bool mirror_obstacles_of_settings(struct mirror_job *job, struct text *text);
/* Compares job->ends with job->first_ends, and with the copy as of the order's round. */
bool mirror_obstacles_of_ends(struct mirror_job *job, struct text *text);
bool mirror_has_same_partitions(const struct client_stats *a, const struct client_stats *b);
bool mirror_obstacles_of_pass(struct mirror_job *job, enum mirror_pass_kind kind, bool with_errors,
                              struct text *text);

#endif
