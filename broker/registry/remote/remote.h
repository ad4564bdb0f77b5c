/* SPDX-License-Identifier: Apache-2.0 */
/* A registry behind URLs, through Confluent's REST API. It has the calls of registry/question.h.
 *
 *   registry_access_read -> remote_registry_new -> ... -> _stop -> _is_idle? -> _free */
#ifndef BROKER_REGISTRY_REMOTE_REMOTE_H
#define BROKER_REGISTRY_REMOTE_REMOTE_H

#include "base/monitor.h"
#include "registry/question.h"

struct registry_access;

struct remote_registry_options {
    const struct registry_access *access; /* Borrowed until the registry is freed. */
    struct monitor *monitor;
    struct broker *broker; /* Only its executor is used. */
    int64_t timeout_ms;    /* Every call ends within it. */
    bool is_read_only;
};

/* It contacts nothing and starts no thread before the first call. */
struct registry *remote_registry_new(const struct remote_registry_options *options);

/* Any thread. Calls end within a second, with CLOSING. All three accept NULL. */
void remote_registry_stop(struct registry *registry);
/* Inside the monitor. */
bool remote_registry_is_idle(const struct registry *registry);
/* Outside the monitor, once it is idle. */
void remote_registry_free(struct registry *registry);

#endif
