/* SPDX-License-Identifier: Apache-2.0 */
/* Probes the links to all other nodes, and answers their probes. link_waits.h measures both sides.
 *
 * A probe is a question for the clock (NodeHeartbeat with WantsClock) with further tagged fields,
 * so release 0.7.0 answers it too. Inside the monitor. */
#ifndef BROKER_HANDLE_LINKS_PROBER_H
#define BROKER_HANDLE_LINKS_PROBER_H

#include "base/error.h"

#include <stdbool.h>

struct broker;
struct node_heartbeat_response;
struct prober;
struct request;

/* The broker has its cluster view and its caller. */
struct prober *prober_new(struct broker *broker);

/* These three accept NULL. Free it only when it is idle. */
void prober_stop(struct prober *prober);
bool prober_idle(const struct prober *prober);
void prober_free(struct prober *prober);

/* For each question for the clock, also one that is no probe. The core may not be open yet. */
void probe_answer(struct request *request, struct node_heartbeat_response *response);

#endif
