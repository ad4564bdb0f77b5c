/* SPDX-License-Identifier: Apache-2.0 */
/* Makes awaits of the client's operations. */
#include "client/await.h"

#include "handle/ask/request.h"

static void awaited_ended(struct client_request *request)
{
    procedure_resume(request->context);
}

static void awaited_cancel(void *request)
{
    client_request_cancel(request);
}

enum error client_request_await(struct procedure *self, struct client_request *request,
                                int64_t timeout_ms)
{
    if (procedure_error(self) == ERROR_NONE) {
        request->done = awaited_ended;
        request->context = self;
        client_request_start(request, timeout_ms);
        if (operation_await(self, awaited_cancel, request) == ERROR_NONE)
            return request->error;
    }
    return request->error = procedure_error(self);
}
