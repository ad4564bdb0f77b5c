/* SPDX-License-Identifier: Apache-2.0 */
/* The orders that change a definition: set, pause and start.
 *
 *   start: discover -> the topics to adopt are not in use -> every node connects
 *          -> store the settings -> make and adopt the topics -> unpause -> they are compared */
#include "mirror/control/order.h"
#include "wire/api_mirror_progress.h"

enum { PROBE_MS = 3000, PROBE_AGAIN_MS = 40, FIRST_REPORTS_MS = 1500 };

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
    /* It stays switched until its topics are adopted, so that a repeated start adopts them too. */
    job->definition.is_switched |= job->order->unswitches;
    mirror_change_definition(job);
    job->definition.is_switched &= !job->order->unswitches;
    return true;
}

static void refuse_as_switched(struct mirror_job *job)
{
    mirror_order_refuse(job, ERROR_POLICY_VIOLATION,
                        "the mirror %s is switched, and copies nothing any more; topicfs mirror "
                        "remove frees its name",
                        job->definition.name);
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
    if (job->definition.is_switched)
        refuse_as_switched(job);
    else if (definition_store(job))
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
    text_done(&order->text);
    (void)mirror_status_show(job, &order->text);
    mirror_adoption_show(job, &order->text);
    job->step = mirror_order_finish;
}

/* The answer also names the missing users, and the rules and quotas that cannot be copied. */
static void start_pass(struct mirror_job *job)
{
    mirror_job_pass(job, MIRROR_PASS_SECURITY, NULL, 0);
    job->order->until_ms = mirror_now_ms(job->control) + FIRST_REPORTS_MS;
    job->due_ms = mirror_now_ms(job->control) + MIRROR_SOURCE_WAIT_MS;
    job->step = start_show;
}

static void start_followed(struct mirror_job *job)
{
    mirror_topics_applied(job);
    job->step = start_pass;
}

static void start_follow(struct mirror_job *job)
{
    if (job->source_failure.code == ERROR_NONE)
        mirror_topics_apply(job);
    job->step = start_followed;
}

/* Adopted topics get the source's settings and further partitions only now. */
static void start_compared(struct mirror_job *job)
{
    job->step = job->order->chosen_count > 0 ? start_follow : start_pass;
    if (job->order->chosen_count > 0)
        mirror_discovery_start(job, DISCOVER_ALL_SETTINGS);
}

static void start_unpaused(struct mirror_job *job)
{
    if (!mirror_order_failed(job, job->change_error))
        mirror_adoption_await(job, start_compared);
}

/* The source's id is stored last. So a start that is repeated after a crash adopts the rest, and
 * no topic is copied from a new source before it is adopted. */
static void start_unpause(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    bool is_new_source = mirror_has_new_source(job), has_adopted = false;
    struct mirrored_topic note;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        bool is_left = is_new_source && found->verdict == FOUND_SKIPPED &&
                       mirror_own_topic(job, found->name, &note) != NULL;
        has_adopted |= found->verdict == FOUND_ADOPTED;
        if ((found->verdict == FOUND_ADOPTED || is_left) &&
            mirror_order_failed(job, is_left ? ERROR_INVALID_UPDATE_VERSION : found->change_error))
            return;
    }
    if (mirror_order_failed(job, job->change_error))
        return;
    if (has_adopted) { /* The routine counts those of the other switched topics again. */
        job->late_records = 0;
        text_done(&job->late_writes);
    }
    mirror_topics_applied(job);
    mirror_opened_prune(job);
    job->has_looked = true;
    job->definition.is_paused = false;
    memcpy(job->definition.cluster_id, job->source->cluster_id, MIRROR_CLUSTER_ID_BYTES);
    mirror_change_definition(job);
    job->step = start_unpaused;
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

/* True: a topic of this mirror would have to be adopted, and cannot be. */
static bool leaves_own_topics(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_FEW);
    struct mirrored_topic note;
    for (uint32_t i = 0; i < findings->count; i++)
        if (findings->topics[i].verdict == FOUND_SKIPPED &&
            mirror_own_topic(job, findings->topics[i].name, &note) != NULL)
            mirror_problem_show(&findings->topics[i], &lines);
    return mirror_lines_end(&lines) > 0;
}

static bool has_related_topic(const struct mirror_job *job)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));) {
        const struct found_topic *found = mirror_found(&job->discovery.found, slice_of(own->name));
        struct topic_origin origin = mirror_origin_of(job->broker->catalog, own);
        if (found != NULL && mirror_is_related(job, found, &origin))
            return true;
    }
    return false;
}

static bool copies_a_topic_again(const struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    bool is_forced;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        if (found->verdict == FOUND_ADOPTED || found->verdict == FOUND_COPIED ||
            (found->verdict == FOUND_NEW && mirror_opened_has(job, found->name, &is_forced)))
            return true;
    }
    return false;
}

/* A connection keeps to its cluster, so only a new one reaches a source that has been restored. */
static void redial(struct mirror_job *job)
{
    job->order->has_redialed = true;
    mirror_source_redial(job->control->mirrors, job->definition.client);
}

static void start_judge(struct mirror_job *job)
{
    if (job->source_failure.code != ERROR_NONE && !job->order->has_redialed &&
        job->definition.cluster_id[0] != '\0') {
        redial(job); /* The order begins again. */
        return;
    }
    if (mirror_order_lacks_source(job))
        return;
    text_done(&job->order->text);
    if (strcmp(job->source->cluster_id, broker_cluster_id(job->broker).text) == 0) {
        mirror_order_refuse(job, ERROR_INVALID_CONFIG,
                            "%s names this cluster itself, or one with the same cluster id, so "
                            "the mirror would be a loop",
                            job->definition.client);
    } else if (mirror_has_new_source(job) && !has_related_topic(job)) {
        mirror_order_refuse(job, ERROR_INVALID_CONFIG,
                            "%s names the cluster %s, but the mirror's source is %s, and none of "
                            "the mirror's topics has the same origin as that cluster's",
                            job->definition.client, job->source->cluster_id,
                            job->definition.cluster_id);
    } else if (job->definition.cluster_id[0] == '\0' && skips_all(job)) {
        text_add(&job->order->text, "no topic can be mirrored, so the mirror was not started\n");
        mirror_order_end(job, ERROR_POLICY_VIOLATION);
    } else if (leaves_own_topics(job)) {
        text_add(&job->order->text, "the start is refused\n");
        mirror_order_end(job, ERROR_POLICY_VIOLATION);
    } else if (job->order->unswitches && !copies_a_topic_again(job)) {
        refuse_as_switched(job);
    } else {
        mirror_adoption_check(job, start_probe);
    }
}

/* Only an order that chooses topics may close local ones. Resuming a mirror never does. */
static void start_discover(struct mirror_job *job)
{
    const struct mirror_order *order = job->order;
    unsigned flags = DISCOVER_ALL_SETTINGS | DISCOVER_ALL_ORIGINS;
    bool chooses = job->definition.cluster_id[0] == '\0' || order->unswitches;
    for (uint32_t i = 0; i < order->body.settings_count; i++)
        chooses = chooses || slice_equals_text(order->body.settings[i].key, "topics");
    if (chooses)
        flags |= DISCOVER_ADOPTS;
    if (order->unswitches || (chooses && doubts_accept(&order->doubts, "switch")))
        flags |= DISCOVER_UNSWITCHES;
    if (mirror_order_discover(job, flags))
        job->step = start_judge;
}

void mirror_start_begin(struct mirror_job *job)
{
    if (!settings_take(job))
        return;
    job->order->unswitches = job->definition.is_switched;
    job->definition.is_switched = false;
    if (job->source_failure.code != ERROR_NONE && !job->order->has_redialed)
        redial(job);
    else
        mirror_source_retry(job->control->mirrors, job->definition.client);
    job->step = start_discover;
}
