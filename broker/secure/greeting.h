/* SPDX-License-Identifier: Apache-2.0 */
/* The beginning of a client's connection to a broker: TLS and the login. Or a later login on
 * the same connection (KIP-368). broker/login carries it out. It blocks, so a link runs it on a
 * thread of its own. */
#ifndef BROKER_SECURE_GREETING_H
#define BROKER_SECURE_GREETING_H

#include "base/error.h"

#include <stdbool.h>
#include <stdint.h>

struct tls_session;

struct greeting {
    int descriptor;   /* Connected and non-blocking. It stays the caller's; shutdown(2) ends a wait.
                       */
    const char *host; /* As it was advertised: for the certificate's name, and for Kerberos. */
    uint16_t port;
    int64_t timeout_ms;
    bool
        is_name_gone; /* The address is the last one that `host` had. A stranger may have it now. */
    bool has_next_address; /* Then a first answer is needed, in half of the time. */
    /* The connection has a login with a lifetime, and no request under way. `tls` and
     * `sasl_version` are the results of its last greeting. */
    bool is_again;

    /* Results. */
    struct tls_session *tls; /* The caller's. NULL: the bytes are clear, or it has failed. */
    int16_t sasl_version;    /* SaslAuthenticate's. */
    int64_t lifetime_ms; /* The broker closes the connection at a request after that; 0: never. */
    /* NETWORK, REQUEST_TIMED_OUT: may pass. MALFORMED: no Kafka answers.
     * SASL_AUTHENTICATION_FAILED: the login or a certificate was refused, by either side. The words
     * name no secret. */
    struct failure failure;
};

#endif
