/* SPDX-License-Identifier: Apache-2.0 */
/* A pass that is under way, as a chain of steps. A step starts requests and other waits, and sets
 * `next`, which runs when all of them have ended. Without a next step the pass is over. After a
 * cancellation or a lack of memory no further step runs. Only this folder includes it. */
#ifndef BROKER_MIRROR_STATE_RUN_H
#define BROKER_MIRROR_STATE_RUN_H

#include "client/stats.h"
#include "handle/ask/backend.h"
#include "mirror/state/pass.h"

enum { PASS_WAIT_MS = 10000 };

enum pass_finding { PASS_TROUBLE, PASS_OBSTACLE, PASS_REMARK, PASS_FINDINGS };

struct pass_run {
    struct mirror_pass *pass;
    struct broker *local, *source;
    void (*next)(struct pass_run *run);
    void *work;           /* The kind's own state. */
    struct arena arena;   /* It ends with the pass. */
    struct list requests; /* struct client_request, in the order of pass_request. */
    struct client_stats stats;
    /* For a wait of the kind's own. Both may be NULL. */
    void (*cancel)(struct pass_run *run);
    void (*clean)(struct pass_run *run);

    /* The rest belongs to run.c and pass.c. */
    bool is_over;
    uint32_t holds, proposing;
    uint32_t left_out[PASS_FINDINGS];
    struct list proposals; /* They wait for their turn. */
    struct foreign_refresh refresh;
    struct timer pause;
};

/* The first steps. */
void pass_groups_begin(struct pass_run *run);
void pass_schemas_begin(struct pass_run *run);
void pass_security_begin(struct pass_run *run);

void pass_readings_free(struct mirror_pass *pass);

/* ---- findings (pass.c): each is one line, and is escaped ---- */

void pass_tell(struct pass_run *run, enum pass_finding finding, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* A trouble. It sets the error of the pass, whose steps go on. */
void pass_fail(struct pass_run *run, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same, and no further step runs. */
void pass_abort(struct pass_run *run, enum error error);
/* Forgets the findings, for a pass that begins again. */
void pass_results_clear(struct pass_run *run);

void pass_hold(struct pass_run *run);
void pass_release(struct pass_run *run);

/* ---- memory and waits (run.c). NULL or a null slice: the pass is aborted. ---- */

void *pass_array(struct pass_run *run, struct arena *arena, size_t count, size_t size);
struct slice pass_copy(struct pass_run *run, struct slice bytes);

struct client_request *pass_request(struct pass_run *run, struct broker *broker, int16_t api_key,
                                    int16_t version);
void pass_send(struct client_request *request);
/* Frees all requests and their responses. */
void pass_requests_free(struct pass_run *run);

static inline struct client_request *pass_request_of(struct list *link)
{
    return container_of(link, struct client_request, link);
}

/* Fills in the answers of run->stats, as far as they come in time. */
void pass_stats_start(struct pass_run *run);
/* Refreshes the source's catalog. A failure ends the pass. */
void pass_refresh(struct pass_run *run);
void pass_pause(struct pass_run *run, int64_t delay_ms);
/* A failure ends the pass. */
void pass_propose(struct pass_run *run, const struct catalog_command *command);
/* The same. It replaces the value that the catalog has now, unless that is equal. NULL: no note. */
void pass_note(struct pass_run *run, struct catalog_note note, const char *value);
/* The same for any number of CONFIG_SET. The texts are copied. */
void pass_configure(struct pass_run *run, enum catalog_resource resource, struct slice name,
                    const struct catalog_pair *pairs, uint32_t count);

/* For pass.c. Proposals begin after their step, which may be walking through the catalog. */
void pass_proposals_send(struct pass_run *run);
void pass_waits_cancel(struct pass_run *run);

#endif
