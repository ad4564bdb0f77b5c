/* SPDX-License-Identifier: Apache-2.0 */
/* Logins for other machines need a decision about the access rules. Without rules every user could
 * change every password, and rules that come unasked would refuse the running clients. */
#ifndef BROKER_DAEMON_REMOTE_LOGINS_H
#define BROKER_DAEMON_REMOTE_LOGINS_H

#include "config/node/settings.h"

/* Whether clients of other machines log in at any port, and topicfs.insecure is false. It may look
 * up names. */
bool remote_logins_need_decision(const struct settings *settings);

/* Names both ways to decide, and returns INVALID_CONFIG. */
enum error remote_logins_refuse(struct failure *failure);

#endif
