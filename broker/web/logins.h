/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out who sent an HTTP request, for the schema registry and for the files. */
#ifndef BROKER_WEB_LOGINS_H
#define BROKER_WEB_LOGINS_H

#include "handle/request.h"
#include "http/route.h"
#include "secure/oauth.h"
#include "web/listener.h"

enum { WEB_DIGEST_BYTES = 32 };

struct web_logins;

struct web_login {
    const struct http_request *http;
    struct http_response *response; /* A refusal sets its challenge and its delay. */
    struct request *request;        /* It gets the principal and the groups, in its arena. */
    /* NOT_FOUND: the request has no login of a kind that the listener takes. NETWORK: the
     * provider's keys cannot be fetched. Also
     * SASL_AUTHENTICATION_FAILED, OUT_OF_MEMORY and CLOSING. */
    void (*done)(struct web_login *login, enum error error);

    /* The caller leaves these alone. */
    struct web_logins *logins;
    struct list link;
    struct oauth_wait wait;
    uint8_t digest[WEB_DIGEST_BYTES];
    int64_t ends_ms; /* Wall clock. */
};

/* A refused login is audited as `operation`, and `refused` reports it with the given fields. All
 * arguments outlive the logins. OUT_OF_MEMORY. */
enum error web_logins_new(const struct web_listener *listener, const char *operation,
                          void (*refused)(const char *fields), struct web_logins **ret_logins);
/* Inside the monitor. Both accept NULL. After the stop, checks end with CLOSING. */
void web_logins_stop(struct web_logins *logins);
void web_logins_free(struct web_logins *logins);

/* Checks the Authorization header. Inside the monitor; `done` may come before it returns. */
void web_login_check(struct web_logins *logins, struct web_login *login);

/* False: since the check, the token has expired, or the password was changed or removed. */
bool web_login_is_valid(const struct web_login *login);

/* Names the requester by the client's certificate. Outside the monitor. Any error but OUT_OF_MEMORY
 * means that the mapping rules give it no user. */
enum error web_login_by_certificate(const struct web_listener *listener,
                                    const struct x509_st *certificate, struct request *request);

#endif
