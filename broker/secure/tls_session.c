/* SPDX-License-Identifier: Apache-2.0 */
/* A connection's part of TLS. */
#include "secure/tls_session.h"

#include "base/memory.h"
#include "secure/tls_gather.h"
#include "secure/tls_store.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* Of two nodes with certificates: each proves that it is the one that knew the token. */
struct token_proof {
    bool is_wanted;
    enum peer_side side;
    bool sent;
    uint8_t received[PEER_PROOF_BYTES];
    size_t received_bytes;
};

struct tls_session {
    struct tls_context *context; /* NULL: a client, or nodes with the cluster's certificates. */
    struct tls_node_keys keys;   /* Of two nodes. */
    struct token_proof proof;
    SSL *ssl;
    int descriptor;
    bool began;   /* The other side has sent something. */
    bool done;    /* The handshake is. */
    bool ended;   /* No more comes; told once everything before is received. */
    bool drained; /* Of what was read from the socket no record is whole. */
    bool failed;
    unsigned long fault;   /* OpenSSL's code for the last failure. */
    uint32_t records_sent; /* With the present key. */
    uint32_t key_records_max;
    struct tls_gather gather;
    size_t gathered_bytes; /* Of the caller: encrypted, and not yet reported as sent. */
};

/* The kernel may encrypt, but does not decrypt: before 6.14 it would end the connection of a client
 * that changes its keys. OpenSSL does not offer a plain descriptor to it. */
static bool client_socket_set(SSL *ssl, int descriptor)
{
    BIO *reader = BIO_new_fd(descriptor, BIO_NOCLOSE);
    SSL_set0_rbio(ssl, reader);
    return reader != NULL && SSL_set_wfd(ssl, descriptor) == 1;
}

struct tls_session *tls_session_new(struct tls_context *context, int descriptor)
{
    struct tls_session *session = memory_new(sizeof *session);
    session->context = context;
    session->descriptor = descriptor;
    session->key_records_max = TLS_KEY_RECORDS_MAX;
    session->ssl = tls_context_session(context);
    if (session->ssl == NULL || !client_socket_set(session->ssl, descriptor)) {
        ERR_clear_error();
        tls_session_free(session);
        return NULL;
    }
    SSL_set_accept_state(session->ssl);
    /* Clients may put each piece of a request into a record of its own. */
    SSL_set_read_ahead(session->ssl, 1);
    return session;
}

struct tls_session *tls_session_new_for_node(enum peer_side side, const struct peer_token *token,
                                             const uint8_t secret[PEER_SECRET_BYTES],
                                             struct tls_context *certificates, int descriptor)
{
    struct tls_session *session = memory_new(sizeof *session);
    session->descriptor = descriptor;
    session->key_records_max = TLS_KEY_RECORDS_MAX;
    memcpy(session->keys.secret, secret, PEER_SECRET_BYTES);
    session->keys.token = token;
    session->context = certificates;
    session->proof = (struct token_proof){.is_wanted = true, .side = side};
    session->ssl = certificates != NULL ? tls_context_session(certificates)
                                        : tls_nodes_session(side, &session->keys);
    if (session->ssl == NULL || SSL_set_fd(session->ssl, descriptor) != 1) {
        ERR_clear_error();
        tls_session_free(session);
        return NULL;
    }
    session->began = true; /* It is a node: there is no guessing who else it may be. */
    if (certificates != NULL)
        SSL_set_verify(session->ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    if (side == PEER_ASKING)
        SSL_set_connect_state(session->ssl);
    else
        SSL_set_accept_state(session->ssl);
    return session;
}

struct tls_session *tls_session_new_for_client(SSL *ssl, int descriptor)
{
    struct tls_session *session = memory_new(sizeof *session);
    if (SSL_set_fd(ssl, descriptor) != 1) {
        ERR_clear_error();
        SSL_free(ssl);
        memory_free(session);
        return NULL;
    }
    session->ssl = ssl;
    session->descriptor = descriptor;
    session->key_records_max = TLS_KEY_RECORDS_MAX;
    session->began = true;
    SSL_set_connect_state(ssl);
    return session;
}

unsigned long tls_session_fault(const struct tls_session *session)
{
    return session->fault;
}

void tls_session_abandon(struct tls_session *session)
{
    session->failed = true;
}

void tls_session_free(struct tls_session *session)
{
    if (session == NULL)
        return;
    if (session->done && !session->failed) {
        (void)SSL_shutdown(session->ssl);
        ERR_clear_error();
    }
    SSL_free(session->ssl);
    tls_gather_done(&session->gather);
    OPENSSL_cleanse(session->keys.secret, sizeof session->keys.secret);
    memory_free(session);
}

/* ---- handshake ---- */

static const char *guess(const uint8_t *start, size_t size)
{
    static const char *const requests[] = {"GET ", "POST", "HEAD", "PUT ", "OPTI", "PRI "};
    for (size_t i = 0; size >= 4 && i < sizeof requests / sizeof requests[0]; i++) {
        if (memcmp(start, requests[i], 4) == 0)
            return "an HTTP request on a port with TLS";
    }
    return "a client without TLS on a port with TLS: set its security.protocol";
}

/* Looks at the first bytes and leaves them: nothing but TLS is answered here. */
static enum tls_handshake look(struct tls_session *session, const char **ret_reason)
{
    enum { CONTENT_HANDSHAKE = 22 };
    uint8_t start[4];
    ssize_t got = recv(session->descriptor, start, sizeof start, MSG_PEEK);
    if (got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
        return TLS_HANDSHAKE_READS;
    *ret_reason = NULL;
    if (got <= 0)
        return TLS_REFUSED;
    session->began = true;
    if (start[0] == CONTENT_HANDSHAKE)
        return TLS_HANDSHAKE_DONE;
    *ret_reason = guess(start, (size_t)got);
    return TLS_REFUSED;
}

static const char *refusal(const struct tls_session *session, int kind)
{
    long checked = SSL_get_verify_result(session->ssl);
    if (checked != X509_V_OK) {
        ERR_clear_error();
        return X509_verify_cert_error_string(checked);
    }
    if (kind != SSL_ERROR_SSL) {
        ERR_clear_error();
        return "it left in the middle of the TLS handshake";
    }
    return openssl_reason();
}

/* What a call of OpenSSL that did not succeed waits for, if it does. */
static enum tls_handshake wait_or_refuse(const struct tls_session *session, int result,
                                         const char **ret_reason)
{
    int kind = SSL_get_error(session->ssl, result);
    if (kind == SSL_ERROR_WANT_READ)
        return TLS_HANDSHAKE_READS;
    if (kind == SSL_ERROR_WANT_WRITE)
        return TLS_HANDSHAKE_WRITES;
    *ret_reason = refusal(session, kind);
    return TLS_REFUSED;
}

static enum tls_handshake proofs_exchange(struct tls_session *session, const char **ret_reason)
{
    struct token_proof *proof = &session->proof;
    uint8_t own[PEER_PROOF_BYTES], wanted[PEER_PROOF_BYTES];
    enum peer_side other = proof->side == PEER_ASKING ? PEER_ANSWERING : PEER_ASKING;
    if (!tls_nodes_proof(session->ssl, proof->side, session->keys.secret, own) ||
        !tls_nodes_proof(session->ssl, other, session->keys.secret, wanted)) {
        *ret_reason = openssl_reason();
        return TLS_REFUSED;
    }
    if (!proof->sent) {
        size_t sent;
        int result = SSL_write_ex(session->ssl, own, sizeof own, &sent);
        if (result != 1)
            return wait_or_refuse(session, result, ret_reason);
        proof->sent = true;
    }
    while (proof->received_bytes < sizeof proof->received) {
        size_t part = 0;
        int result = SSL_read_ex(session->ssl, proof->received + proof->received_bytes,
                                 sizeof proof->received - proof->received_bytes, &part);
        if (result != 1)
            return wait_or_refuse(session, result, ret_reason);
        proof->received_bytes += part;
    }
    if (CRYPTO_memcmp(proof->received, wanted, sizeof wanted) == 0)
        return TLS_HANDSHAKE_DONE;
    *ret_reason = "somebody with a certificate stands between it and this node";
    return TLS_REFUSED;
}

enum tls_handshake tls_session_handshake(struct tls_session *session, const char **ret_reason)
{
    if (!session->began) {
        enum tls_handshake seen = look(session, ret_reason);
        if (seen != TLS_HANDSHAKE_DONE)
            return seen;
    }
    ERR_clear_error();
    int result = SSL_do_handshake(session->ssl);
    session->fault = ERR_peek_last_error();
    if (result != 1)
        return wait_or_refuse(session, result, ret_reason);
    /* As a pre-shared key the secret has proved the token already. */
    if (session->context == NULL && SSL_session_reused(session->ssl) == 1)
        session->proof.is_wanted = false;
    enum tls_handshake state =
        session->proof.is_wanted ? proofs_exchange(session, ret_reason) : TLS_HANDSHAKE_DONE;
    session->done = state == TLS_HANDSHAKE_DONE;
    return state;
}

/* ---- data ---- */

/* What a call that gave nothing means, as errno has it; 0: the other side has ended. */
static ssize_t explain(struct tls_session *session, int result)
{
    int saved = errno;
    int kind = SSL_get_error(session->ssl, result);
    if (ERR_GET_LIB(session->fault) != ERR_LIB_SSL)
        session->fault = ERR_peek_last_error();
    ERR_clear_error();
    if (kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE) {
        errno = EAGAIN;
        return -1;
    }
    if (kind == SSL_ERROR_ZERO_RETURN && !session->failed) { /* A reset is told only once. */
        session->ended = true;
        return 0;
    }
    session->failed = true;
    errno = kind == SSL_ERROR_SYSCALL && saved != 0 && saved != EAGAIN ? saved : EPROTO;
    return -1;
}

/* SSL_get_error needs an empty queue. Looking costs far less than clearing. */
static void errors_forget(void)
{
    if (ERR_peek_error() != 0)
        ERR_clear_error();
}

/* A short record with nothing read ahead behind it is mostly the last one: another read would find
 * the socket empty. If not, the socket tells. */
static bool seems_last(const struct tls_session *session, size_t record_bytes)
{
    return record_bytes < TLS_RECORD_BYTES / 2 && SSL_get_read_ahead(session->ssl) != 0 &&
           SSL_has_pending(session->ssl) == 0;
}

ssize_t tls_session_receive(struct tls_session *session, void *to, size_t size)
{
    size_t got = 0;
    session->drained = false;
    errors_forget();
    while (got < size) {
        size_t part = 0;
        int result = SSL_read_ex(session->ssl, (uint8_t *)to + got, size - got, &part);
        if (result != 1) {
            ssize_t meaning = explain(session, result);
            session->drained = !SSL_want_write(session->ssl);
            return got > 0 ? (ssize_t)got : meaning;
        }
        got += part;
        if (seems_last(session, part))
            break;
    }
    return (ssize_t)got;
}

bool tls_session_has_more(const struct tls_session *session)
{
    return session->ended || session->failed ||
           (!session->drained && SSL_has_pending(session->ssl) == 1);
}

void tls_session_limit_key(struct tls_session *session, uint32_t records)
{
    session->key_records_max = records;
}

/* OpenSSL never renews a key by itself. TLS 1.2 cannot. */
static void record_count(struct tls_session *session)
{
    if (++session->records_sent >= session->key_records_max &&
        SSL_version(session->ssl) == TLS1_3_VERSION &&
        SSL_key_update(session->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1)
        session->records_sent = 0;
}

static ssize_t record_send(struct tls_session *session, const uint8_t *bytes, size_t size)
{
    size_t sent = 0;
    int result = SSL_write_ex(session->ssl, bytes, size, &sent);
    if (result == 1) {
        record_count(session);
        return (ssize_t)sent;
    }
    if (explain(session, result) == 0)
        errno = EPIPE;
    return -1;
}

/* False: the session has failed. */
static bool records_gather(struct tls_session *session, const uint8_t *bytes, size_t size)
{
    while (session->gathered_bytes < size) {
        ssize_t taken =
            record_send(session, bytes + session->gathered_bytes, size - session->gathered_bytes);
        if (taken < 0)
            return errno == EAGAIN;
        session->gathered_bytes += (size_t)taken;
    }
    return true;
}

ssize_t tls_session_send(struct tls_session *session, const void *bytes, size_t size)
{
    /* OpenSSL would remember where the bytes are, and after a refusal send what is there by then,
     * wherever the caller has them now. And to a client that asks for new keys it would announce
     * some that the kernel does not get. */
    if (tls_session_sends_files(session))
        return send(session->descriptor, bytes, size, MSG_NOSIGNAL);
    errors_forget();
    bool begins = session->gathered_bytes == 0 && session->gather.bytes == NULL &&
                  size > TLS_RECORD_BYTES && tls_gather_begin(&session->gather, session->ssl, size);
    if ((begins && !records_gather(session, bytes, size)) || !tls_gather_send(&session->gather))
        return -1;
    if (session->gathered_bytes == 0)
        return record_send(session, bytes, size);
    size_t sent = size < session->gathered_bytes ? size : session->gathered_bytes;
    session->gathered_bytes -= sent;
    return (ssize_t)sent;
}

size_t tls_session_unsent_bytes(const struct tls_session *session)
{
    return session->gather.capacity;
}

bool tls_session_sends_files(const struct tls_session *session)
{
    return BIO_get_ktls_send(SSL_get_wbio(session->ssl)) != 0;
}

ssize_t tls_session_send_file(struct tls_session *session, int file, off_t position, size_t size)
{
    ERR_clear_error();
    ssize_t sent = SSL_sendfile(session->ssl, file, position, size, 0);
    if (sent >= 0)
        return sent;
    (void)explain(session, (int)sent);
    return -1;
}

enum error tls_session_user(const struct tls_session *session,
                            char ret_principal[PRINCIPAL_BYTES_MAX])
{
    return certificate_user_find(tls_context_principal_rules(session->context),
                                 SSL_get0_peer_certificate(session->ssl), ret_principal);
}
