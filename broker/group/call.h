/* SPDX-License-Identifier: Apache-2.0 */
/* One request to a consumer, share or streams group. Inside the monitor. */
#ifndef BROKER_GROUP_CALL_H
#define BROKER_GROUP_CALL_H

#include "base/error.h"
#include "base/executor.h"
#include "base/slice.h"

struct arena;

/* Owned by the caller until `done`, which comes once all that the answer shows is committed. It
 * cannot be cancelled: the wait is bounded by offsets.commit.timeout.ms. */
struct group_call {
    struct arena *arena; /* Holds the response and everything that it points to. */
    struct slice client_id, client_host;
    int16_t version;
    /* Whether the request's user has DESCRIBE on the topic. Valid until the start returns. */
    bool (*may_describe)(struct group_call *call, struct slice topic);
    void (*done)(struct group_call *call);
    /* Results. After an error the response's other fields mean nothing. */
    enum error error;
    struct slice message; /* Null: none. */
    struct task task;     /* The coordinator's own. Its link also serves while the call waits. */
};

/* Sets the error and its message, and returns the error. */
enum error group_call_refuse(struct group_call *call, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
