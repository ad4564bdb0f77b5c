/* SPDX-License-Identifier: Apache-2.0 */
/* How two nodes prove to each other that they know the cluster's token, without showing it.
 *
 *   asking node                                              answering node
 *     PEER_HELLO    who I am, whom I want, my nonce  ------>
 *                   <------  who I am, my nonce              (nothing that needs the token)
 *     PEER_PROOF    HMAC(token, "ask" | transcript)  ------>  compared in constant time
 *                   <------  HMAC(token, "answer" | transcript)
 *
 *   TLS 1.3, bound to a secret from token and transcript, when both hellos say so
 *
 * The transcript is everything both have said: version, purpose, identities, target, address and
 * nonces, each with its length. The asking node proves first, so that whoever merely reaches the
 * port learns nothing that a guess at the token could be tried on. A proof fits one direction of
 * one exchange only. Pure, but for the nonces.
 *
 * While the token is changed the asking node sends a proof for each of its two tokens. The
 * answering node picks its newest token that fits one of them, and both use that token from then
 * on. */
#ifndef BROKER_SECURE_PEER_HANDSHAKE_H
#define BROKER_SECURE_PEER_HANDSHAKE_H

#include "base/slice.h"
#include "base/uuid.h"
#include "secure/peer_token.h"

enum {
    /* The two are alike. Version 2 shows that a node is of release 0.8.0 or later, so that a later
     * release can refuse 0.7.0 before any Raft traffic. */
    PEER_PROTOCOL_VERSION = 2,
    PEER_PROTOCOL_VERSION_OLDEST = 1,
    PEER_NONCE_BYTES = 32,
    PEER_PROOF_BYTES = 32,
    PEER_SECRET_BYTES = 32,
    PEER_ADDRESS_BYTES_MAX = 300
};

/* Values of PeerHello.Purpose. */
enum peer_purpose {
    PEER_ORDERED,   /* Requests, answered in their order. */
    PEER_UNORDERED, /* Requests, each answered when it is done: by correlation id. */
    PEER_RAFT       /* No more requests: the socket becomes Raft's. */
};

/* Who a node is. */
struct peer_identity {
    struct uuid cluster_id;  /* Zero: not formed, or not joined yet. */
    int32_t node_id;         /* -1: not given yet. */
    struct uuid node_uuid;   /* Made with the data directory. */
    struct uuid recovery_id; /* Of its cluster's last recovery; zero: there was none. */
};

static inline bool peer_identity_has_joined(const struct peer_identity *identity)
{
    return !uuid_is_zero(&identity->cluster_id) && identity->node_id >= 0;
}

/* Whether two nodes of one cluster id have been split by a recovery. */
static inline bool peer_identities_parted(const struct peer_identity *one,
                                          const struct peer_identity *other)
{
    return !uuid_is_zero(&one->cluster_id) && uuid_equals(&one->cluster_id, &other->cluster_id) &&
           !uuid_equals(&one->recovery_id, &other->recovery_id);
}

/* Everything said in the two hellos. */
struct peer_transcript {
    int16_t version;
    int8_t purpose;
    int32_t target_node_id;
    struct slice address; /* Of the asking node, for Raft; may be empty. Borrowed. */
    struct peer_identity asking;
    struct peer_identity answering;
    uint8_t asking_nonce[PEER_NONCE_BYTES];
    uint8_t answering_nonce[PEER_NONCE_BYTES];
};

enum peer_side { PEER_ASKING, PEER_ANSWERING };

/* Unpredictable bytes; OUT_OF_MEMORY when the system has none to give. They end in a mark
 * that says that this node encrypts. The proofs cover it, so nobody between two nodes can deny it.
 */
enum error peer_nonce_make(uint8_t ret_nonce[PEER_NONCE_BYTES]);

/* What `side` sends. OUT_OF_MEMORY. */
enum error peer_proof_make(const struct peer_token *token, enum peer_side side,
                           const struct peer_transcript *transcript,
                           uint8_t ret_proof[PEER_PROOF_BYTES]);

/* Whether `proof` is what `side` has to send, in a time that does not tell how much of it is.
 * CLUSTER_AUTHORIZATION_FAILED when not; OUT_OF_MEMORY. */
enum error peer_proof_check(const struct peer_token *token, enum peer_side side,
                            const struct peer_transcript *transcript, struct slice proof);

/* Which of `token` and its retiring token made `proof` or `new_proof`; `token` is preferred. A
 * proof that was not sent is empty. Errors as above. */
enum error peer_proof_match(const struct peer_token *token, enum peer_side side,
                            const struct peer_transcript *transcript, struct slice proof,
                            struct slice new_proof, const struct peer_token **ret_matched);

/* What both sides know after the proofs and nobody else does: it vouches for the TLS that follows
 * when both want it. The nonces make it another one for each connection. OUT_OF_MEMORY. */
enum error peer_secret_make(const struct peer_token *token,
                            const struct peer_transcript *transcript,
                            uint8_t ret_secret[PEER_SECRET_BYTES]);

#endif
