/* SPDX-License-Identifier: Apache-2.0 */
/* A job is the controller's work for one mirror. It holds nothing that a new controller could not
 * find again. It has one procedure at a time, which carries out an order or else the routine. The
 * passes are its children.
 *
 * The procedure is cancelled when the node stops being the controller, when its order ends or
 * another is due, when the source is closed, and when the routine's definition changes. The
 * control's timer then starts the next one.
 *
 * An await that takes a job runs in this procedure. It returns false if the procedure is cancelled.
 * The caller then returns too, and changes nothing more. */
#ifndef BROKER_MIRROR_CONTROL_JOB_H
#define BROKER_MIRROR_CONTROL_JOB_H

#include "catalog/note_kinds.h"
#include "client/await.h"
#include "client/stats.h"
#include "mirror/control/discovery.h"
#include "mirror/control/lines.h"
#include "mirror/control/progress.h"
#include "mirror/state/pass.h"

enum { MIRROR_SOURCE_WAIT_MS = 8000, MIRROR_TROUBLES_BYTES = 4 * MIRROR_LINE_BYTES };

struct mirror_control {
    struct mirrors *mirrors;
    struct broker *broker;
    struct catalog_watcher watcher;
    struct timer timer;
    bool is_started;
    int64_t started_ms;
    struct list jobs;    /* Only the controller has jobs and orders. */
    struct list orders;  /* order.h. The oldest comes first. */
    struct list waiters; /* requests.c */
    struct mirror_rounds rounds;
    uint64_t audited[16]; /* Marks of the last orders that came in through this node. */
    uint32_t audited_count;
    /* summaries.c */
    struct mirror_summary summaries[MIRRORS_MAX];
    char troubles[MIRRORS_MAX][MIRROR_TROUBLES_BYTES];
    int64_t records_ms[MIRRORS_MAX]; /* As in struct mirror_job. */
    int64_t told_ms, aged_ms;
};

/* One kind of pass, with the results of the last run that was not cancelled. */
struct mirror_job_pass {
    struct mirror_pass pass;
    struct mirror_job *job;
    bool has_run;
    int64_t started_ms, due_ms, rest_ms;
    int64_t began_ms; /* The start on the wall clock. */
    uint32_t count;
    struct text troubles, remarks;
    struct doubts doubts; /* They outlast a run that fails without any. */
    int64_t whole_ms;     /* The start of the last run without an error; 0: there was none. */
    bool has_collisions;  /* It stays until a run has no error. */
};

/* One cluster's offsets for every partition of some of the found topics. */
struct mirror_ends {
    struct client_stats stats;
    struct found_topic **topics; /* One for each stat. Valid until the next discovery. */
};

/* The ends before and after a time in which nothing should be written. */
struct mirror_quiet {
    struct mirror_ends before, after;
    int64_t began_ms;
    uint64_t round; /* It brings the leaders' reports from after that time. */
};

struct mirror_job {
    struct list link;
    struct mirror_control *control;
    struct broker *broker;
    struct mirror_definition definition; /* It changes only while no pass runs. */
    char *note;                          /* Its text in the catalog; NULL: there is none. */
    struct mirror_source *source;        /* NULL: it is not held. */
    struct failure source_failure;       /* Why the last attempt or discovery failed. */
    char address[272];
    bool has_looked;         /* A discovery, or an attempt at one, has ended. */
    bool has_guarded_source; /* The routine has found an authorizer that needs no pause. */

    struct mirror_order *order; /* NULL: the job does its routine. */
    struct procedure procedure;
    bool has_worked;         /* A procedure has been started. */
    uint32_t proposals;      /* They are under way. */
    enum error change_error; /* The first error of a proposal since it was cleared. */

    struct mirror_discovery discovery;
    struct mirror_job_pass passes[MIRROR_PASS_KINDS];

    /* On the wall clock; 0: not known. The copy has everything that the source had at that time. */
    int64_t records_ms, groups_ms;
    int64_t contact_due_ms;
    int64_t late_records;
    int64_t late_ms;         /* When this controller saw that count rise, on the wall clock. */
    uint32_t late_unchecked; /* Switched partitions whose end the source did not tell. */
    struct text late_writes;
    struct doubts miss_doubts; /* misses.h */
    struct doubts late_doubts; /* The same, for the topics of planned switches. */
    bool has_late_schemas;

    /* doubts.c, as of the last discovery. */
    struct doubts pattern_doubts;
    bool source_has_schemas;
};

static inline int64_t mirror_now_ms(const struct mirror_control *control)
{
    return executor_monotonic_ms(control->broker->executor);
}

static inline int64_t mirror_wall_ms(const struct mirror_control *control)
{
    return executor_wall_clock_ms(control->broker->executor);
}

static inline int64_t mirror_uptime_ms(const struct mirror_control *control)
{
    return control->is_started ? mirror_now_ms(control) - control->started_ms : 0;
}

static inline bool mirror_job_is_cancelled(const struct mirror_job *job)
{
    return procedure_error(&job->procedure) != ERROR_NONE;
}

/* Adds two counts of records. A source may name any offset. */
static inline int64_t mirror_sum(int64_t a, int64_t b)
{
    return a > INT64_MAX - b ? INT64_MAX : a + b;
}

/* ---- control.c ---- */

void mirror_control_wake(struct mirror_control *control);
bool mirror_control_leads(const struct mirror_control *control);
/* A line in this node's log. */
void mirror_control_report(struct mirror_job *job, int level, const char *event,
                           const char *detail);

/* ---- job.c ---- */

struct mirror_job *mirror_job_find(struct mirror_control *control, const char *name);
/* Makes the job if it is missing. */
void mirror_job_provide(struct mirror_control *control, const char *name);
/* Cancels, starts or signals the procedure. May free the job. */
void mirror_job_advance(struct mirror_job *job);
/* Cancels the procedure if there is a reason, and then returns false. Each await ends with it,
 * because the procedure may go on before the timer has seen that reason. */
bool mirror_job_check(struct mirror_job *job);
/* Waits for the control's timer, which comes at least every 50 ms during an order. */
bool mirror_job_tick_await(struct mirror_job *job);
bool mirror_job_pause_await(struct mirror_job *job, int64_t delay_ms);
/* Waits for the leaders' reports. `round` comes from mirror_round_want. */
bool mirror_job_round_await(struct mirror_job *job, uint64_t round);
/* Reads `definition` and `note` from the catalog. False: out of memory. */
bool mirror_job_load(struct mirror_job *job);
/* Sets `source`, or else `source_failure` unless the result is PENDING. */
enum error mirror_job_connect(struct mirror_job *job);
/* `switching` as in struct mirror_pass. */
void mirror_job_pass_start(struct mirror_job *job, enum mirror_pass_kind kind,
                           const struct uuid *switching, uint32_t count);
bool mirror_job_passes_await(struct mirror_job *job);
/* The mirror's next local topic in name order, with its note. NULL begins and ends the walk. */
const struct catalog_topic *mirror_job_topic_next(const struct mirror_job *job,
                                                  const struct catalog_topic *after,
                                                  struct mirrored_topic *ret_note);

/* ---- adoption.c ---- */

/* A partition of an adopted topic that has not been compared with the source yet. -1: none. */
int32_t mirror_uncompared_find(const struct mirror_job *job, const struct catalog_topic *topic);

/* ---- changes.c: proposals ---- */

/* Waits for the proposals that the other functions have started, also after a cancel. Call it
 * before any other await, and before the procedure returns. */
bool mirror_changes_await(struct mirror_job *job);
/* A failure goes to `ret_error`, or to job->change_error if that is NULL. */
void mirror_change(struct mirror_job *job, const struct catalog_command *command,
                   enum error *ret_error);
/* These replace the value that the catalog has now. A NULL value removes the note. */
void mirror_change_note(struct mirror_job *job, struct catalog_note note, const char *value);
void mirror_change_topic(struct mirror_job *job, const struct uuid *id,
                         const struct mirrored_topic *topic);
void mirror_change_definition(struct mirror_job *job);

/* The names of switched topics outlive the topics, so that a deleted one is not mirrored again. */
bool mirror_opened_has(const struct mirror_job *job, const char *topic, bool *ret_is_forced);
void mirror_opened_update(struct mirror_job *job);
/* Forgets the topics that are copied again. */
void mirror_opened_prune(struct mirror_job *job);
void mirror_opened_remove(struct mirror_job *job);

/* ---- doubts.c ---- */

/* Call it when a discovery has succeeded. */
void mirror_doubts_discover(struct mirror_job *job);
/* Adds the doubts that the last discovery and the last passes have about a switch of the topics
 * that match the patterns. "" matches all. */
void mirror_doubts_find(const struct mirror_job *job, const char *patterns, struct doubts *doubts);
/* The source has answered for all of the ends. These doubts may end by themselves. */
void mirror_doubts_of_ends(const struct mirror_ends *ends, struct doubts *doubts);
/* For a switch without a last pass over the source's registry. */
void mirror_doubts_of_import(const struct mirror_job *job, struct doubts *doubts);
void mirror_doubts_of_denials(const struct mirror_job *job, struct doubts *doubts);
void mirror_doubts_of_removal(const struct mirror_job *job, struct doubts *doubts);

/* ---- drills.c. Call mirror_changes_await after the two functions that take a job. ---- */

bool mirror_drill_is_noted(const struct catalog *catalog, const struct uuid *topic_id,
                           int64_t switched_ms);
/* After a discovery: notes the forced switches of this mirror that were drills. */
void mirror_drills_note_own(struct mirror_job *job);
/* Returns whether a drill has opened the source's topic, and notes new evidence of that. */
bool mirror_drill_note_theirs(struct mirror_job *job, const struct found_topic *found,
                              const struct topic_origin *own);

/* ---- ends.c ---- */

/* Replaces `ends`. `cluster` is the source's broker or the local one. Without memory it ends the
 * order, if there is one, and returns false. */
bool mirror_ends_await(struct mirror_job *job, struct broker *cluster,
                       bool (*is_wanted)(const struct mirror_job *, const struct found_topic *),
                       struct mirror_ends *ends);
void mirror_ends_done(struct mirror_ends *ends);
void mirror_quiet_done(struct mirror_quiet *quiet);
/* Counts the source's records behind the ends of the switched topics. It fails in the same way. */
bool mirror_late_count_await(struct mirror_job *job);
bool mirror_has_planned_switch(const struct mirror_job *job);
/* Adds a line if the count of late writes may be too low. */
bool mirror_late_is_unchecked(const struct mirror_job *job, struct mirror_lines *lines);

/* ---- losses.c: what a switch without the source may have left behind ---- */

/* The catalog keeps `records_ms`, `groups_ms` and `late_records` for the next controller. */
void mirror_contact_load(struct mirror_job *job);
void mirror_contact_store(struct mirror_job *job);

void mirror_losses_store(struct mirror_job *job, const struct catalog_topic *topic);
struct mirror_loss mirror_loss_of(const struct catalog *catalog, const struct uuid *topic_id,
                                  int32_t partition);
void mirror_losses_show(const struct mirror_job *job, struct mirror_draft *draft);

/* ---- status.c ---- */

/* Fills all but the summary's `troubles`, which go to the lines. Late writes and stopped partitions
 * go to `counted`, because the summary has numbers for them. The caller ends the lines. */
void mirror_status_measure(struct mirror_job *job, struct mirror_summary *ret_summary,
                           struct mirror_lines *troubles, struct mirror_lines *counted);
/* Whether the lag of some partition is not known exactly. */
bool mirror_status_lacks_reports(const struct mirror_job *job);
void mirror_problem_show(const struct found_topic *found, struct mirror_lines *lines);
/* The report lives in the arena. False: out of memory. */
bool mirror_status_report(struct mirror_job *job, bool has_rows, struct arena *arena,
                          struct mirror_response_report *ret_report);
void mirror_status_show(struct mirror_job *job, struct text *text);

/* ---- summaries.c ---- */

struct mirror_progress_request;

void mirror_summaries_make(struct mirror_control *control);
/* False: out of memory. */
bool mirror_summaries_write(const struct mirror_control *control, struct arena *arena,
                            struct mirror_progress_request *body);
void mirror_summaries_read(struct mirror_control *control,
                           const struct mirror_progress_request *body);
/* The `records_ms` of that mirror in the last summaries, which a former controller may have sent.
 */
int64_t mirror_summaries_records_ms(const struct mirror_control *control, const char *name);
/* On the other nodes: shows when the controller has fallen silent. */
void mirror_summaries_age(struct mirror_control *control);

/* ---- requests.c ---- */

void mirror_request_handle(struct mirror_service *service, struct request *request);
void mirror_requests_advance(struct mirror_control *control);

#endif
