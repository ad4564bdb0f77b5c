/* SPDX-License-Identifier: Apache-2.0 */
/* The port of the files over HTTP, and of the page that shows them. */
#ifndef BROKER_WEB_WEB_H
#define BROKER_WEB_WEB_H

#include "web/call.h"
#include "web/listener.h"

struct web;

struct web_options {
    struct web_listener listener;
    struct web_service service;
    bool admits_anonymous; /* Every host that reaches the socket must be trusted. */
};

/* All of these are called outside the monitor. OUT_OF_MEMORY. */
enum error web_open(const struct web_options *options, struct web **ret_web);

/* New requests are refused from now on. True: no change is under way any more. Accepts NULL. */
bool web_drain(struct web *web);

/* Cuts every call. New requests are refused, and never reach the service. Accepts NULL. */
void web_stop(struct web *web);

/* Waits until the service has ended its calls. Accepts NULL. */
void web_close(struct web *web);

#endif
