/* SPDX-License-Identifier: Apache-2.0 */
/* Files: passes the request to the node's tree, which checks the caller's rights. */
#include "handle/cluster/files_request.h"

#include "handle/request.h"
#include "wire/api_files.h"

#include <errno.h>

void handle_files(struct request *request)
{
    struct files_service *service = request->broker->files;
    request->handler_state = arena_new(&request->arena, sizeof(struct files_call));
    struct files_response *response = request_response(request);
    if (service != NULL) {
        service->start(service, request);
        return;
    }
    response->error_number = EAGAIN;
    response->reason = slice_of("the node is starting or stopping");
    request_complete(request);
}
