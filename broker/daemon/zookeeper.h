/* SPDX-License-Identifier: Apache-2.0 */
/* As much of a ZooKeeper client as it takes to hold one ephemeral znode. Every call blocks, for
 * two seconds a message at most. */
#ifndef BROKER_DAEMON_ZOOKEEPER_H
#define BROKER_DAEMON_ZOOKEEPER_H

#include "base/slice.h"
#include "net/address.h"

enum { ZOOKEEPER_TEXT_BYTES = 256 }; /* Paths and data are shorter. */

struct zookeeper {
    int descriptor;     /* It is -1 without a session. */
    int32_t session_ms; /* A dead client's znode stays for about this long. */
    uint32_t request_id;
};

/* Returns a connected socket, or -1. */
int zookeeper_dial(const struct address *address);

/* Takes the socket and begins a session. NOT_FOUND: there is no answer. MALFORMED: the server is no
 * ZooKeeper. */
enum error zookeeper_open(int descriptor, struct zookeeper *ret_session);

/* Makes the znode unless it exists, and keeps the session alive. EXISTS: the znode has other data.
 * POLICY_VIOLATION: the server refuses. Other errors are those of zookeeper_open. */
enum error zookeeper_hold(struct zookeeper *session, const char *path, struct slice data);

enum error zookeeper_delete(struct zookeeper *session, const char *path);

/* Ends the session, if there is one. The server then removes its znode. */
void zookeeper_close(struct zookeeper *session);

#endif
