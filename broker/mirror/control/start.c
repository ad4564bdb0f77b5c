/* SPDX-License-Identifier: Apache-2.0 */
/* The orders that change a definition: set, pause and start. */
#include "handle/security/open_brokers.h"
#include "mirror/control/order.h"
#include "mirror/exposure.h"
#include "wire/api_mirror_progress.h"

enum { PROBE_MS = 3000, PROBE_AGAIN_MS = 40, FIRST_REPORTS_MS = 1500 };

bool mirror_settings_change(const struct broker *broker, const struct mirror_request *body,
                            struct mirror_definition *definition, struct text *reasons)
{
    const char *directory = config_node_value(broker->config, "topicfs.mirror.dir", NULL);
    bool is_valid = true, had_acls = definition->copies_acls;
    for (uint32_t i = 0; i < body->settings_count; i++)
        if (!mirror_definition_set(definition, body->settings[i].key, body->settings[i].value,
                                   directory, reasons))
            is_valid = false;
    /* A start asks the source first, and a paused mirror gets there later. */
    bool begins_acls = definition->copies_acls && !had_acls && !definition->is_paused &&
                       !definition->is_switched && !slice_equals_text(body->verb, "start");
    int32_t open_id = begins_acls ? open_broker_find(broker, OPEN_BROKERS_ALL) : -1;
    if (open_id >= 0)
        text_add(reasons, MIRROR_EXPOSURE_FORMAT "\n", open_id);
    return is_valid && open_id < 0;
}

bool mirror_order_sets_topics(const struct mirror_job *job)
{
    const struct mirror_request *body = &job->order->body;
    for (uint32_t i = 0; i < body->settings_count; i++)
        if (slice_equals_text(body->settings[i].key, "topics"))
            return true;
    return false;
}

/* False: the order has ended. */
static bool settings_take(struct mirror_job *job)
{
    if (mirror_settings_change(job->broker, &job->order->body, &job->definition, &job->order->text))
        return true;
    return mirror_order_end(job, ERROR_INVALID_CONFIG);
}

static bool definition_store_await(struct mirror_job *job, bool stays_switched)
{
    uint32_t count = 0;
    list_each(struct mirror_job, mirror_job, &job->control->jobs, link)
        count += mirror_job->note != NULL;
    if (job->note == NULL && count >= MIRRORS_MAX)
        return mirror_order_refuse(job, ERROR_POLICY_VIOLATION, "a cluster has at most %d mirrors",
                                   MIRRORS_MAX);
    mirror_order_store(job);
    job->definition.is_switched |= stays_switched;
    mirror_change_definition(job);
    job->definition.is_switched &= !stays_switched;
    return mirror_order_changes_await(job);
}

static bool refuse_as_switched(struct mirror_job *job)
{
    return mirror_order_refuse(
        job, ERROR_POLICY_VIOLATION,
        "the mirror %s is switched, and copies nothing any more; topicfs mirror "
        "remove frees its name",
        job->definition.name);
}

bool mirror_set_await(struct mirror_job *job)
{
    bool is_new = job->note == NULL;
    if (!settings_take(job) || !mirror_exposure_of_set_await(job) ||
        !definition_store_await(job, false))
        return false;
    if (is_new) /* The name may be a typing mistake. */
        text_add(&job->order->text, "made the new mirror %s, which is paused\n",
                 job->definition.name);
    return true;
}

bool mirror_pause_await(struct mirror_job *job)
{
    job->definition.is_paused = true;
    return job->definition.is_switched ? refuse_as_switched(job)
                                       : definition_store_await(job, false);
}

/* ---- start ---- */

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

static bool source_discover_await(struct mirror_job *job, bool unswitches)
{
    const struct mirror_order *order = job->order;
    unsigned flags = DISCOVER_ALL_SETTINGS | DISCOVER_ALL_ORIGINS;
    /* Only an order that chooses topics may close local ones. Resuming a mirror never does. */
    bool chooses =
        job->definition.cluster_id[0] == '\0' || unswitches || mirror_order_sets_topics(job);
    if (chooses)
        flags |= DISCOVER_ADOPTS;
    if (unswitches || (chooses && doubts_accept(&order->doubts, "switch")))
        flags |= DISCOVER_UNSWITCHES;

    if (job->source_failure.code != ERROR_NONE && !order->has_redialed)
        redial(job);
    else
        mirror_source_retry(job->control->mirrors, job->definition.client);
    if (!mirror_order_connect_await(job) || !mirror_discovery_await(job, flags))
        return false;
    if (job->source_failure.code != ERROR_NONE && !order->has_redialed &&
        job->definition.cluster_id[0] != '\0') {
        redial(job);
        procedure_cancel(&job->procedure); /* The order begins again. */
        return false;
    }
    return mirror_order_check_source(job);
}

static bool check_findings(struct mirror_job *job, bool unswitches)
{
    text_done(&job->order->text);
    if (strcmp(job->source->cluster_id, broker_cluster_id(job->broker).text) == 0)
        return mirror_order_refuse(
            job, ERROR_INVALID_CONFIG,
            "%s names this cluster itself, or one with the same cluster id, so "
            "the mirror would be a loop",
            job->definition.client);
    if (mirror_has_new_source(job) && !has_related_topic(job))
        return mirror_order_refuse(
            job, ERROR_INVALID_CONFIG,
            "%s names the cluster %s, but the mirror's source is %s, and none of "
            "the mirror's topics has the same origin as that cluster's",
            job->definition.client, job->source->cluster_id, job->definition.cluster_id);
    if (job->definition.cluster_id[0] == '\0' && skips_all(job)) {
        text_add(&job->order->text, "no topic can be mirrored, so the mirror was not started\n");
        return mirror_order_end(job, ERROR_POLICY_VIOLATION);
    }
    if (leaves_own_topics(job)) {
        text_add(&job->order->text, "the start is refused\n");
        return mirror_order_end(job, ERROR_POLICY_VIOLATION);
    }
    if (unswitches && !copies_a_topic_again(job))
        return refuse_as_switched(job);
    return true;
}

static bool probes_send_await(struct mirror_job *job, struct client_gather *probes, bool is_first)
{
    mirror_nodes_gather(job->broker, probes);
    list_each(struct client_request, request, &probes->requests, link) {
        struct mirror_progress_request *body = request->body;
        body->client = slice_of(job->definition.client);
        body->cluster_id = slice_of(job->source->cluster_id);
        body->is_first_probe = is_first;
        client_gather_send(request, PROBE_MS);
    }
    (void)client_gather_await(&job->procedure, probes);
    return mirror_job_check(job);
}

/* Checks that every node can read the source. A node that does not answer cannot hold up the start.
 * The status names it once it leads. */
static bool nodes_connect_await(struct mirror_job *job)
{
    struct client_gather probes;
    for (bool is_first = true; probes_send_await(job, &probes, is_first); is_first = false) {
        struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_FEW);
        int32_t connecting = -1;
        text_done(lines.text);
        list_each(const struct client_request, request, &probes.requests, link) {
            const struct mirror_progress_response *response = request->response;
            if (request->error != ERROR_NONE)
                continue;
            if (response->source_trouble.size > 0)
                mirror_line(&lines, "node %d cannot read the source: %.*s", request->target.node_id,
                            SLICE_PRINT(response->source_trouble));
            connecting = response->is_connecting ? request->target.node_id : connecting;
        }
        client_gather_done(&probes);
        if (connecting < 0)
            return mirror_lines_end(&lines) == 0 || mirror_order_end(job, ERROR_INVALID_CONFIG);
        mirror_line(&lines, "the source has not answered node %d yet", connecting);
        if (!mirror_job_pause_await(job, PROBE_AGAIN_MS))
            return false;
    }
    client_gather_done(&probes);
    return false;
}

/* Makes and adopts the topics. Only an adoption that fails ends the order. */
static bool topics_make_await(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    bool is_new_source = mirror_has_new_source(job), has_adopted = false;
    struct mirrored_topic note;
    mirror_topics_propose(job);
    if (!mirror_changes_await(job))
        return false;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        if (is_new_source && found->verdict == FOUND_SKIPPED &&
            mirror_own_topic(job, found->name, &note) != NULL)
            return mirror_order_fail(job, ERROR_INVALID_UPDATE_VERSION);
        if (found->verdict == FOUND_ADOPTED && found->change_error != ERROR_NONE)
            return mirror_order_fail(job, found->change_error);
        has_adopted |= found->verdict == FOUND_ADOPTED;
    }
    if (job->change_error != ERROR_NONE)
        return mirror_order_fail(job, job->change_error);
    if (has_adopted) { /* The routine counts those of the other switched topics again. */
        job->late_records = 0;
        text_done(&job->late_writes);
    }
    mirror_topics_note_failures(job);
    job->has_looked = true;
    return true;
}

/* The first fetches show missing rights and old message formats, so the answer waits for them. It
 * also names the missing users, and the rules and quotas that cannot be copied. */
static bool first_reports_await(struct mirror_job *job)
{
    const struct procedure *pass = &job->passes[MIRROR_PASS_SECURITY].pass.procedure;
    int64_t began_ms = mirror_now_ms(job->control);
    mirror_job_pass_start(job, MIRROR_PASS_SECURITY, NULL, 0);
    while (mirror_status_lacks_reports(job) &&
           mirror_now_ms(job->control) < began_ms + FIRST_REPORTS_MS)
        if (!mirror_job_round_await(job, mirror_round_want(job->control)))
            return false;
    while (procedure_is_running(pass) &&
           mirror_now_ms(job->control) < began_ms + MIRROR_SOURCE_WAIT_MS)
        if (!mirror_job_tick_await(job))
            return false;
    return true;
}

bool mirror_start_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    if (!settings_take(job))
        return false;
    bool unswitches = job->definition.is_switched;
    job->definition.is_switched = false;
    if (!source_discover_await(job, unswitches) || !check_findings(job, unswitches) ||
        !mirror_exposure_of_start_await(job) || !mirror_adoption_check_await(job) ||
        !nodes_connect_await(job))
        return false;

    /* It stays switched until its topics are adopted, so that a repeated start adopts them too. */
    if (!definition_store_await(job, unswitches) || !topics_make_await(job))
        return false;

    /* The source's id is stored last. So a start that is repeated after a crash adopts the rest,
     * and no topic is copied from a new source before it is adopted. */
    mirror_opened_prune(job);
    job->definition.is_paused = false;
    memcpy(job->definition.cluster_id, job->source->cluster_id, MIRROR_CLUSTER_ID_BYTES);
    mirror_change_definition(job);
    if (!mirror_order_changes_await(job) || !mirror_adoption_compare_await(job))
        return false;

    /* Adopted topics get the source's settings and further partitions only now. */
    if (order->chosen_count > 0) {
        if (!mirror_discovery_await(job, DISCOVER_ALL_SETTINGS))
            return false;
        if (job->source_failure.code == ERROR_NONE && !mirror_topics_apply_await(job))
            return false;
    }
    if (!first_reports_await(job))
        return false;
    text_done(&order->text);
    mirror_status_show(job, &order->text);
    mirror_adoption_show(job, &order->text);
    return true;
}
