/* SPDX-License-Identifier: Apache-2.0 */
/* The node's side of GSSAPI (RFC 4752). It needs only a keytab, and never calls the KDC.
 *
 *   client:  ticket            empty message            choice of no security layer
 *   node:            its proof               its offer
 *
 * The proof and the empty message are left out unless the client asks for mutual authentication.
 * The keytab is read for each ticket, so new keys need no restart. */
#ifndef BROKER_SECURE_GSSAPI_H
#define BROKER_SECURE_GSSAPI_H

#include "secure/credential.h"
#include "secure/keytab.h"

struct gssapi;         /* It checks the tickets of one listener. */
struct gssapi_session; /* It holds one login from its first message to its last. */

/* `host` is the advertised one. `replays` is the descriptor of a file for the library's replay
 * cache, and outlives the result. INVALID_CONFIG: the failure says why. OUT_OF_MEMORY. */
enum error gssapi_open(const struct config_set *config, const char *listener, const char *host,
                       int replays, struct gssapi **ret_gssapi, struct failure *failure);

/* Accepts NULL. All sessions are freed before. */
void gssapi_close(struct gssapi *gssapi);

const struct keytab *gssapi_keytab(const struct gssapi *gssapi);

struct gssapi_session *gssapi_session_new(struct gssapi *gssapi);

/* Accepts NULL. */
void gssapi_session_free(struct gssapi_session *session);

/* Takes the client's next message. The answer is valid until the next call. It reads files, so it
 * runs outside the monitor. An error ends the session, and the failure says why without a secret.
 * SASL_AUTHENTICATION_FAILED. NETWORK: the client should try again. OUT_OF_MEMORY. */
enum error gssapi_step(struct gssapi_session *session, struct slice message,
                       struct slice *ret_answer, struct failure *failure);

/* NULL until the last step has succeeded. */
const char *gssapi_user(const struct gssapi_session *session);

#endif
