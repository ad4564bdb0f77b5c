/* SPDX-License-Identifier: Apache-2.0 */
/* Proves the token on the connections that this node dials. */
#ifndef REPLICATE_PEER_PROOF_H
#define REPLICATE_PEER_PROOF_H

#include "base/monitor.h"
#include "handle/nodes/peer_door.h"
#include "transport/prover.h"

struct node_prover {
    struct prover base;
    struct monitor *monitor;
    const struct peer_doorkeeper *keeper;
};

/* A node shows the same token, identity and certificates when it dials as at its door. Each
 * connection reads the identity anew, inside the monitor. Returns the prover for peers_options. */
struct prover *node_prover_init(struct node_prover *prover, struct monitor *monitor,
                                const struct peer_doorkeeper *keeper);

#endif
