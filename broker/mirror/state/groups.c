/* SPDX-License-Identifier: Apache-2.0 */
/* The pass over groups: its course, its topics, their local ends, and the fence. */
#include "mirror/state/groups.h"

#include "catalog/setback.h"
#include "handle/proposal.h"

#include <stdio.h>
#include <stdlib.h>

enum { BEGINNINGS_MAX = 3, BATCH_OFFSETS_MAX = 200000 };

/* ---- topics ---- */

static int by_name(const void *name, const void *topic)
{
    return slice_compare(*(const struct slice *)name, ((const struct pass_topic *)topic)->name);
}

const struct pass_topic *pass_topic_find(const struct group_work *work, struct slice name)
{
    return bsearch(&name, work->topics, work->topic_count, sizeof *work->topics, by_name);
}

static bool is_mirrored(const struct pass_run *run, const struct uuid *id,
                        struct mirrored_topic *ret_note)
{
    return catalog_topic_find_id(run->local->catalog, id) != NULL &&
           mirrored_topic_find(run->local->catalog, id, ret_note) && !ret_note->is_switched &&
           strcmp(ret_note->mirror, run->pass->definition->name) == 0;
}

static bool is_chosen(const struct mirror_pass *pass, const struct uuid *id)
{
    for (uint32_t i = 0; i < pass->switching_count; i++)
        if (uuid_equals(&pass->switching[i], id))
            return true;
    return pass->switching == NULL;
}

int64_t pass_setbacks_of(const struct catalog *catalog, const struct catalog_topic *topic,
                         uint32_t replica_count)
{
    struct catalog_partition partition;
    int64_t sum = 0;
    for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++)
        if (partition.replica_count >= replica_count)
            sum += catalog_setback_epoch(catalog, topic, i);
    return sum;
}

/* The offsets of a topic that was made anew on the source point into other records. */
static bool is_on_source(struct pass_run *run, const struct catalog_topic *topic,
                         const struct mirrored_topic *note)
{
    const struct catalog_topic *far =
        catalog_topic_find(run->source->catalog, slice_of(topic->name));
    if (far != NULL && (uuid_is_zero(&note->source_id) || uuid_equals(&far->id, &note->source_id)))
        return true;
    if (run->pass->switching != NULL)
        pass_fail(run, ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                  "the source does not show the topic %s, so its offsets cannot be copied",
                  topic->name);
    return false;
}

static bool topic_add(struct pass_run *run, const struct catalog_topic *topic)
{
    struct group_work *work = run->work;
    const struct catalog *catalog = run->local->catalog;
    struct mirrored_topic note;
    /* A later switch of the other topics would no longer see the cut. */
    if (!is_mirrored(run, &topic->id, &note) ||
        (work->mode != MIRROR_OFFSETS_RESET && !is_chosen(run->pass, &topic->id)) ||
        (!run->pass->is_forced && !is_on_source(run, topic, &note)))
        return true;
    struct offsets_note stored = pass_offsets_note(catalog, topic);
    work->topic_ids[work->topic_count] = (struct mirror_offsets_request_topic){
        .topic_id = topic->id, .turn = note.turn, .is_adopted = stored.turn != note.turn};
    work->topics[work->topic_count++] = (struct pass_topic){
        .name = pass_copy(run, slice_of(topic->name)),
        .partition_count = topic->partition_count,
        .logs = pass_array(run, &run->arena, topic->partition_count, sizeof(struct pass_log)),
        .setbacks = pass_setbacks_of(catalog, topic, 1)};
    work->partition_count += topic->partition_count;
    return !pass_is_over(run);
}

/* Behind the offset at which a partition has stopped, the source has other records. */
static struct pass_log log_of(const struct pass_run *run, const struct client_stat *stat)
{
    if (stat->answer == NULL)
        return (struct pass_log){COPY_UNKNOWN, COPY_UNKNOWN, COPY_UNKNOWN};
    struct mirrored_partition note =
        mirrored_partition_of(run->local->catalog, &stat->topic_id, stat->index);
    struct pass_log log = {.start = stat->answer->log_start_offset,
                           .end = stat->answer->high_watermark,
                           .stable = stat->answer->last_stable_offset};
    if (!run->pass->is_forced && note.state != MIRRORED_COPYING && note.offset >= 0 &&
        note.offset < log.end)
        log.end = note.offset;
    return log;
}

bool pass_logs_await(struct pass_run *run)
{
    const struct group_work *work = run->work;
    struct client_stats stats = {0};
    (void)pass_check(run, client_stats_init(&stats, run->local, SLICE_NULL, work->partition_count));
    for (uint32_t i = 0, at = 0; !pass_is_over(run) && i < work->topic_count; i++) {
        for (uint32_t k = 0; k < work->topics[i].partition_count; k++, at++) {
            stats.each[at].topic_id = work->topic_ids[i].topic_id;
            stats.each[at].index = (int32_t)k;
        }
    }
    if (pass_stats_await(run, &stats))
        for (uint32_t i = 0, at = 0; i < work->topic_count; i++)
            for (uint32_t k = 0; k < work->topics[i].partition_count; k++)
                work->topics[i].logs[k] = log_of(run, &stats.each[at++]);
    client_stats_done(&stats);
    return !pass_is_over(run);
}

/* False: there are none, or the pass is over. */
static bool topics_choose(struct pass_run *run)
{
    struct group_work *work = run->work;
    const struct catalog *catalog = run->local->catalog;
    uint32_t most = catalog_topic_count(catalog);
    work->fence = mirror_fence_of(catalog, slice_of(run->pass->definition->name));
    if (run->pass->is_forced)
        work->mode = pass_logs_were_cut(run) ? MIRROR_OFFSETS_RESET : MIRROR_OFFSETS_FORCED;
    work->topics = pass_array(run, &run->arena, most, sizeof *work->topics);
    work->topic_ids = pass_array(run, &run->arena, most, sizeof *work->topic_ids);
    if (!pass_is_over(run))
        catalog_for_topics(topic, catalog)
            if (!topic_add(run, topic))
                break;
    return !pass_is_over(run) && work->topic_count > 0;
}

/* ---- the fence ---- */

static bool fence_raise_await(struct pass_run *run)
{
    struct group_work *work = run->work;
    char kind[MIRROR_FENCE_KIND_BYTES], present[24], raised[24];
    (void)note_write(&(struct passes_note){work->fence}, present, sizeof present);
    (void)note_write(&(struct passes_note){work->fence + 1}, raised, sizeof raised);
    struct catalog_command command =
        catalog_note_command(mirror_fence_note(slice_of(run->pass->definition->name), kind), -1,
                             work->fence == 0 ? NULL : present, raised);
    work->fence++;
    return pass_check(
        run, proposal_await(&run->pass->procedure, run->local, &command, PASS_WAIT_MS, NULL));
}

bool pass_topics_are_current(const struct pass_run *run, const struct group_work *work)
{
    struct mirrored_topic note;
    for (uint32_t i = 0; i < work->topic_count; i++)
        if (!is_mirrored(run, &work->topic_ids[i].topic_id, &note) ||
            note.turn != work->topic_ids[i].turn)
            return false;
    return true;
}

static enum error offsets_error(struct client_request *request)
{
    const struct mirror_offsets_request *body = request->body;
    const struct mirror_offsets_response *response = request->response;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    return body->groups_count == 0 || body->groups_count == response->groups_count ? ERROR_NONE
                                                                                   : ERROR_NETWORK;
}

struct client_request *pass_offsets_request(struct pass_run *run, int32_t node_id)
{
    const struct group_work *work = run->work;
    struct client_request *request = pass_request(run, run->local, API_MIRROR_OFFSETS, 0);
    struct mirror_offsets_request *body = request->body;
    body->name = slice_of(run->pass->definition->name);
    body->fence = work->present->fence;
    body->mode = (int8_t)work->mode;
    body->is_last = work->is_last;
    body->topics = work->topic_ids;
    body->topics_count = work->topic_count;
    request->target = client_to_node(node_id);
    request->channel = CALL_PRODUCE;
    request->error_of = offsets_error;
    request->should_retry = client_never_retry;
    return request;
}

enum pass_retry pass_retry_await(struct pass_run *run)
{
    struct group_work *work = run->work, *present = work->present;
    int64_t now_ms = executor_monotonic_ms(run->local->executor);
    int64_t fence = mirror_fence_of(run->local->catalog, slice_of(run->pass->definition->name));
    if (fence > present->fence || !pass_topics_are_current(run, work)) {
        present->begins_again = !work->is_last && present->beginnings < BEGINNINGS_MAX;
        pass_fail(run, ERROR_INVALID_UPDATE_VERSION,
                  "the mirror changed while offsets were copied");
        return PASS_STOP;
    }
    if (work->patient_until_ms == 0)
        work->patient_until_ms = now_ms + PASS_WAIT_MS;
    if (now_ms >= work->patient_until_ms)
        return PASS_GO_ON;
    work->backoff_ms = client_backoff_after(work->backoff_ms);
    return pause_await(&run->pass->procedure, work->backoff_ms) == ERROR_NONE ? PASS_RETRY
                                                                              : PASS_STOP;
}

/* ---- batches ---- */

uint32_t pass_batch_size(const struct group_work *work)
{
    uint32_t most = BATCH_OFFSETS_MAX / work->partition_count + 1;
    return most < PASS_BATCH_GROUPS ? most : PASS_BATCH_GROUPS;
}

bool pass_batch_next(struct pass_run *run, uint32_t most)
{
    struct group_work *work = run->work;
    struct pass_group *first = work->batch_end, *end = first;
    client_gather_done(&run->gather);
    while (end < work->groups + work->group_count && end - first < most &&
           end->node_id == first->node_id && end->type == first->type)
        end++;
    work->batch = first;
    work->batch_end = end > first ? end : work->groups;
    return end > first;
}

void pass_group_fail(struct pass_run *run, const struct pass_group *group, const char *what,
                     enum error error)
{
    pass_fail(run, error, "the source does not give the %s of group %.*s: %s", what,
              SLICE_PRINT(group->id),
              error == ERROR_GROUP_AUTHORIZATION_FAILED
                  ? "allow the login DESCRIBE and DESCRIBE_CONFIGS on the group, or leave the "
                    "group out with --groups"
                  : error_text(error));
}

/* ---- the pass ---- */

static void groups_copy_await(struct pass_run *run)
{
    const struct group_work *work = run->work;
    if (run->pass->is_forced) {
        if (topics_choose(run) && pass_logs_await(run) && fence_raise_await(run))
            pass_gaps_fill_await(run);
        return;
    }
    if (!pass_refresh_await(run) || !topics_choose(run) || !pass_logs_await(run) ||
        !pass_groups_list_await(run))
        return;
    if (work->is_last && (!pass_members_check_await(run) || !fence_raise_await(run)))
        return;
    if (pass_offsets_read_await(run) && pass_safe_offsets_store_await(run))
        pass_settings_copy_await(run);
}

void pass_groups_await(struct pass_run *run)
{
    struct group_work *work;
    uint32_t beginnings = 0;
    do {
        work = run->work = pass_array(run, &run->arena, 1, sizeof *work);
        if (work == NULL)
            return;
        run->pass->offsets_ms = work->began_ms = executor_wall_clock_ms(run->local->executor);
        if (strcmp(run->pass->definition->groups, "!*") == 0)
            return;
        work->is_last = run->pass->switching != NULL;
        work->beginnings = ++beginnings;
        work->present = work;
        pass_results_clear(run);
        groups_copy_await(run);
    } while (work->begins_again && !pass_is_over(run));
    if (work->is_held_back)
        pass_reading_keep(run);
}
