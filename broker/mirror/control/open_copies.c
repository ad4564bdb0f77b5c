/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a mirror from bringing guarded records to where every client can read them. The operator
 * is asked when an order brings further topics, and when the source gains an authorizer. */
#include "handle/security/open_brokers.h"
#include "mirror/control/order.h"
#include "mirror/exposure.h"
#include "secure/acl.h"
#include "wire/api_describe_acls.h"

#include <stdio.h>

enum { OPENING_BYTES = 200 + TOPIC_NAME_BYTES_MAX };

static enum error rules_error(struct client_request *request)
{
    return error_from_kafka(((const struct describe_acls_response *)request->response)->error_code);
}

/* The login need not see the rules: only a source without an authorizer says SECURITY_DISABLED. */
static enum error rules_ask_await(struct mirror_job *job)
{
    struct client_request request;
    client_request_init(&request, job->source->broker, SLICE_NULL, API_DESCRIBE_ACLS, 3);
    *(struct describe_acls_request *)request.body =
        (struct describe_acls_request){.resource_type_filter = ACL_CLUSTER,
                                       .pattern_type_filter = ACL_ANY,
                                       .operation = ACL_ANY,
                                       .permission_type = ACL_ANY};
    request.error_of = rules_error;
    enum error error = client_request_await(&job->procedure, &request, MIRROR_SOURCE_WAIT_MS);
    client_request_done(&request);
    return error;
}

/* False: the order has ended. */
static bool source_ask_await(struct mirror_job *job, bool *ret_is_guarded)
{
    enum error error = rules_ask_await(job);
    *ret_is_guarded = error != ERROR_SECURITY_DISABLED;
    if (!mirror_job_check(job))
        return false;
    if (error_is_retriable(error) || error_is_shortage(error) || error == ERROR_CLOSING)
        return mirror_order_fail(job, error);
    return true;
}

/* Says why every client could read the copy of that topic, and what helps. "*" stands for the
 * topics that the source does not have yet. False: the copy is guarded. */
static bool opening_find(const struct mirror_job *job, struct slice topic,
                         char ret_text[OPENING_BYTES])
{
    int32_t node_id = open_broker_find(job->broker, OPEN_BROKERS_ALL);
    if (node_id >= 0)
        return snprintf(ret_text, OPENING_BYTES,
                        "the source has an authorizer, and node %d enforces no access rules, so "
                        "every client here could read the copies. Set authorizer.class.name and "
                        "super.users on all nodes, and mirror with --acls",
                        node_id) > 0;
    return !job->definition.copies_acls && topic_is_open_to_all(job->broker, topic) &&
           snprintf(ret_text, OPENING_BYTES,
                    "the source has an authorizer, and this cluster's rules let every user read "
                    "a topic named %.*s. Narrow them, or mirror with --acls",
                    SLICE_PRINT(topic)) > 0;
}

static bool brings_open_topic(const struct mirror_job *job, bool counts_copied,
                              char ret_text[OPENING_BYTES])
{
    const struct mirror_findings *findings = &job->discovery.found;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        if ((found->verdict == FOUND_NEW || found->verdict == FOUND_ADOPTED ||
             (counts_copied && found->verdict == FOUND_COPIED)) &&
            opening_find(job, slice_of(found->name), ret_text))
            return true;
    }
    return (job->discovery.flags & DISCOVER_ADOPTS) != 0 &&
           opening_find(job, slice_of("*"), ret_text);
}

bool mirror_exposure_of_start_await(struct mirror_job *job)
{
    char opening[OPENING_BYTES];
    int32_t node_id =
        job->definition.copies_acls ? open_broker_find(job->broker, OPEN_BROKERS_ALL) : -1;
    bool is_guarded, had_open_source = job->definition.had_open_source;
    job->definition.had_open_source = job->definition.is_paused_for_rules = false;
    job->has_guarded_source = false;
    if (node_id < 0 && !brings_open_topic(job, had_open_source, opening))
        return true;
    if (!source_ask_await(job, &is_guarded))
        return false;
    job->definition.had_open_source = !is_guarded && !job->definition.copies_acls;
    if (!is_guarded && mirror_exposing_broker(job->broker, &job->definition) < 0)
        return true;
    if (node_id >= 0)
        return mirror_order_refuse(job, ERROR_POLICY_VIOLATION, MIRROR_EXPOSURE_FORMAT, node_id);
    doubt_add(&job->order->doubts, "rules", "%s", opening);
    return true;
}

/* A paused mirror is checked by its start. */
bool mirror_exposure_of_set_await(struct mirror_job *job)
{
    char opening[OPENING_BYTES];
    bool is_guarded;
    if (job->definition.is_paused || job->definition.is_switched ||
        !mirror_order_sets_topics(job) || !opening_find(job, slice_of("*"), opening))
        return true;
    if (!mirror_order_connect_await(job) || !source_ask_await(job, &is_guarded))
        return false;
    return !is_guarded ||
           mirror_order_refuse(job, ERROR_POLICY_VIOLATION,
                               "%s. Or give the topics to topicfs mirror start %s --accept rules",
                               opening, job->definition.name);
}

/* A source that was never seen open is accepted already, or an older release has started the
 * mirror. It is asked only once, because it may log each refusal. */
bool mirror_exposure_watch_await(struct mirror_job *job)
{
    struct mirror_definition *definition = &job->definition;
    char opening[OPENING_BYTES];
    if (definition->copies_acls || definition->is_switched || job->has_guarded_source ||
        !brings_open_topic(job, true, opening))
        return true;
    enum error error = rules_ask_await(job);
    if (!mirror_job_check(job))
        return false;
    bool is_guarded = error == ERROR_NONE || error == ERROR_CLUSTER_AUTHORIZATION_FAILED;
    if (!definition->had_open_source && error == ERROR_SECURITY_DISABLED) {
        definition->had_open_source = true;
    } else if (definition->had_open_source && is_guarded) {
        definition->is_paused = definition->is_paused_for_rules = true;
    } else {
        job->has_guarded_source = is_guarded;
        return true;
    }
    mirror_change_definition(job);
    (void)mirror_changes_await(job);
    procedure_cancel(&job->procedure); /* The routine begins again with what is stored. */
    return false;
}
