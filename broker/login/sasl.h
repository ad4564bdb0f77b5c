/* SPDX-License-Identifier: Apache-2.0 */
/* The client's side of SASL: the frames that carry it, and the mechanisms. */
#ifndef BROKER_LOGIN_SASL_H
#define BROKER_LOGIN_SASL_H

#include "login/conversation.h"
#include "login/state.h"

struct sasl {
    struct login *login;
    struct conversation *conversation;
    const char *host;
    int16_t version; /* SaslAuthenticate's. -1: a message has only its size before it. */
    int64_t lifetime_ms;
};

/* Sets `version` and `lifetime_ms`. */
enum error sasl_log_in(struct sasl *sasl, const struct api_versions_response *versions);

/* The same on a connection whose login has a lifetime, in the `version` of that login. */
enum error sasl_log_in_again(struct sasl *sasl);

/* Sends a message, which may be wiped. The answer lies in the conversation's arena. `ret_answer` is
 * NULL for a last message that the mechanism does not answer. */
enum error sasl_step(struct sasl *sasl, struct slice message, struct slice *ret_answer);

/* The same for a text that may have failed. Wipes and frees it. */
enum error sasl_step_text(struct sasl *sasl, struct text *message, struct slice *ret_answer);

/* Copies a stranger's words for a message: one line, cut to the size. Returns `out`. */
const char *sasl_quote(struct slice words, char *out, size_t size);

enum error scram_client_log_in(struct sasl *sasl);

/* These two set their member of the login, also when they fail. The next two accept NULL. */
enum error oauthbearer_prepare(struct login *login, struct failure *failure);
enum error kerberos_prepare(struct login *login, struct failure *failure);
void oauthbearer_free(struct oauthbearer *oauth);
void kerberos_free(struct kerberos *kerberos);
enum error oauthbearer_log_in(struct sasl *sasl);
enum error kerberos_log_in(struct sasl *sasl);

#endif
