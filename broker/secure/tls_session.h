/* SPDX-License-Identifier: Apache-2.0 */
/* TLS over one connected, non-blocking socket. Receiving and sending behave as recv(2) and send(2)
 * do: errno says EAGAIN when the socket has to be waited for. */
#ifndef BROKER_SECURE_TLS_SESSION_H
#define BROKER_SECURE_TLS_SESSION_H

#include "secure/peer_handshake.h"
#include "secure/tls_context.h"

#include <sys/types.h>

enum { TLS_RECORD_BYTES = 16 * 1024 };

/* AES-GCM keeps its margin of safety for 2^24.5 records of one key (RFC 8446, 5.5): 360 GiB, which
 * a link between nodes may carry in an hour. */
enum { TLS_KEY_RECORDS_MAX = 1 << 23 };

enum tls_handshake { TLS_HANDSHAKE_DONE, TLS_HANDSHAKE_READS, TLS_HANDSHAKE_WRITES, TLS_REFUSED };

struct tls_session;

/* For the side that was connected to. NULL: out of memory. The socket stays the caller's. */
struct tls_session *tls_session_new(struct tls_context *context, int descriptor);

/* Between two nodes that have proved to each other to know the token: `secret` is theirs
 * (peer_secret_make). Both show certificates: those of the context, or with NULL the cluster's own.
 * `token` is borrowed until the handshake is over. NULL: out of memory. */
struct tls_session *tls_session_new_for_node(enum peer_side side, const struct peer_token *token,
                                             const uint8_t secret[PEER_SECRET_BYTES],
                                             struct tls_context *certificates, int descriptor);

/* For a client of a broker. Takes `ssl`, also when it fails. NULL: out of memory. */
struct tls_session *tls_session_new_for_client(SSL *ssl, int descriptor);

/* OpenSSL's code for the failure of the handshake or of the session. 0: TLS is not the cause. */
unsigned long tls_session_fault(const struct tls_session *session);

/* Tells the other side that no more comes, when it can be told at once. Accepts NULL. */
void tls_session_free(struct tls_session *session);
/* tls_session_free then tells nothing. */
void tls_session_abandon(struct tls_session *session);

/* Goes on with the handshake: READS and WRITES say what the socket has to be ready for. REFUSED:
 * `ret_reason` is a clause for the operator; NULL when nothing ever came. */
enum tls_handshake tls_session_handshake(struct tls_session *session, const char **ret_reason);

/* Up to `size` of what has come, whatever records it came in. */
ssize_t tls_session_receive(struct tls_session *session, void *to, size_t size);

/* There is more to receive that the socket does not tell of. */
bool tls_session_has_more(const struct tls_session *session);

/* After EAGAIN the same bytes have to be sent again, and may be more. Until then the session keeps
 * them all, encrypted. */
ssize_t tls_session_send(struct tls_session *session, const void *bytes, size_t size);

/* The memory that it keeps so, beyond one record. */
size_t tls_session_unsent_bytes(const struct tls_session *session);

/* The sending key is renewed after so many records; TLS_KEY_RECORDS_MAX unless set. */
void tls_session_limit_key(struct tls_session *session, uint32_t records);

/* The kernel encrypts: ranges of files need not be read. */
bool tls_session_sends_files(const struct tls_session *session);
ssize_t tls_session_send_file(struct tls_session *session, int file, off_t position, size_t size);

/* The other side's user by its certificate: see certificate_user_find. */
enum error tls_session_user(const struct tls_session *session,
                            char ret_principal[PRINCIPAL_BYTES_MAX]);

/* ---- for tls_session.c ---- */

struct tls_node_keys {
    const struct peer_token *token;
    uint8_t secret[PEER_SECRET_BYTES];
};

/* `keys` stays the caller's, and has to be there until the handshake is over. */
SSL *tls_nodes_session(enum peer_side side, struct tls_node_keys *keys);

/* What `side` sends over a connection that began with certificates: who holds such a certificate
 * and sits between two nodes cannot make it. False: OpenSSL refuses. */
bool tls_nodes_proof(SSL *ssl, enum peer_side side, const uint8_t secret[PEER_SECRET_BYTES],
                     uint8_t ret_proof[PEER_PROOF_BYTES]);

#endif
