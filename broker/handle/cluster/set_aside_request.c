/* SPDX-License-Identifier: Apache-2.0 */
/* SetAside: it reaches records that no topic shows, so it needs what `.trash` needs. The node that
 * the client asks checks and audits it, and other nodes trust that one. */
#include "handle/cluster/set_aside_request.h"

#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "wire/api_set_aside.h"

static void audit(struct request *request)
{
    const struct set_aside_request *body = request->body;
    const struct set_aside_response *response = request->response;
    struct arena *arena = &request->arena;
    const char *verb = body->action == SET_ASIDE_REMOVE                        ? "discard"
                       : body->action == SET_ASIDE_NOTE                        ? "mark as restored"
                       : body->action == SET_ASIDE_READ && body->position == 0 ? "read"
                                                                               : NULL;
    const struct catalog_topic *topic =
        catalog_topic_find_id(request->broker->catalog, &body->topic_id);
    if (body->action == SET_ASIDE_NODES)
        audit_done(request, "CLUSTER", SLICE_NULL, slice_of("list"));
    else if (body->action == SET_ASIDE_SCHEMA)
        audit_done(request, "TOPIC", slice_of("_schemas"),
                   arena_format(arena, "restore %.*s", SLICE_PRINT(body->name)));
    else if (verb != NULL)
        audit_done(request, "CLUSTER", SLICE_NULL,
                   arena_format(arena, "%s %d:%.*s", verb, body->node_id, SLICE_PRINT(body->name)));
    else if (body->action == SET_ASIDE_FETCH && topic != NULL)
        audit_done(request, "TOPIC", slice_of(topic->name), slice_of("compare"));
    else if (body->action == SET_ASIDE_APPEND && topic != NULL)
        audit_done(request, "TOPIC", slice_of(topic->name),
                   arena_format(arena, "restore into partition %d at offset %lld", body->partition,
                                (long long)response->offset));
}

void set_aside_request_answer(struct request *request, enum error error, struct slice reason)
{
    struct set_aside_response *response = request->response;
    if (error != ERROR_NONE) {
        set_aside_response_init(response);
        response->error_code = error_to_kafka(error);
        response->error_message = reason.size > 0 ? reason : slice_of(error_text(error));
    } else if (request->requester.peer_node_id < 0) {
        audit(request);
    }
    request_complete(request);
}

/* With access rules, a rule may also admit clients without a login. */
static const char *refusal_of(const struct request *request)
{
    const struct requester *by = &request->requester;
    if (!access_demands(request, ACL_ALTER, ACL_CLUSTER, SLICE_NULL))
        return "not authorized: this needs ALTER on the cluster";
    if (request->broker->access == NULL && by->peer_node_id < 0 &&
        slice_equals_text(by->principal, "User:ANONYMOUS") &&
        !config_node_boolean(request->broker->config, "topicfs.trash.anonymous"))
        return "data that is set aside needs a login, or the node's topicfs.trash.anonymous=true";
    return NULL;
}

static bool is_valid(const struct request *request)
{
    const struct set_aside_request *body = request->body;
    const struct catalog_topic *topic =
        catalog_topic_find_id(request->broker->catalog, &body->topic_id);
    return body->action >= SET_ASIDE_NODES && body->action <= SET_ASIDE_SCHEMA &&
           !(body->action == SET_ASIDE_APPEND && topic != NULL &&
             set_aside_topic_is_internal(slice_of(topic->name)));
}

void handle_set_aside(struct request *request)
{
    struct broker *broker = request->broker;
    set_aside_response_init(request_response(request));
    const char *refusal = refusal_of(request);
    if (refusal != NULL) {
        audit_refusal(request, "CLUSTER", SLICE_NULL, ERROR_CLUSTER_AUTHORIZATION_FAILED);
        set_aside_request_answer(request, ERROR_CLUSTER_AUTHORIZATION_FAILED, slice_of(refusal));
    } else if (!is_valid(request)) {
        set_aside_request_answer(request, ERROR_INVALID_REQUEST, SLICE_NULL);
    } else if (broker->set_aside == NULL || broker->only_reads || broker->stopping) {
        set_aside_request_answer(request, ERROR_NOT_CONTROLLER,
                                 slice_of("the node is stopping, or its cluster has no majority"));
    } else {
        broker->set_aside(request);
    }
}
