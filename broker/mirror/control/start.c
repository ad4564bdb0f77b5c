/* SPDX-License-Identifier: Apache-2.0 */
/* The orders that change a definition: set, pause and start.
 *
 *   start: discover -> the topics to take over are quiet -> every node connects
 *          -> store the settings -> make the topics -> unpause */
#include "mirror/control/order.h"
#include "wire/api_mirror_progress.h"

enum { PROBE_MS = 3000, PROBE_AGAIN_MS = 40, FIRST_REPORTS_MS = 1500, TAKEOVER_QUIET_MS = 3000 };

bool mirror_settings_change(const struct broker *broker, const struct mirror_request *body,
                            struct mirror_definition *definition, struct text *reasons)
{
    const char *directory = config_node_value(broker->config, "topicfs.mirror.dir", NULL);
    bool is_valid = true;
    for (uint32_t i = 0; i < body->settings_count; i++)
        if (!mirror_definition_set(definition, body->settings[i].key, body->settings[i].value,
                                   directory, reasons))
            is_valid = false;
    return is_valid;
}

/* False: the order has ended. */
static bool settings_take(struct mirror_job *job)
{
    if (mirror_settings_change(job->broker, &job->order->body, &job->definition, &job->order->text))
        return true;
    mirror_order_end(job, ERROR_INVALID_CONFIG);
    return false;
}

/* False: the order has ended. */
static bool definition_store(struct mirror_job *job)
{
    uint32_t count = 0;
    list_for_each(link, &job->control->jobs)
    {
        count += container_of(link, struct mirror_job, link)->note != NULL;
    }
    if (job->note == NULL && count >= MIRRORS_MAX) {
        mirror_order_refuse(job, ERROR_POLICY_VIOLATION, "a cluster has at most %d mirrors",
                            MIRRORS_MAX);
        return false;
    }
    mirror_order_store(job);
    mirror_change_definition(job);
    return true;
}

static bool is_refused_as_switched(struct mirror_job *job)
{
    if (job->definition.is_switched)
        mirror_order_refuse(job, ERROR_POLICY_VIOLATION,
                            "the mirror %s is switched, and copies nothing any more; topicfs "
                            "mirror remove frees its name",
                            job->definition.name);
    return job->definition.is_switched;
}

void mirror_set_begin(struct mirror_job *job)
{
    bool is_new = job->note == NULL;
    if (!settings_take(job) || !definition_store(job))
        return;
    if (is_new) /* The name may be a typing mistake. */
        text_add(&job->order->text, "made the new mirror %s, which is paused\n",
                 job->definition.name);
    job->step = mirror_order_finish;
}

void mirror_pause_begin(struct mirror_job *job)
{
    job->definition.is_paused = true;
    if (!is_refused_as_switched(job) && definition_store(job))
        job->step = mirror_order_finish;
}

/* ---- start ---- */

/* The first fetches show missing rights and old message formats, so the answer waits for them. */
static void start_show(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    if (job->control->rounds.ended < order->round)
        return;
    if (mirror_status_lacks_reports(job) && mirror_now_ms(job->control) < order->until_ms) {
        order->round = mirror_round_want(job->control);
        return;
    }
    if (mirror_job_has_passes(job) && mirror_now_ms(job->control) < job->due_ms)
        return;
    (void)mirror_status_show(job, &order->text);
    job->step = mirror_order_finish;
}

/* The answer also names the missing users, and the rules and quotas that cannot be copied. */
static void start_pass(struct mirror_job *job)
{
    if (mirror_order_failed(job, job->change_error))
        return;
    mirror_job_pass(job, MIRROR_PASS_SECURITY, NULL, 0);
    job->due_ms = mirror_now_ms(job->control) + MIRROR_SOURCE_WAIT_MS;
    job->step = start_show;
}

/* The source's id is stored last. So a start that is repeated after a crash is still the first. */
static void start_unpause(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    for (uint32_t i = 0; i < findings->count; i++)
        if (findings->topics[i].verdict == FOUND_RETURNING &&
            mirror_order_failed(job, findings->topics[i].change_error))
            return;
    mirror_topics_applied(job);
    job->has_looked = true;
    job->definition.is_paused = false;
    memcpy(job->definition.cluster_id, job->source->cluster_id, MIRROR_CLUSTER_ID_BYTES);
    mirror_change_definition(job);
    job->order->until_ms = mirror_now_ms(job->control) + FIRST_REPORTS_MS;
    job->step = start_pass;
}

static void start_apply(struct mirror_job *job)
{
    if (mirror_order_failed(job, job->change_error))
        return;
    mirror_topics_apply(job);
    job->step = start_unpause;
}

static void start_probe(struct mirror_job *job);

/* A node that does not answer cannot hold up the start. The status names it once it leads. */
static void start_probed(struct mirror_job *job)
{
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_FEW);
    int32_t connecting = -1;
    text_done(lines.text);
    list_for_each(link, &job->probes.requests)
    {
        const struct client_request *request = container_of(link, struct client_request, link);
        const struct mirror_progress_response *response = request->response;
        if (request->error != ERROR_NONE)
            continue;
        if (response->source_trouble.size > 0)
            mirror_line(&lines, "node %d cannot read the source: %.*s", request->target.node_id,
                        SLICE_PRINT(response->source_trouble));
        connecting = response->is_connecting ? request->target.node_id : connecting;
    }
    client_gather_done(&job->probes);
    if (connecting >= 0) {
        mirror_line(&lines, "the source has not answered node %d yet", connecting);
        job->due_ms = mirror_now_ms(job->control) + PROBE_AGAIN_MS;
        job->step = start_probe;
    } else if (mirror_lines_end(&lines) > 0) {
        mirror_order_end(job, ERROR_INVALID_CONFIG);
    } else if (definition_store(job)) {
        job->step = start_apply;
    }
}

static void probes_ended(struct client_gather *gather)
{
    mirror_job_operation_ended(container_of(gather, struct mirror_job, probes));
}

static void start_probe(struct mirror_job *job)
{
    if (mirror_now_ms(job->control) < job->due_ms)
        return;
    if (!mirror_nodes_gather(job->broker, &job->probes)) {
        (void)mirror_order_failed(job, ERROR_OUT_OF_MEMORY);
        return;
    }
    list_for_each(link, &job->probes.requests)
    {
        struct client_request *request = container_of(link, struct client_request, link);
        struct mirror_progress_request *body = request->body;
        body->client = slice_of(job->definition.client);
        body->cluster_id = slice_of(job->source->cluster_id);
        body->is_first_probe = job->order->attempts == 0;
        client_gather_send(request, PROBE_MS);
    }
    job->order->attempts++;
    job->operations++;
    client_gather_wait(&job->probes, probes_ended);
    job->step = start_probed;
}

static bool is_returning(const struct mirror_job *job, const struct found_topic *found)
{
    (void)job;
    return found->verdict == FOUND_RETURNING;
}

static void local_ends_ask(struct mirror_job *job, struct mirror_ends *ends,
                           void (*next)(struct mirror_job *))
{
    job->step = next;
    if (!mirror_ends_start(job, job->broker, ends, is_returning))
        (void)mirror_order_failed(job, ERROR_OUT_OF_MEMORY);
}

static void takeover_judge(struct mirror_job *job)
{
    struct text *text = &job->order->text;
    text_done(text);
    if (!mirror_obstacles_of_takeover(job, text)) {
        job->step = start_probe;
        return;
    }
    text_add(text, "the start is refused, because it would make these topics read-only: stop "
                   "their producers, or leave them out with --topics\n");
    mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

static void takeover_await(struct mirror_job *job)
{
    if (mirror_now_ms(job->control) >= job->due_ms)
        local_ends_ask(job, &job->ends, takeover_judge);
}

/* The source's switch may have been a drill, and then the applications still run here. */
static void takeover_begin(struct mirror_job *job)
{
    if (job->first_ends.stats.count == 0) {
        job->step = start_probe;
        return;
    }
    text_add(&job->order->text, "checking that the local topics have no producers\n");
    job->due_ms = mirror_now_ms(job->control) + TAKEOVER_QUIET_MS;
    job->step = takeover_await;
}

/* True: the source has chosen topics, and none of them can be mirrored. */
static bool skips_all(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_FEW);
    bool has_topics = false;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        if (found->verdict == FOUND_IGNORED)
            continue;
        if (found->verdict != FOUND_SKIPPED || found->is_passing)
            return false;
        has_topics = has_topics || found->partition_count > 0;
    }
    for (uint32_t i = 0; has_topics && i < findings->count; i++)
        if (findings->topics[i].verdict == FOUND_SKIPPED)
            mirror_problem_show(&findings->topics[i], &lines);
    return mirror_lines_end(&lines) > 0;
}

static void start_judge(struct mirror_job *job)
{
    if (mirror_order_lacks_source(job))
        return;
    text_done(&job->order->text);
    if (strcmp(job->source->cluster_id, broker_cluster_id(job->broker).text) == 0) {
        mirror_order_refuse(job, ERROR_INVALID_CONFIG,
                            "%s names this cluster itself, or one with the same cluster id, so "
                            "the mirror would be a loop",
                            job->definition.client);
    } else if (job->definition.cluster_id[0] == '\0' && skips_all(job)) {
        text_add(&job->order->text, "no topic can be mirrored, so the mirror was not started\n");
        mirror_order_end(job, ERROR_POLICY_VIOLATION);
    } else {
        local_ends_ask(job, &job->first_ends, takeover_begin);
    }
}

/* Only an order that chooses topics may close local ones. Resuming a mirror never does. */
static void start_discover(struct mirror_job *job)
{
    const struct mirror_request *body = &job->order->body;
    bool chooses = job->definition.cluster_id[0] == '\0';
    for (uint32_t i = 0; i < body->settings_count; i++)
        chooses = chooses || slice_equals_text(body->settings[i].key, "topics");
    if (mirror_order_discover(job, DISCOVER_ALL_SETTINGS | (chooses ? DISCOVER_RETURNS : 0)))
        job->step = start_judge;
}

void mirror_start_begin(struct mirror_job *job)
{
    if (is_refused_as_switched(job) || !settings_take(job))
        return;
    mirror_source_retry(job->control->mirrors, job->definition.client);
    job->step = start_discover;
}
