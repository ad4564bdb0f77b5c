/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of users whose password in the node's settings does not count, because the cluster stores
 * one too. It looks at the start, and whenever a user changes. Inside the monitor. */
#ifndef BROKER_DAEMON_SHADOWED_PASSWORDS_H
#define BROKER_DAEMON_SHADOWED_PASSWORDS_H

#include "catalog/catalog.h"
#include "config/node/settings.h"

struct shadowed_passwords {
    struct catalog *catalog; /* NULL: not watching. */
    const struct settings *settings;
    struct catalog_watcher watcher;
};

void shadowed_passwords_watch(struct shadowed_passwords *passwords, const struct settings *settings,
                              struct catalog *catalog);

/* Accepts a zeroed struct. */
void shadowed_passwords_unwatch(struct shadowed_passwords *passwords);

#endif
