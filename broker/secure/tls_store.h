/* SPDX-License-Identifier: Apache-2.0 */
/* Reading keystores and truststores: PEM, PKCS12 or JKS, whichever the bytes are. */
#ifndef BROKER_SECURE_TLS_STORE_H
#define BROKER_SECURE_TLS_STORE_H

#include "base/watched_file.h"
#include "secure/tls_settings.h"

#include <openssl/x509.h>

struct tls_store {
    EVP_PKEY *key;                 /* NULL: none. */
    X509 *certificate;             /* The key's; NULL where there is no key. */
    STACK_OF(X509) * certificates; /* The others, in their order. */
};

/* INVALID_CONFIG: the failure says what is wrong with which file, and never holds a secret. */
enum error tls_store_read(const struct tls_store_settings *settings, bool wants_key,
                          struct tls_store *ret_store, struct failure *failure);
void tls_store_done(struct tls_store *store);

struct tls_store_state {
    struct file_state certificates, key;
};

/* Whether a file of the store differs from `state`, which it brings up to date. */
bool tls_store_changed(const struct tls_store_settings *settings, bool wants_key,
                       struct tls_store_state *state);

/* Writes PEM text with the line breaks it lost in a properties file; NULL: out of memory. */
char *pem_text_repair(const char *text);

/* The last failure of OpenSSL on this thread as a clause, and forgets it. */
const char *openssl_reason(void);

#endif
