/* SPDX-License-Identifier: Apache-2.0 */
/* OpenSSL sends each record with a system call of its own.
 * This filter before the socket collects several records for one call. It holds memory only until
 * they are sent. */
#ifndef BROKER_SECURE_TLS_GATHER_H
#define BROKER_SECURE_TLS_GATHER_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

/* Zeroed at first. */
struct tls_gather {
    BIO_METHOD *method;
    BIO *socket;    /* NULL: the filter is not in place yet. */
    uint8_t *bytes; /* NULL: records pass through. */
    size_t capacity, size, sent;
};

/* What `ssl` writes from now on is collected; there is room for `plain_bytes` in records. `gather`
 * has to outlive `ssl`. False: out of memory. */
bool tls_gather_begin(struct tls_gather *gather, SSL *ssl, size_t plain_bytes);

/* True: all is sent, and records pass through again. Else errno says why not, as of send(2). */
bool tls_gather_send(struct tls_gather *gather);

void tls_gather_done(struct tls_gather *gather);

#endif
