/* SPDX-License-Identifier: Apache-2.0 */
/* The certificates of the listeners with TLS: read when the node starts, and again when their files
 * change. */
#ifndef BROKER_DAEMON_CERTIFICATES_H
#define BROKER_DAEMON_CERTIFICATES_H

#include "config/node/settings.h"
#include "secure/tls_context.h"

#include <uv.h>

enum { CERTIFICATES_CHECK_MS = 2000 };

struct broker;

struct certificates {
    struct tls_context *contexts[ENDPOINTS_MAX]; /* As settings.listeners; NULL: without TLS. */
    uint32_t count;
    struct broker *broker; /* Told which ends first, for its health. */
    struct monitor *monitor;
    uv_timer_t timer;
    bool timer_opened;
};

/* INVALID_CONFIG: the failure names the listener and the file. */
enum error certificates_open(const struct settings *settings, struct certificates *ret_certificates,
                             struct failure *failure);

/* Looks after the files from now on, if there are any. */
void certificates_watch(struct certificates *certificates, uv_loop_t *loop, struct monitor *monitor,
                        struct broker *broker);

/* Before the loop ends. */
void certificates_unwatch(struct certificates *certificates);

/* After the port. */
void certificates_done(struct certificates *certificates);

#endif
