/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a signed token: a JSON Web Signature in its compact form (RFC 7515),
 *
 *   HEADER.PAYLOAD.SIGNATURE   each in base64url; the header names the algorithm and the key
 *
 * Only algorithms with a public key are taken: RS*, PS*, ES* and EdDSA. Pure. */
#ifndef BROKER_SECURE_JWS_H
#define BROKER_SECURE_JWS_H

#include "secure/jwks.h"

/* The payload of a token that one of the keys has signed, decoded into `room`, which has as many
 * bytes as the token. SASL_AUTHENTICATION_FAILED: the failure says why, and quotes at most the
 * key's id. NOT_FOUND: the same, and none of the keys has signed it; a newer one may have.
 * OUT_OF_MEMORY. */
enum error jws_check(struct slice token, const struct jwks *keys, uint8_t *room,
                     struct slice *ret_payload, struct failure *failure);

#endif
