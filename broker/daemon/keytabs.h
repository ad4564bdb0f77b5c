/* SPDX-License-Identifier: Apache-2.0 */
/* Opens Kerberos on the listeners that have GSSAPI. */
#ifndef BROKER_DAEMON_KEYTABS_H
#define BROKER_DAEMON_KEYTABS_H

#include "config/node/settings.h"

struct keytabs {
    struct gssapi *listeners[ENDPOINTS_MAX]; /* As settings.listeners; NULL: it takes no tickets. */
    bool has_replays;
    int replays; /* All listeners share this replay cache. */
};

/* `keytabs` is zeroed. INVALID_CONFIG: the failure names the listener. The caller owes
 * keytabs_close in any case. */
enum error keytabs_open(const struct settings *settings, struct keytabs *keytabs,
                        struct failure *failure);

/* Call it after the port is freed. */
void keytabs_close(struct keytabs *keytabs);

#endif
