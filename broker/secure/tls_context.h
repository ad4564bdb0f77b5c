/* SPDX-License-Identifier: Apache-2.0 */
/* What all TLS connections of one listener share: its certificate and key, whom it trusts, and what
 * a client's certificate means. New files take effect for the connections that come after. */
#ifndef BROKER_SECURE_TLS_CONTEXT_H
#define BROKER_SECURE_TLS_CONTEXT_H

#include "secure/certificate_user.h"
#include "secure/tls_settings.h"

#include <openssl/types.h>

struct tls_context;

/* `settings` and what it borrows have to outlive it. INVALID_CONFIG: the failure says which key or
 * file is wrong. */
enum error tls_context_new(const struct tls_settings *settings, struct tls_context **ret_context,
                           struct failure *failure);

/* After its last connection. Accepts NULL. */
void tls_context_free(struct tls_context *context);

/* Reads the files again when they have changed. With an error everything stays as it was, and the
 * same files are not tried again. One thread. */
enum error tls_context_refresh(struct tls_context *context, bool *ret_renewed,
                               struct failure *failure);

/* When the certificate in use ends, in milliseconds since 1970. Any thread. */
int64_t tls_context_expires_ms(struct tls_context *context);

const char *tls_context_listener(const struct tls_context *context);

/* Whether the other side is asked for a certificate, or has to have one. */
enum tls_client_auth tls_context_client_auth(const struct tls_context *context);

/* The same for another node. */
enum tls_client_auth tls_context_node_auth(const struct tls_context *context);

/* ---- for tls_session ---- */

/* A connection's own state, on the newest certificate; NULL: out of memory. Any thread. */
SSL *tls_context_session(struct tls_context *context);

const struct principal_rules *tls_context_principal_rules(const struct tls_context *context);

#endif
