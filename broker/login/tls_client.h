/* SPDX-License-Identifier: Apache-2.0 */
/* A client's side of TLS, from the ssl. properties. Files that have changed are read again at the
 * next handshake. If they cannot be used, the earlier ones stay. Any thread. */
#ifndef BROKER_LOGIN_TLS_CLIENT_H
#define BROKER_LOGIN_TLS_CLIENT_H

#include "login/conversation.h"
#include "login/login.h"
#include "secure/tls_store.h"

struct tls_client;

enum error tls_client_new(const struct login *login, struct tls_client **ret_client,
                          struct failure *failure);
void tls_client_free(struct tls_client *client);

/* Sets conversation->tls, which the caller frees, also after a failure. */
enum error tls_client_handshake(struct tls_client *client, struct conversation *conversation,
                                const char *host);

/* Puts the reason why renewed files are not in use, if there is one, before a refusal. */
void tls_client_explain(struct tls_client *client, struct failure *refusal);

/* The client's certificate and key, or Java's truststore. It borrows from the login. */
struct tls_store_settings tls_client_store(const struct login *login, bool wants_key);

#endif
