/* SPDX-License-Identifier: Apache-2.0 */
/* The seam that turns the name of a client file into connections. The daemon and the simulator
 * implement it. Inside the monitor; no callback comes from inside a call.
 *
 *   open -> opened(NONE) -> ... changed? ... -> close -> closed */
#ifndef BROKER_MIRROR_DIALER_H
#define BROKER_MIRROR_DIALER_H

#include "foreign/foreign.h"

enum { MIRROR_LOGIN_TIMEOUT_MS = 10000 };

struct mirror_link {
    /* Set by the owner. */
    const char *client;              /* The file's name, without a directory. */
    struct foreign_cluster *cluster; /* For the brokers' addresses. NULL while there is none. */
    /* Once. After a failure the link is closed already. `failure` is NULL after a success. */
    void (*opened)(struct mirror_link *link, const struct failure *failure);
    void (*changed)(struct mirror_link *link); /* The file is another now. Not after `close`. */
    void (*closed)(struct mirror_link *link);

    /* Set by the dialer before `opened`, and valid until `close`. */
    struct caller *caller;
    const struct foreign_address *bootstrap;
    uint32_t bootstrap_count;
    struct registry *registry; /* Behind the file's schema.registry.url. NULL: it names none. */
    void *state;
};

struct mirror_dialer {
    /* OUT_OF_MEMORY: `opened` does not come. */
    enum error (*open)(struct mirror_dialer *dialer, struct mirror_link *link);
    /* Ends the registry's calls soon. May be NULL. */
    void (*stop)(struct mirror_dialer *dialer, struct mirror_link *link);
    /* No call is under way. */
    void (*close)(struct mirror_dialer *dialer, struct mirror_link *link);
};

#endif
