/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a user's shell command for a greeting: in the login's directory, without input, in a process
 * group of its own. The group is killed at the deadline, or when the socket is shut down. */
#ifndef BROKER_LOGIN_COMMAND_H
#define BROKER_LOGIN_COMMAND_H

#include "login/conversation.h"
#include "login/state.h"

enum { COMMAND_OUTPUT_BYTES_MAX = 64 << 10 };

/* `key` names the command in the failure, which never quotes the command or its standard output.
 * The caller ends `ret_output` with secret_text_done, also after a failure.
 * SASL_AUTHENTICATION_FAILED: it has failed. REQUEST_TIMED_OUT, NETWORK, OUT_OF_MEMORY. */
enum error command_run(const struct login *login, const char *key, const char *command,
                       struct conversation *conversation, struct text *ret_output);

#endif
