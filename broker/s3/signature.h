/* SPDX-License-Identifier: Apache-2.0 */
/* AWS Signature Version 4, for S3. libcurl's own signs some queries wrongly. Pure. */
#ifndef BROKER_S3_SIGNATURE_H
#define BROKER_S3_SIGNATURE_H

#include "base/text.h"
#include "http/client/exchange.h"

#include <openssl/types.h>

enum { SHA256_HEX_BYTES = 65, SECRET_BYTES = 256 };

struct signed_request {
    const char *method;
    const char *path;             /* Escaped. */
    const char *query;            /* Escaped, and sorted by name. */
    const struct header *headers; /* Sorted by name, which is in lower case. */
    size_t header_count;
    const char *body_hash; /* The value of x-amz-content-sha256. */
    const char *time;      /* The value of x-amz-date: 20130524T000000Z. */
    const char *region, *key_id, *secret;
};

/* Adds the value of the Authorization header. */
void signature_add(struct text *text, const struct signed_request *request);

/* False: OpenSSL has no memory. */
bool sha256_hex(struct slice bytes, char ret_hex[SHA256_HEX_BYTES]);

/* False: OpenSSL lacks memory or this kind of digest. */
bool digest_of(const EVP_MD *kind, struct slice bytes, uint8_t *ret_digest);

#endif
