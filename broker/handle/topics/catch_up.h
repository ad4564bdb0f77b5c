/* SPDX-License-Identifier: Apache-2.0 */
/* A topic that was just made may not be known here yet, while the client has already heard of it. A
 * request that names a topic or partition that this node does not know waits until the node has
 * applied what the controller had; then it is handled, and what is unknown still does not exist.
 *
 *   request --unknown--> waiting --asked with others--> index --applied here--> handled
 *
 * All that wait share one question to the controller, and questions keep a distance: clients that
 * ask for a topic that never existed cost no more than that. Inside the monitor. */
#ifndef BROKER_HANDLE_CATCH_UP_H
#define BROKER_HANDLE_CATCH_UP_H

#include "handle/request.h"

enum {
    CATCH_UP_MS_MAX = 1000, /* A request waits no longer. */
    CATCH_UP_APART_MS = 20  /* From one question to the next. */
};

struct catch_up;

struct catch_up *catch_up_new(struct broker *broker);

/* Whether the request is to wait: it names something unknown, has not waited yet, and another node
 * is the controller. */
bool catch_up_is_due(const struct request *request);

/* Whether it is a client's Produce that has to wait because an earlier one of its connection does.
 */
bool catch_up_holds_earlier(const struct request *request);

/* Lets it wait; handle_start is called for it again. */
void catch_up_start(struct request *request);

/* Whoever waits is handled now, and nobody waits any more. Accepts NULL; again is harmless. */
void catch_up_stop(struct catch_up *catch_up);

/* After catch_up_stop: no question is under way. Accepts NULL. */
bool catch_up_idle(const struct catch_up *catch_up);

/* Stopped and idle, or the executor has forgotten everything. Accepts NULL. */
void catch_up_free(struct catch_up *catch_up);

#endif
