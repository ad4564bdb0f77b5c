/* SPDX-License-Identifier: Apache-2.0 */
/* The waits of a pass: requests to both clusters, and changes of the catalog. */
#include "mirror/state/run.h"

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

struct client_request *pass_request(struct pass_run *run, struct broker *broker, int16_t api_key,
                                    int16_t version)
{
    run->gather.broker = broker; /* Each request keeps the one with which it was added. */
    struct client_request *request = client_gather_add(&run->gather, api_key, version);
    return request;
}

void pass_send(struct pass_run *run, struct client_request *request)
{
    if (!pass_is_over(run))
        client_gather_send(request, PASS_WAIT_MS);
}

bool pass_answers_await(struct pass_run *run)
{
    return client_gather_await(&run->pass->procedure, &run->gather) == ERROR_NONE;
}

bool pass_stats_await(struct pass_run *run, struct client_stats *stats)
{
    stats->must_be_exact = true;
    return client_stats_await(&run->pass->procedure, stats, STATS_WAIT_MS) == ERROR_NONE;
}

bool pass_refresh_await(struct pass_run *run)
{
    return pass_check(
        run, client_topics_refresh_await(&run->pass->procedure, run->source, PASS_WAIT_MS));
}

/* ---- changes ---- */

struct note_change {
    struct proposal proposal;
    struct pass_run *run;
};

static void note_ended(struct proposal *proposal)
{
    struct pass_run *run = container_of(proposal, struct note_change, proposal)->run;
    (void)pass_check(run, proposal->outcome.error);
    if (--run->notes_under_way == 0)
        procedure_resume(&run->pass->procedure);
}

/* A forced switch may wait for a note on each topic, so all notes travel at once. */
void pass_note(struct pass_run *run, struct catalog_note note, const char *value)
{
    const char *present = catalog_note_find(run->local->catalog, note);
    if (pass_is_over(run) || slice_equals(slice_of(present), slice_of(value)))
        return;
    struct catalog_command command = catalog_note_command(note, -1, present, value);
    struct note_change *change = pass_array(run, &run->arena, 1, sizeof *change);
    if (change == NULL)
        return;
    *change = (struct note_change){.proposal.done = note_ended, .run = run};
    run->notes_under_way++;
    proposal_start(run->local, &command, PASS_WAIT_MS, &change->proposal);
}

/* A whole command takes kilobytes, and there may be one for each of many thousand rules. */
struct pass_change {
    struct list link;
    enum catalog_resource resource;
    struct slice name;
    struct catalog_pair *pairs;
    uint32_t pair_count;
};

void pass_configure(struct pass_run *run, enum catalog_resource resource, struct slice name,
                    const struct catalog_pair *pairs, uint32_t count)
{
    struct pass_change *change = pass_array(run, &run->arena, 1, sizeof *change);
    struct catalog_pair *copies = pass_array(run, &run->arena, count, sizeof *copies);
    if (change == NULL || copies == NULL)
        return;
    for (uint32_t i = 0; i < count; i++)
        copies[i] =
            (struct catalog_pair){pass_copy(run, pairs[i].key), pass_copy(run, pairs[i].value)};
    *change = (struct pass_change){
        .resource = resource, .name = pass_copy(run, name), .pairs = copies, .pair_count = count};
    list_init(&change->link);
    list_push(&run->changes, &change->link);
}

static enum error next_change_await(struct procedure *self, void *context, size_t index)
{
    struct pass_run *run = context;
    const struct pass_change *change =
        container_of(list_take(&run->changes), struct pass_change, link);
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = change->resource,
                                      .resource_name = change->name,
                                      .pairs = change->pairs,
                                      .pair_count = change->pair_count};
    (void)index;
    return proposal_await(self, run->local, &command, PASS_WAIT_MS, NULL);
}

bool pass_changes_await(struct pass_run *run)
{
    if (run->notes_under_way > 0)
        (void)operation_await(&run->pass->procedure, NULL, NULL);
    size_t count = list_length(&run->changes);
    return pass_check(
        run, each_await(&run->pass->procedure, count, PROPOSALS_AT_ONCE, next_change_await, run));
}
