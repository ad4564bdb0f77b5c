/* SPDX-License-Identifier: Apache-2.0 */
/* A pass that is under way. An await that takes a run waits in the pass's procedure, and returns
 * false if the pass must not go on. Only this folder includes it. */
#ifndef BROKER_MIRROR_STATE_RUN_H
#define BROKER_MIRROR_STATE_RUN_H

#include "client/await.h"
#include "client/gather.h"
#include "client/stats.h"
#include "handle/ask/backend.h"
#include "mirror/state/pass.h"

enum { PASS_WAIT_MS = 10000 };

enum pass_finding { PASS_TROUBLE, PASS_OBSTACLE, PASS_REMARK, PASS_FINDINGS };

struct pass_run {
    struct mirror_pass *pass;
    struct broker *local, *source;
    void *work;         /* The kind's own state. */
    struct arena arena; /* It ends with the pass, unless a reading takes it over. */
    struct client_gather gather;
    struct list changes; /* They wait for pass_changes_await. */
    uint32_t notes_under_way;
    uint32_t left_out[PASS_FINDINGS];
};

/* Whether the pass was cancelled or aborted. */
static inline bool pass_is_over(const struct pass_run *run)
{
    return procedure_error(&run->pass->procedure) != ERROR_NONE;
}

/* Each is a whole pass of its kind. */
void pass_groups_await(struct pass_run *run);
void pass_schemas_await(struct pass_run *run);
void pass_security_await(struct pass_run *run);

void pass_readings_free(struct mirror_pass *pass);

/* ---- findings (pass.c): each is one line, and is escaped ---- */

void pass_tell(struct pass_run *run, enum pass_finding finding, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* A trouble. It sets the error of the pass, which goes on. */
void pass_fail(struct pass_run *run, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same, and it cancels the pass. */
void pass_abort(struct pass_run *run, enum error error);
/* Aborts the pass if `error` is one. Returns whether it goes on. */
bool pass_check(struct pass_run *run, enum error error);
/* Forgets the findings, for a pass that begins again. */
void pass_results_clear(struct pass_run *run);

/* ---- memory and waits (run.c). NULL or a null slice: the pass is aborted. ---- */

void *pass_array(struct pass_run *run, struct arena *arena, size_t count, size_t size);
struct slice pass_copy(struct pass_run *run, struct slice bytes);

struct client_request *pass_request(struct pass_run *run, struct broker *broker, int16_t api_key,
                                    int16_t version);
/* Call pass_answers_await afterwards in any case. */
void pass_send(struct pass_run *run, struct client_request *request);
bool pass_answers_await(struct pass_run *run);

/* Fills in the answers, as far as they come in time. */
bool pass_stats_await(struct pass_run *run, struct client_stats *stats);
/* Refreshes the source's catalog. A failure ends the pass. */
bool pass_refresh_await(struct pass_run *run);

/* Replaces the value that the catalog has now, unless that is equal. NULL: no note. Call
 * pass_changes_await before any other await, and before the pass returns. */
void pass_note(struct pass_run *run, struct catalog_note note, const char *value);
/* Only collects the change, so its caller may walk through the catalog. It copies the texts. */
void pass_configure(struct pass_run *run, enum catalog_resource resource, struct slice name,
                    const struct catalog_pair *pairs, uint32_t count);
/* Waits for the notes, and proposes the collected changes. A failure ends the pass. */
bool pass_changes_await(struct pass_run *run);

#endif
