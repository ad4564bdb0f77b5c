/* SPDX-License-Identifier: Apache-2.0 */
/* A container with zookeeper.connect runs alone, so several brokers of one ZooKeeper would be
 * several clusters. Only the broker that holds an ephemeral znode there may run.
 *
 *   broker.id   ZooKeeper answers                     it does not
 *   1           takes the znode from any other        runs
 *   none        runs if it gets the znode             runs with a warning, and keeps asking
 *   another     runs if it gets the znode             is refused
 *
 * Broker 1 never waits or stops, because a single container must run without ZooKeeper. */
#ifndef BROKER_DAEMON_SOLE_BROKER_H
#define BROKER_DAEMON_SOLE_BROKER_H

#include "config/node/settings.h"
#include "daemon/probes.h"

/* Waits for the verdict, once in a process. A thread then holds the znode, and sends the process
 * SIGTERM if another broker has it. CLOSING: a signal has ended the wait. Without ZooKeeper in the
 * settings both functions do nothing. */
enum error sole_broker_begin(const struct settings *settings, struct probes *probes,
                             struct failure *failure);

/* Gives the znode up. INVALID_CONFIG: the node was stopped because of another broker. */
enum error sole_broker_end(struct failure *failure);

#endif
