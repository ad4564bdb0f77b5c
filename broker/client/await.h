/* SPDX-License-Identifier: Apache-2.0 */
/* Requests for procedures. The rules of base/procedure.h hold. */
#ifndef BROKER_CLIENT_AWAIT_H
#define BROKER_CLIENT_AWAIT_H

#include "base/procedure.h"

struct client_request;

/* Returns request->error. It uses the request's `done` and `context`. */
enum error client_request_await(struct procedure *self, struct client_request *request,
                                int64_t timeout_ms);

#endif
