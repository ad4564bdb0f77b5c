/* SPDX-License-Identifier: Apache-2.0 */
/* What one listener checks its clients' OAuth tokens by: the rules of its configuration, and the
 * keys that the provider publishes.
 *
 *   file:///PATH   read when the node starts, and again when it changes
 *   http[s]://...  fetched when the node starts, and every
 * sasl.oauthbearer.jwks.endpoint.refresh.ms
 *
 * A thread of its own keeps the keys fresh. When that does not work those from before go on, also
 * after a restart (saved_keys.h). Clients take a refusal as final. So a token that no known key has
 * signed is refused only after a successful fetch that began after the token came. */
#ifndef BROKER_SECURE_OAUTH_H
#define BROKER_SECURE_OAUTH_H

#include "config/config.h"
#include "secure/bearer.h"
#include "secure/https.h"

struct oauth;

/* The keys of the listener cannot be had from their address any more, or can again (`why` is NULL
 * then). On the thread of the keys. */
typedef void oauth_told(const char *listener, const char *address, const char *why);

/* Blocks while the keys are read or fetched. They are saved in `directory`, unless it is NULL. The
 * arguments outlive it. INVALID_CONFIG: the failure says which key is missing, or what is wrong
 * with the file. A provider that does not answer is none. */
enum error oauth_open(const struct config_set *config, const char *listener, const char *directory,
                      https_get *get, oauth_told *told, struct oauth **ret_oauth,
                      struct failure *failure);

enum oauth_expectation { OAUTH_EXPECTED, OAUTH_WAIVED, OAUTH_MISSING };

/* Says how the listener's settings treat a claim, "issuer" or "audience". */
enum oauth_expectation oauth_expectation(const struct config_set *config, const char *listener,
                                         const char *claim);

/* Accepts NULL. */
void oauth_close(struct oauth *oauth);

struct groups_claim oauth_groups_claim(const struct oauth *oauth);

/* False: no token can be checked now, and the failure says why. Any thread. */
bool oauth_has_keys(struct oauth *oauth, struct failure *failure);

enum { OAUTH_POLL_MS = 20 };

/* One login's wait for fresh keys. It holds no thread. Zero-filled at the first check. */
struct oauth_wait {
    uint64_t fetch;      /* The number of the fetch that decides. */
    uint64_t seen_fetch; /* The last one that had ended at the last check. */
    int64_t until_ms;
};

/* Whose token the client's message has. MALFORMED: it is no message of OAUTHBEARER.
 * SASL_AUTHENTICATION_FAILED: the token does not count; the failure says why.
 * PENDING: the keys are being fetched; check again once oauth_wait_is_over.
 * NETWORK: they cannot be fetched, so there is no verdict and the client should try again.
 * OUT_OF_MEMORY. Takes a part of a millisecond; any thread. */
enum error oauth_check(struct oauth *oauth, struct slice message, int64_t now_ms,
                       struct oauth_wait *wait, struct bearer_user *ret_user,
                       struct failure *failure);

/* Ask every OAUTH_POLL_MS. It is true after a few seconds at most. Any thread. */
bool oauth_wait_is_over(struct oauth *oauth, const struct oauth_wait *wait);

#endif
