/* SPDX-License-Identifier: Apache-2.0 */
/* What one connection has proved about who it is, on a listener with SASL.
 *
 *   NEEDED --SaslHandshake--> CHOSEN --SaslAuthenticate--> CHALLENGED --SaslAuthenticate--> DONE
 *                               ^ '--------------- PLAIN -----------------------------------^  |
 *                               '------------- SaslHandshake: proves it again (KIP-368) -------'
 *
 * The client answers the challenges of SCRAM and GSSAPI, and OAUTHBEARER's refusal of a token,
 * whose answer changes nothing. Anything wrong is FAILED: it is told so, and the connection closed.
 * Belongs to the connection, which reads nothing while such a request is under way: until its
 * answer the handler alone uses it. */
#ifndef BROKER_HANDLE_LOGIN_H
#define BROKER_HANDLE_LOGIN_H

#include "base/list.h"
#include "config/config.h"
#include "secure/scram.h"

#include <stdatomic.h>

struct broker;
struct gssapi;
struct gssapi_session;
struct oauth;
struct request;

enum login_state { LOGIN_NEEDED, LOGIN_CHOSEN, LOGIN_CHALLENGED, LOGIN_DONE, LOGIN_FAILED };

enum { LOGIN_PRINCIPAL_BYTES = 5 + USER_NAME_BYTES_MAX + 1, LOGIN_REFUSAL_BYTES = 500 };

/* Zero-filled is NEEDED. */
struct login {
    enum login_state state;
    enum sasl_mechanism mechanism;
    struct oauth *oauth; /* These two are set by the connection. What tokens are checked by; NULL:
                            the listener takes none. */
    bool encrypted;      /* Others cannot read what comes. */
    bool bare_tokens; /* SaslHandshake 0: what follows is no Kafka request but the mechanism's own
                         message behind its size. */
    bool again;       /* Was DONE before: has to be the same user. */
    int64_t ends_ms;  /* DONE: when it has to be proved again, on the executor's clock; 0: never. */
    char principal[LOGIN_PRINCIPAL_BYTES]; /* "User:ann"; stays as it is once it is known. */
    struct scram *scram;                   /* CHALLENGED. */
    char refusal[LOGIN_REFUSAL_BYTES];     /* For the operator; "": none. */

    struct gssapi *gssapi; /* The connection sets it; NULL: the listener takes no tickets. */
    struct gssapi_session *gssapi_session; /* CHALLENGED. */

    struct buffer *groups; /* The groups in the last token; one reference, or NULL. */

    /* A login by a password of the catalog is watched from its first message on. When the password
     * is removed, is_revoked is set and `revoked` is called, inside the monitor. The connection
     * sets `revoked` and `context`; NULL: the login is not watched. */
    void (*revoked)(void *context);
    void *context;
    atomic_bool is_revoked;
    bool is_watched;
    struct list link; /* In broker->logins. */
    enum sasl_mechanism watched_mechanism;
    char watched_user[USER_NAME_BYTES_MAX + 1];
};

/* Whether a request of this kind may come now. */
bool login_admits(const struct login *login, int16_t api_key, int64_t now_ms);

/* The user's credentials have changed: revokes the logins whose password is gone. A password that
 * was only replaced revokes nothing, so that it can be changed under running clients. */
void logins_check(struct broker *broker, struct slice user);

/* Accepts NULL. Inside the monitor if the login is_watched. */
void login_release(struct login *login);

/* Whether the listener's configuration has the mechanism. */
bool login_enabled(const struct config_set *config, const char *listener,
                   enum sasl_mechanism mechanism);

/* Whether the request's listener offers the mechanism. */
bool login_offers(const struct request *request, enum sasl_mechanism mechanism);

/* What the catalog keeps of the user for a SCRAM mechanism; if nothing, what stands in for it.
 * OUT_OF_MEMORY. */
enum error login_credential(struct request *request, enum sasl_mechanism mechanism,
                            struct slice user, struct credential *ret_credential);

/* The user has proved who he is, and the proof counts for `lasts_ms` at most: DONE, or
 * SASL_AUTHENTICATION_FAILED when another was before. */
enum error login_accept(struct request *request, struct slice user, int64_t lasts_ms);

#endif
