/* SPDX-License-Identifier: Apache-2.0 */
/* BackupRound: broker/backup answers it. A node without a backup says so, and the controller names
 * that node. */
#include "handle/cluster/backup_service.h"
#include "handle/handlers.h"
#include "wire/api_backup_round.h"

void handle_backup_round(struct request *request)
{
    struct backup_service *service = request->broker->backup;
    struct backup_round_response *response = request_response(request);
    backup_round_response_init(response);
    bool is_off = service == NULL || service->round == NULL;
    if (!is_off && !service->status.bucket->is_read_only) {
        service->round(service, request);
        return;
    }
    response->error_code = error_to_kafka(ERROR_INVALID_CONFIG);
    response->error_message = slice_of(is_off ? "it was started without topicfs.backup.url"
                                              : "it was started with topicfs.backup.read.only");
    response->is_final = true;
    request_complete(request);
}
