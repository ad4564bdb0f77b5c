/* SPDX-License-Identifier: Apache-2.0 */
/* The request SetAside (wire/schema/set_aside.schema): who may ask. broker/aside answers it. */
#ifndef BROKER_HANDLE_CLUSTER_SET_ASIDE_REQUEST_H
#define BROKER_HANDLE_CLUSTER_SET_ASIDE_REQUEST_H

#include "base/topic_name.h"
#include "handle/request.h"

enum set_aside_action {
    SET_ASIDE_NODES,
    SET_ASIDE_LIST,
    SET_ASIDE_READ,
    SET_ASIDE_NOTE,
    SET_ASIDE_REMOVE,
    SET_ASIDE_TOPIC,
    SET_ASIDE_FETCH,
    SET_ASIDE_APPEND,
    SET_ASIDE_SCHEMA
};

void handle_set_aside(struct request *request);

/* Audits and completes the request. Without a `reason` the error's own words are sent. */
void set_aside_request_answer(struct request *request, enum error error, struct slice reason);

/* No batch is appended to these: their old records would overrule the coordinators' state, or
 * give a schema id twice. */
static inline bool set_aside_topic_is_internal(struct slice name)
{
    return topic_name_internal(name) || slice_equals_text(name, "_schemas");
}

#endif
