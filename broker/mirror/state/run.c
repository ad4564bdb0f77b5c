/* SPDX-License-Identifier: Apache-2.0 */
/* The waits of a step: requests to both clusters, proposals and pauses. */
#include "mirror/state/run.h"

#include "base/memory.h"
#include "handle/proposal.h"

enum { PROPOSALS_AT_ONCE = 32, STATS_WAIT_MS = 5000 };

void *pass_array(struct pass_run *run, struct arena *arena, size_t count, size_t size)
{
    void *array = arena_allocate_array(arena, count, size);
    if (array == NULL)
        pass_abort(run, ERROR_OUT_OF_MEMORY);
    return array;
}

struct slice pass_copy(struct pass_run *run, struct slice bytes)
{
    struct slice copy = arena_copy(&run->arena, bytes);
    if (slice_is_null(copy) && !slice_is_null(bytes))
        pass_abort(run, ERROR_OUT_OF_MEMORY);
    return copy;
}

/* ---- requests ---- */

struct run_request {
    struct client_request request;
    struct pass_run *run;
};

static void request_ended(struct client_request *request)
{
    pass_release(container_of(request, struct run_request, request)->run);
}

struct client_request *pass_request(struct pass_run *run, struct broker *broker, int16_t api_key,
                                    int16_t version)
{
    struct run_request *added = memory_allocate(sizeof *added);
    enum error error = ERROR_OUT_OF_MEMORY;
    if (added != NULL) {
        error = client_request_init(&added->request, broker, SLICE_NULL, api_key, version);
        added->run = run;
        added->request.done = request_ended;
        list_push(&run->requests, &added->request.link);
    }
    if (error == ERROR_NONE)
        return &added->request;
    pass_abort(run, error);
    return NULL;
}

void pass_send(struct client_request *request)
{
    struct pass_run *run = container_of(request, struct run_request, request)->run;
    if (run->is_over)
        return;
    pass_hold(run);
    client_request_start(request, PASS_WAIT_MS);
}

void pass_requests_free(struct pass_run *run)
{
    for (struct list *link; (link = list_take(&run->requests)) != NULL;) {
        client_request_done(pass_request_of(link));
        memory_free(container_of(link, struct run_request, request.link));
    }
}

/* ---- proposals ---- */

struct run_proposal {
    struct list link;
    struct proposal proposal;
    struct pass_run *run;
    /* A whole command takes kilobytes, and there may be one for each of many thousand rules. */
    enum catalog_resource resource;
    struct slice name;
    struct catalog_pair *pairs;
    uint32_t pair_count;
};

static void proposed(struct proposal *proposal);

static void proposal_send(struct run_proposal *change, const struct catalog_command *command)
{
    change->proposal.done = proposed;
    change->run->proposing++;
    pass_hold(change->run);
    proposal_start(change->run->local, command, PASS_WAIT_MS, &change->proposal);
}

void pass_proposals_send(struct pass_run *run)
{
    while (!run->is_over && run->proposing < PROPOSALS_AT_ONCE && !list_empty(&run->proposals)) {
        struct run_proposal *change =
            container_of(list_take(&run->proposals), struct run_proposal, link);
        proposal_send(change, &(struct catalog_command){.kind = CATALOG_CONFIG_SET,
                                                        .resource = change->resource,
                                                        .resource_name = change->name,
                                                        .pairs = change->pairs,
                                                        .pair_count = change->pair_count});
    }
}

static void proposed(struct proposal *proposal)
{
    struct pass_run *run = container_of(proposal, struct run_proposal, proposal)->run;
    if (proposal->outcome.error != ERROR_NONE)
        pass_abort(run, proposal->outcome.error);
    run->proposing--;
    pass_proposals_send(run);
    pass_release(run);
}

void pass_propose(struct pass_run *run, const struct catalog_command *command)
{
    struct run_proposal *change = pass_array(run, &run->arena, 1, sizeof *change);
    if (change == NULL)
        return;
    change->run = run;
    proposal_send(change, command);
}

void pass_note(struct pass_run *run, struct catalog_note note, const char *value)
{
    const char *present = catalog_note_find(run->local->catalog, note);
    struct catalog_command command = catalog_note_command(note, -1, present, value);
    if (!run->is_over && !slice_equals(slice_of(present), slice_of(value)))
        pass_propose(run, &command);
}

void pass_configure(struct pass_run *run, enum catalog_resource resource, struct slice name,
                    const struct catalog_pair *pairs, uint32_t count)
{
    struct run_proposal *change = pass_array(run, &run->arena, 1, sizeof *change);
    struct catalog_pair *copies = pass_array(run, &run->arena, count, sizeof *copies);
    if (change == NULL || copies == NULL)
        return;
    for (uint32_t i = 0; i < count; i++)
        copies[i] =
            (struct catalog_pair){pass_copy(run, pairs[i].key), pass_copy(run, pairs[i].value)};
    *change = (struct run_proposal){.run = run,
                                    .resource = resource,
                                    .name = pass_copy(run, name),
                                    .pairs = copies,
                                    .pair_count = count};
    list_init(&change->link);
    list_push(&run->proposals, &change->link);
}

/* ---- other waits ---- */

static void stats_known(void *context)
{
    pass_release(context);
}

void pass_stats_start(struct pass_run *run)
{
    run->stats.must_be_exact = true;
    run->stats.done = stats_known;
    run->stats.context = run;
    pass_hold(run);
    client_stats_start(&run->stats, STATS_WAIT_MS);
}

static void refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct pass_run *run = container_of(refresh, struct pass_run, refresh);
    if (error != ERROR_NONE)
        pass_abort(run, error);
    pass_release(run);
}

void pass_refresh(struct pass_run *run)
{
    run->refresh = (struct foreign_refresh){
        .subject = FOREIGN_TOPICS, .timeout_ms = PASS_WAIT_MS, .done = refreshed};
    pass_hold(run);
    enum error error = client_backend(run->source)->refresh_start(run->source, &run->refresh);
    if (error != ERROR_NONE)
        refreshed(&run->refresh, error);
}

static void pause_over(struct timer *timer)
{
    pass_release(container_of(timer, struct pass_run, pause));
}

void pass_pause(struct pass_run *run, int64_t delay_ms)
{
    pass_hold(run);
    run->pause.fire = pause_over;
    executor_timer_start(run->local->executor, &run->pause, delay_ms);
}

void pass_waits_cancel(struct pass_run *run)
{
    list_for_each(link, &run->requests) client_request_cancel(pass_request_of(link));
    client_stats_cancel(&run->stats);
    if (run->cancel != NULL)
        run->cancel(run);
    if (run->refresh.state != NULL) {
        client_backend(run->source)->refresh_stop(run->source, &run->refresh);
        pass_release(run);
    }
    if (timer_running(&run->pause)) {
        executor_timer_stop(run->local->executor, &run->pause);
        pass_release(run);
    }
}
