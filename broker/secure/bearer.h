/* SPDX-License-Identifier: Apache-2.0 */
/* SASL OAUTHBEARER without its keys: the client's message (RFC 7628), and what the claims of its
 * token have to say (RFC 7519). The rules are those of Apache Kafka's BrokerJwtValidator, but the
 * scope is not read. Pure. */
#ifndef BROKER_SECURE_BEARER_H
#define BROKER_SECURE_BEARER_H

#include "base/error.h"
#include "base/slice.h"
#include "secure/credential.h"
#include "secure/groups_claim.h"

enum { BEARER_TOKEN_BYTES_MAX = 64 << 10, BEARER_DESCRIPTION_BYTES = 240 };

struct bearer {
    struct slice token;                      /* Points into the message. */
    char acting_as[USER_NAME_BYTES_MAX + 1]; /* "": not said. */
};

/* "n,[a=USER],^Aauth=Bearer TOKEN^A[KEY=VALUE^A...]^A". Extensions are read and have no effect.
 * False: it is not that. */
bool bearer_parse(struct slice message, struct bearer *ret_bearer);

/* What a listener wants of a token; the text is the configuration's. */
struct bearer_rules {
    bool takes_any_audience;
    const char *issuer;        /* NULL or "": anybody. */
    const char *audiences;     /* A list of which it names one; NULL or "": it may name none. */
    const char *subject_claim; /* Who the user is: "sub". */
    int64_t life_seconds_max;  /* How far ahead a token may end; 0: any time. */
    int64_t skew_seconds;      /* How far the provider's clock may be from ours. */
    struct groups_claim groups;
};

struct bearer_user {
    char name[USER_NAME_BYTES_MAX + 1];
    int64_t ends_ms;       /* Wall clock: the login's end. */
    struct buffer *groups; /* After a success: NULL, or one reference for the caller. */
    /* Follows the reason of a refusal: " (user ann, issuer ..., audience ...)". Not escaped. It is
     * empty unless the provider has signed the token. */
    char description[BEARER_DESCRIPTION_BYTES];
};

/* SASL_AUTHENTICATION_FAILED: the failure says why, without a word of the token. OUT_OF_MEMORY. */
enum error bearer_claims_check(const struct bearer_rules *rules, struct slice payload,
                               int64_t now_ms, struct bearer_user *ret_user,
                               struct failure *failure);

#endif
