/* SPDX-License-Identifier: Apache-2.0 */
/* Backup: looking needs DESCRIBE on the cluster, and everything else ALTER. */
#include "handle/cluster/backup_request.h"

#include "handle/cluster/backup_service.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "wire/api_backup.h"

void backup_request_refuse(struct request *request, enum error error, const char *reason)
{
    struct backup_response *response = request->response;
    backup_response_init(response);
    response->error_code = error_to_kafka(error);
    response->error_message = arena_copy(&request->arena, slice_of(reason));
    request_complete(request);
}

void handle_backup(struct request *request)
{
    const struct backup_request *body = request->body;
    struct broker *broker = request->broker;
    backup_response_init(request_response(request));
    bool looks = body->action == BACKUP_LOOK;
    if (!access_demands(request, looks ? ACL_DESCRIBE : ACL_ALTER, ACL_CLUSTER, SLICE_NULL)) {
        audit_refusal(request, "CLUSTER", SLICE_NULL, ERROR_CLUSTER_AUTHORIZATION_FAILED);
        backup_request_refuse(request, ERROR_CLUSTER_AUTHORIZATION_FAILED,
                              looks ? "not authorized: this needs DESCRIBE on the cluster"
                                    : "not authorized: this needs ALTER on the cluster");
    } else if (body->action < BACKUP_LOOK || body->action > BACKUP_PRUNE) {
        backup_request_refuse(request, ERROR_INVALID_REQUEST, "this node does not know the action");
    } else if (broker->only_reads || broker->stopping) {
        backup_request_refuse(request, ERROR_NOT_CONTROLLER,
                              "the node is stopping, or its cluster has no majority");
    } else if (broker->backup == NULL) {
        backup_request_refuse(request, ERROR_INVALID_CONFIG,
                              "the node has no backup: set topicfs.backup.url on every node, "
                              "in the file that its option -c names");
    } else {
        broker->backup->command(broker->backup, request);
    }
}
