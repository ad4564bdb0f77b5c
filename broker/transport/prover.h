/* SPDX-License-Identifier: Apache-2.0 */
/* The beginning of a connection between nodes, which replicate/peer/proof.c carries out. Unlike a
 * client's greeting it never blocks, so it runs on the peers' thread, outside the monitor. */
#ifndef BROKER_TRANSPORT_PROVER_H
#define BROKER_TRANSPORT_PROVER_H

#include "secure/peer_handshake.h"

enum { PEER_REASON_BYTES = 320 };

struct proof {
    int descriptor; /* Connected and non-blocking. It stays the dial's. */
    const char *host;
    uint16_t port;
    int32_t node_id; /* The node that is expected there; -1: any. */
    enum peer_purpose purpose;
    const char *own_address;

    /* Set by the steps. */
    struct proof_state *state;
    struct tls_session *tls; /* The dial's, also after a failure. NULL: the bytes are clear. */
    bool is_direct;          /* No proxy lies between the nodes. */
    bool is_premature;       /* This node has joined a cluster, and the other one has not. */
    bool wants_to_write;
    char reason[PEER_REASON_BYTES]; /* The failure's text; with PENDING, a timeout's. */
};

struct prover {
    /* False without a token: no connection is made then. */
    bool (*can_prove)(struct prover *prover);
    /* PENDING: call it again when the socket is ready. LEADER_NOT_AVAILABLE: another address of
     * the name may serve. */
    enum error (*step)(struct prover *prover, struct proof *proof);
    void (*state_free)(struct proof_state *state);
};

#endif
