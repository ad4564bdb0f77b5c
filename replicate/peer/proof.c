/* SPDX-License-Identifier: Apache-2.0 */
/* The asking side of secure/peer_handshake.h on a socket.
 *
 *   HELLO --answer--> PROOF --answer--> [ENCRYPT, when both can] --> done
 *
 * No byte behind the last answer is read: it is the next owner's. */
#include "replicate/peer/proof.h"

#include "base/byteorder.h"
#include "base/memory.h"
#include "replicate/peer/hello.h"
#include "secure/tls_context.h"
#include "secure/tls_session.h"
#include "transport/peer.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

struct proof_state {
    struct hello hello;
    bool is_hello_answered;
    uint8_t out[HELLO_FRAME_BYTES_MAX];
    size_t out_size;
    size_t out_sent;
    uint8_t in[HELLO_FRAME_BYTES_MAX];
    size_t in_size;
};

static enum error because(struct proof *proof, enum error error, const char *reason)
{
    (void)snprintf(proof->reason, sizeof proof->reason, "%s", reason);
    return error;
}

/* How much of the answer is wanted next: its size, then exactly that. 0: it is all here. */
static size_t answer_wants(const struct proof_state *state)
{
    if (state->in_size < 4)
        return 4 - state->in_size;
    uint32_t size = load_be32(state->in);
    if (size == 0 || size > sizeof state->in - 4)
        return SIZE_MAX;
    return 4 + size - state->in_size;
}

/* Sends the rest of `out`, and receives the rest of its answer. */
static enum error exchange(struct proof *proof, const char *silence, struct slice *ret_answer)
{
    struct proof_state *state = proof->state;
    for (size_t wanted; (wanted = answer_wants(state)) != 0;) {
        if (wanted == SIZE_MAX)
            return because(proof, ERROR_LEADER_NOT_AVAILABLE,
                           "the program at that address is not a topicfs node");
        size_t unsent = state->out_size - state->out_sent;
        proof->wants_to_write = unsent > 0;
        ssize_t count =
            unsent > 0 ? send(proof->descriptor, state->out + state->out_sent, unsent, MSG_NOSIGNAL)
                       : recv(proof->descriptor, state->in + state->in_size, wanted, 0);
        if (count < 0 && (errno == EAGAIN || errno == EINTR))
            return because(proof, ERROR_PENDING, silence);
        if (count <= 0)
            return because(proof, ERROR_LEADER_NOT_AVAILABLE,
                           "it closed the connection in the handshake");
        *(unsent > 0 ? &state->out_sent : &state->in_size) += (size_t)count;
    }
    *ret_answer = slice_from(state->in + 4, state->in_size - 4);
    state->out_sent = state->in_size = 0;
    return ERROR_NONE;
}

static enum error begin(const struct node_prover *prover, struct proof *proof)
{
    const struct peer_doorkeeper *keeper = prover->keeper;
    struct proof_state *state = proof->state = memory_new(sizeof *state);
    monitor_enter(prover->monitor);
    hello_init(&state->hello, keeper->token, &keeper->identity, proof->node_id, proof->purpose,
               proof->own_address);
    monitor_leave(prover->monitor);
    state->hello.certifies = keeper->certificates != NULL;
    struct sockaddr_in6 own = {0}; /* An IPv4 address has its port at the same place. */
    if (getsockname(proof->descriptor, (struct sockaddr *)&own, &(socklen_t){sizeof own}) == 0)
        state->hello.source_port = ntohs(own.sin6_port);
    return hello_ask(&state->hello, state->out, &state->out_size);
}

/* A node that was dialled by its id claims another recovery id; nothing is proved yet. */
static void parting_tell(const struct node_prover *prover, const struct proof *proof)
{
    const struct peer_transcript *said = &proof->state->hello.said;
    char address[PEER_HOST_BYTES + 16];
    if (prover->keeper->parted == NULL || said->target_node_id < 0 ||
        !peer_identities_parted(&said->asking, &said->answering))
        return;
    (void)snprintf(address, sizeof address, "[%s]:%u", proof->host, proof->port);
    monitor_enter(prover->monitor);
    prover->keeper->parted(prover->keeper->context, slice_of(address));
    monitor_leave(prover->monitor);
}

static enum error hello_step(const struct node_prover *prover, struct proof *proof)
{
    const struct tls_context *certificates = prover->keeper->certificates;
    struct proof_state *state = proof->state;
    struct slice answer = SLICE_NULL;
    enum error error = exchange(proof, "it accepts connections and does not answer", &answer);
    if (error != ERROR_NONE)
        return error;
    error = hello_answer(&state->hello, answer, proof->reason, sizeof proof->reason);
    parting_tell(prover, proof);
    if (error != ERROR_NONE)
        return error;
    if (certificates != NULL && !state->hello.certifies &&
        tls_context_node_auth(certificates) == TLS_CLIENTS_REQUIRED)
        return because(proof, ERROR_LEADER_NOT_AVAILABLE,
                       "it shows no certificate, which ssl.client.auth=required wants: give its "
                       "listener for nodes one too");
    state->is_hello_answered = true;
    proof->is_direct = state->hello.is_direct;
    proof->is_premature = peer_identity_has_joined(&state->hello.said.asking) &&
                          !peer_identity_has_joined(&state->hello.said.answering);
    return hello_proof(&state->hello, state->out, &state->out_size);
}

static enum error token_step(const struct node_prover *prover, struct proof *proof)
{
    struct hello *hello = &proof->state->hello;
    struct slice answer = SLICE_NULL;
    uint8_t secret[PEER_SECRET_BYTES];
    enum error error = exchange(proof, "it does not answer the proof of the token", &answer);
    if (error == ERROR_NONE)
        error = hello_proof_answer(hello, answer, proof->reason, sizeof proof->reason);
    if (error != ERROR_NONE)
        return error;
    if (hello_secret(hello, secret) == ERROR_NONE)
        proof->tls = tls_session_new_for_node(
            PEER_ASKING, hello->token, secret,
            hello->certifies ? prover->keeper->certificates : NULL, proof->descriptor);
    return proof->tls == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error encrypt_step(struct proof *proof)
{
    const char *reason = "";
    enum tls_handshake progress = tls_session_handshake(proof->tls, &reason);
    if (progress == TLS_HANDSHAKE_DONE)
        return ERROR_NONE;
    if (progress == TLS_REFUSED)
        return because(proof, ERROR_LEADER_NOT_AVAILABLE, reason);
    proof->wants_to_write = progress == TLS_HANDSHAKE_WRITES;
    return because(proof, ERROR_PENDING, "its TLS handshake does not come to an end");
}

static bool can_prove(struct prover *base)
{
    const struct node_prover *prover = container_of(base, struct node_prover, base);
    monitor_enter(prover->monitor);
    bool has_token = prover->keeper->token != NULL;
    monitor_leave(prover->monitor);
    return has_token;
}

static enum error step(struct prover *base, struct proof *proof)
{
    const struct node_prover *prover = container_of(base, struct node_prover, base);
    proof->reason[0] = '\0';
    enum error error = proof->state == NULL ? begin(prover, proof) : ERROR_NONE;
    if (error == ERROR_NONE && !proof->state->is_hello_answered)
        error = hello_step(prover, proof);
    if (error == ERROR_NONE && proof->tls == NULL)
        error = token_step(prover, proof);
    if (error == ERROR_NONE)
        error = encrypt_step(proof);
    return proof->reason[0] == '\0' ? because(proof, error, error_text(error)) : error;
}

static void state_free(struct proof_state *state)
{
    hello_done(&state->hello);
    memory_free(state);
}

struct prover *node_prover_init(struct node_prover *prover, struct monitor *monitor,
                                const struct peer_doorkeeper *keeper)
{
    *prover = (struct node_prover){{can_prove, step, state_free}, monitor, keeper};
    return &prover->base;
}
