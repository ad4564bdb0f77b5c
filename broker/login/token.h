/* SPDX-License-Identifier: Apache-2.0 */
/* An OAuth token, and the places that it comes from. */
#ifndef BROKER_LOGIN_TOKEN_H
#define BROKER_LOGIN_TOKEN_H

#include "login/conversation.h"
#include "login/state.h"

enum { TOKEN_BYTES_MAX = 64 << 10 };

struct token {
    struct text text; /* End it with secret_text_done. */
    int64_t ends_ms;  /* Since 1970. 0: not known. */
};

/* Reads a bare token, a JSON object with a token and its end, or a JSON pair of the two. A JWT
 * tells its own end. SASL_AUTHENTICATION_FAILED: the words follow the name of the source, and do
 * not quote the text. OUT_OF_MEMORY. Pure. */
enum error token_parse(struct slice text, int64_t now_ms, struct token *ret_token,
                       struct failure *failure);

/* The next NAME=VALUE of sasl.oauthbearer.config. False at the end. */
bool token_setting_next(struct slice *rest, struct slice *ret_name, struct slice *ret_value);

/* A JWT without a signature, as both kinds of client make it for tests. INVALID_CONFIG. */
enum error token_unsecured_make(const struct login *login, int64_t now_ms, struct text *ret_text,
                                struct failure *failure);

/* The grants of client credentials, a password and a refresh token (RFC 6749, 4.4, 4.3 and 6). The
 * answer is for token_parse. */
struct token_endpoint;
enum error token_endpoint_new(const struct login *login, struct token_endpoint **ret_endpoint,
                              struct failure *failure);
void token_endpoint_free(struct token_endpoint *endpoint);
enum error token_endpoint_ask(struct token_endpoint *endpoint, struct conversation *conversation,
                              struct text *ret_answer);

#endif
