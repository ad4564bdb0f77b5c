/* SPDX-License-Identifier: Apache-2.0 */
/* What one listener checks its clients' OAuth tokens by: the rules of its configuration, and the
 * keys that the provider publishes.
 *
 *   file:///PATH   read when the node starts, and again when it changes
 *   https://...    fetched when the node starts, every sasl.oauthbearer.jwks.endpoint.refresh.ms,
 *                  and soon when a token is signed by a key that is not known
 *
 * A thread of its own keeps the keys fresh. When that does not work those from before go on; while
 * there are none every token is refused. */
#ifndef BROKER_SECURE_OAUTH_H
#define BROKER_SECURE_OAUTH_H

#include "config/config.h"
#include "secure/bearer.h"

struct oauth;

/* The keys of the listener cannot be had from their address any more, or can again (`why` is NULL
 * then). On the thread of the keys. */
typedef void oauth_told(const char *listener, const char *address, const char *why);

/* Blocks while the keys are read or fetched. `config` and `listener` outlive it. INVALID_CONFIG:
 * the failure says which key is missing, or what is wrong with the file. A provider that does not
 * answer is none. */
enum error oauth_open(const struct config_set *config, const char *listener, oauth_told *told,
                      struct oauth **ret_oauth, struct failure *failure);

enum oauth_expectation { OAUTH_EXPECTED, OAUTH_WAIVED, OAUTH_MISSING };

/* Says how the listener's settings treat a claim, "issuer" or "audience". */
enum oauth_expectation oauth_expectation(const struct config_set *config, const char *listener,
                                         const char *claim);

/* Accepts NULL. */
void oauth_close(struct oauth *oauth);

/* Whose token the client's message has. MALFORMED: it is no message of OAUTHBEARER.
 * SASL_AUTHENTICATION_FAILED: the token does not count; the failure says why, without a word of it.
 * OUT_OF_MEMORY. Takes a part of a millisecond; any thread. */
enum error oauth_check(struct oauth *oauth, struct slice message, int64_t now_ms,
                       struct bearer_user *ret_user, struct failure *failure);

#endif
