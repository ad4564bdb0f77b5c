/* SPDX-License-Identifier: Apache-2.0 */
/* Probes the links with large packets. Replication shows a bad link only if it has much to send.
 * But if the records vanish on their way from a mount to the leader, it has nothing to send.
 *
 * So a node whose packets get lost pads its fetch requests and answers for some seconds, and the
 * nodes that receive them do the same. A link that drops large packets then stalls replication, and
 * link_waits.h finds it. Inside the monitor. The functions accept a view that is NULL. */
#ifndef BROKER_HANDLE_CLUSTER_LINK_PROBE_H
#define BROKER_HANDLE_CLUSTER_LINK_PROBE_H

#include "base/slice.h"

#include <stdbool.h>

struct cluster_view;

/* This node has a sign that its large packets do not arrive. */
void link_probe_begin(struct cluster_view *view);
/* Another node has asked for padding. That request is not passed on, so the probe ends. */
void link_probe_join(struct cluster_view *view);

/* The padding for the next message to that node, which is nearly always empty. It is static. Sets
 * `*ret_asks` if the message should ask for padding too. */
struct slice link_probe_padding(struct cluster_view *view, int32_t node_id, bool *ret_asks);

#endif
