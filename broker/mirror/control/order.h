/* SPDX-License-Identifier: Apache-2.0 */
/* An order outlives its requests, which only ask how far it is. A mirror carries out its newest
 * order first. An older one then begins again, as it does on a new controller: it finds in the
 * catalog what is left to do. */
#ifndef BROKER_MIRROR_CONTROL_ORDER_H
#define BROKER_MIRROR_CONTROL_ORDER_H

#include "mirror/control/job.h"
#include "mirror/doubt_kinds.h"
#include "wire/api_mirror.h"

enum mirror_verb {
    MIRROR_SET,
    MIRROR_START,
    MIRROR_PAUSE,
    MIRROR_REMOVE,
    MIRROR_SWITCH,
    MIRROR_REWIND,
    MIRROR_VERBS
};

struct mirror_order {
    struct list link;
    struct arena arena;
    struct mirror_request body; /* A copy. Its texts end with a NUL. */
    const char *name, *topics;
    enum mirror_verb verb;
    int64_t deadline_ms;
    uint32_t waiters;
    int64_t asked_ms; /* When its client was last seen. */
    bool was_left;    /* Its last request was cancelled. */

    bool is_storing; /* Nothing but the loss of the controller's role interrupts it now. */
    bool has_stored;
    bool is_ended;
    enum error error;
    struct text text;     /* Why it waits, and then its result. */
    struct doubts doubts; /* The result lists the accepted ones. */

    struct uuid *chosen; /* The local topics that are to switch, or that a start waits for. */
    uint32_t chosen_count;
    bool has_redialed; /* A start has connected to the source anew. */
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

/* The job's procedure while it has an order. The rest of this file is for that procedure. */
void mirror_order_run(struct procedure *self);

/* These three end the order, cancel the procedure, and return false. The first keeps the order's
 * text, and the others replace it. */
bool mirror_order_end(struct mirror_job *job, enum error error);
bool mirror_order_refuse(struct mirror_job *job, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool mirror_order_fail(struct mirror_job *job, enum error error);

/* The order's deadline, but at least `least_ms` from now. */
int64_t mirror_order_deadline_ms(const struct mirror_job *job, int64_t least_ms);
/* Call it before the first proposal. */
void mirror_order_store(struct mirror_job *job);
/* As mirror_changes_await, but a proposal that has failed ends the order. */
bool mirror_order_changes_await(struct mirror_job *job);
/* Holds the source, or ends the order. */
bool mirror_order_connect_await(struct mirror_job *job);
/* False: the source or its discovery has failed, and the order has ended. */
bool mirror_order_check_source(struct mirror_job *job);
/* False: a doubt is not accepted, and the order has ended with the doubts in place of its text. */
bool mirror_order_check_doubts(struct mirror_job *job);
/* Whether the order's patterns choose the topic. */
bool mirror_order_chooses(const struct mirror_job *job, const char *topic);
/* False: one of the patterns matches no topic of the mirror, and the order has ended. */
bool mirror_order_check_patterns(struct mirror_job *job);

/* ---- the verbs ---- */

/* Applies the request's settings. False: `reasons` says why not. */
bool mirror_settings_change(const struct broker *broker, const struct mirror_request *body,
                            struct mirror_definition *definition, struct text *reasons);

/* True: the changes are stored, and the order's text is its result. */
bool mirror_set_await(struct mirror_job *job); /* These three are in start.c. */
bool mirror_start_await(struct mirror_job *job);
bool mirror_pause_await(struct mirror_job *job);
bool mirror_remove_await(struct mirror_job *job);
bool mirror_switch_await(struct mirror_job *job);
bool mirror_rewind_await(struct mirror_job *job);

/* False: the order has ended. */
bool mirror_switch_choose(struct mirror_job *job);
/* Changes the note, in memory, to that of a topic which switches now. */
void mirror_switch_mark(const struct mirror_job *job, const struct catalog_topic *topic,
                        bool is_forced, struct mirrored_topic *note);

/* Whether the order has the setting `topics`. */
bool mirror_order_sets_topics(const struct mirror_job *job);

/* ---- open_copies.c: false means that the order has ended ---- */

/* After the discovery. It may add a doubt, which the caller checks. */
bool mirror_exposure_of_start_await(struct mirror_job *job);
bool mirror_exposure_of_set_await(struct mirror_job *job);
/* For the routine, after its discovery. It pauses the mirror if the source has gained an
 * authorizer. False: the procedure is cancelled. */
bool mirror_exposure_watch_await(struct mirror_job *job);

/* ---- losses.c ---- */

/* Before the chosen topics switch without the source: leaves no group with an offset that could
 * skip work. It returns with the client present and the topics chosen anew. If the order's time
 * ran out, the groups are not safe, and the second adds the doubt. */
bool mirror_groups_settle_await(struct mirror_job *job, bool *ret_are_safe);
void mirror_groups_doubt(struct mirror_job *job);

/* ---- adoption.c ---- */

/* Checks that the topics which the findings would adopt are not in use here. */
bool mirror_adoption_check_await(struct mirror_job *job);
/* Waits until the adopted topics have been compared with the source. */
bool mirror_adoption_compare_await(struct mirror_job *job);
/* A line for each of their partitions. */
void mirror_adoption_show(const struct mirror_job *job, struct text *text);

/* ---- obstacles.c: each adds lines to the text, and returns whether it found any ---- */

/* Skipped topics and stopped partitions. `ret_is_final`: waiting does not help. */
bool mirror_obstacles_of_topics(struct mirror_job *job, struct text *text, bool *ret_is_final);
/* For a discovery that has not been applied. */
bool mirror_obstacles_of_settings(struct mirror_job *job, struct text *text);
/* Compares the later ends with the earlier ones, and with the copy. */
bool mirror_obstacles_of_ends(struct mirror_job *job, const struct mirror_quiet *quiet,
                              struct text *text);
bool mirror_has_same_partitions(const struct client_stats *a, const struct client_stats *b);
bool mirror_obstacles_of_pass(struct mirror_job *job, enum mirror_pass_kind kind, bool with_errors,
                              struct text *text);

#endif
