/* SPDX-License-Identifier: Apache-2.0 */
/* The client's second back end: a cluster that this process is no node of. broker/foreign
 * implements it. Inside the monitor.
 *
 * Where broker->foreign is set, the broker has only an executor, a catalog that mirrors the
 * cluster, an empty partition table, a default configuration, a caller and a registry. Every
 * request goes through that caller, which translates it to what the cluster's brokers understand. A
 * request that changes topics or settings is answered only when the catalog shows the change. */
#ifndef BROKER_HANDLE_ASK_FOREIGN_H
#define BROKER_HANDLE_ASK_FOREIGN_H

#include "handle/ask/backend.h"

/* broker->node_id there. No broker has it, and it is not the -1 of a partition without a leader. */
enum { FOREIGN_OWN_NODE_ID = -2 };

struct foreign {
    struct client_backend backend;
    struct client_lane *lanes;
};

#endif
