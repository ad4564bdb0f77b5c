/* SPDX-License-Identifier: Apache-2.0 */
/* The REST API of Confluent's Schema Registry, on a listening socket. */
#ifndef BROKER_REGISTRY_REST_REST_H
#define BROKER_REGISTRY_REST_REST_H

#include "base/error.h"
#include "web/listener.h"

enum {
    REST_BODY_BYTES_MAX = 12 << 20, /* The largest schema, with its quotes and newlines escaped. */
    REST_RESPONSE_BYTES_MAX = 32 << 20,
    REST_CONNECTIONS_MAX = 1024,
    REST_REQUEST_SECONDS = 30,
    REST_IDLE_SECONDS = 600,
};

struct rest;

/* Outside the monitor. OUT_OF_MEMORY. */
enum error rest_open(const struct web_listener *options, struct rest **ret_rest);

/* Inside the monitor, before the registry stops. Requests get 503 from now on. Accepts NULL. */
void rest_stop(struct rest *rest);

/* Outside the monitor, after the registry has ended its requests. Accepts NULL. */
void rest_close(struct rest *rest);

#endif
