/* SPDX-License-Identifier: Apache-2.0 */
/* A client certificate from an engine of OpenSSL, such as that of a hardware module. */
#ifndef BROKER_LOGIN_TLS_ENGINE_H
#define BROKER_LOGIN_TLS_ENGINE_H

#include "login/login.h"

#include <openssl/types.h>

/* Loads ssl.engine.location as librdkafka does. `*ret_engine` is NULL if that key is not set. */
enum error tls_engine_load(const struct login *login, ENGINE **ret_engine, struct failure *failure);

/* Accepts NULL. */
void tls_engine_free(ENGINE *engine);

/* The engine is asked in each handshake, unless the context has a certificate of its own. */
enum error tls_engine_use(ENGINE *engine, SSL_CTX *context, struct failure *failure);

#endif
