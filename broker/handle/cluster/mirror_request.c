/* SPDX-License-Identifier: Apache-2.0 */
/* Mirror: looking needs DESCRIBE on the cluster, and everything else ALTER. */
#include "handle/cluster/mirror_request.h"

#include "handle/cluster/mirror_service.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "wire/api_mirror.h"
#include "wire/api_mirror_progress.h"

void mirror_request_answer(struct request *request, enum error error, struct slice text)
{
    struct mirror_response *response = request->response;
    response->error_code = error_to_kafka(error);
    response->text = text.size == 0 ? SLICE_EMPTY : arena_copy(&request->arena, text);
    request_end(request, !slice_is_null(response->text));
}

static bool only_looks(struct slice verb)
{
    const char *verbs = "list,status,partitions,settings,origins";
    for (struct slice each; config_list_next(&verbs, &each);)
        if (slice_equals(each, verb))
            return true;
    return false;
}

void handle_mirror(struct request *request)
{
    struct mirror_service *service = request->broker->mirrors;
    bool looks = only_looks(((const struct mirror_request *)request->body)->verb);
    mirror_response_init(request_response(request));
    if (!access_demands(request, looks ? ACL_DESCRIBE : ACL_ALTER, ACL_CLUSTER, SLICE_NULL)) {
        audit_refusal(request, "CLUSTER", SLICE_NULL, ERROR_CLUSTER_AUTHORIZATION_FAILED);
        mirror_request_answer(request, ERROR_CLUSTER_AUTHORIZATION_FAILED,
                              slice_of(looks
                                           ? "not authorized: this needs DESCRIBE on the cluster\n"
                                           : "not authorized: this needs ALTER on the cluster\n"));
    } else if (service == NULL || service->order == NULL) {
        mirror_request_answer(request, ERROR_NOT_CONTROLLER,
                              slice_of("the node is starting, or its cluster has no majority\n"));
    } else {
        service->order(service, request);
    }
}

void handle_mirror_progress(struct request *request)
{
    struct mirror_service *service = request->broker->mirrors;
    struct mirror_progress_response *response = request_response(request);
    mirror_progress_response_init(response);
    if (service != NULL && service->progress != NULL && !request->broker->stopping) {
        service->progress(service, request);
        return;
    }
    response->error_code = error_to_kafka(ERROR_LEADER_NOT_AVAILABLE);
    request_complete(request);
}
