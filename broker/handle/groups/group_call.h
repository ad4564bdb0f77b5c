/* SPDX-License-Identifier: Apache-2.0 */
/* A request, or one group of it, as a call to a consumer, share or streams group. */
#ifndef BROKER_HANDLE_GROUP_CALL_H
#define BROKER_HANDLE_GROUP_CALL_H

#include "group/call.h"
#include "handle/request.h"

struct request_call {
    struct group_call call;
    struct request *request;
    void *answer; /* The struct that the call fills. */
    /* Makes `answer` a bare error, from call.error and call.message. */
    void (*refuse)(struct request_call *call);
};

/* Holds the request until the call is done; see request_hold. */
struct request_call *request_call_new(struct request *request, void *answer,
                                      void (*refuse)(struct request_call *call));
/* Ends a call that was not given to the coordinator. */
void request_call_refuse(struct request_call *call, enum error error);

/* Whether the user has DESCRIBE on all of these topics. The audit records a refusal. */
bool request_may_describe_all(const struct request *request, const struct slice *topics,
                              uint32_t count);

#endif
