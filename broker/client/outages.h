/* SPDX-License-Identifier: Apache-2.0 */
/* Knows which partitions take no writes, and since when, so that an outage is waited for once.
 *
 *   sound --a write stalls, and a probe fails--> outage --timeout_ms later--> overdue
 *     ^                                            |                            |
 *     '------------- a probe succeeds, or a batch is stored --------------------'
 *
 * A probe asks the leader whether it would take a batch, and stores nothing. The probes go on while
 * nobody writes, so the time between two outages never counts. When an outage becomes overdue, the
 * writes that wait fail. A later write gets a probe of its own, and fails with it.
 *
 * A probe cannot see every cause: Apache Kafka tells only a Produce that too few replicas are in
 * sync. Such an outage is hidden. It is known once a write has waited in vain for its whole time.
 * Then one write at a time is let through, and is not retried after the same error.
 *
 * Inside the monitor. */
#ifndef BROKER_CLIENT_OUTAGES_H
#define BROKER_CLIENT_OUTAGES_H

#include "base/error.h"
#include "base/list.h"
#include "base/uuid.h"

struct broker;
struct client_outages;

enum client_write_kind {
    CLIENT_WRITE_PLAIN,   /* It is admitted at once, unless an outage is overdue. */
    CLIENT_WRITE_PATIENT, /* Its writer was answered already, so it gets its whole time. */
    CLIENT_WRITE_LATER,   /* It stores nothing yet, and waits until the partition takes writes. */
};

/* The caller zeroes it, and owns it until client_write_leave. */
struct client_write {
    struct uuid topic_id;
    int32_t partition;
    int8_t acks;
    enum client_write_kind kind;
    int64_t timeout_ms; /* So long an outage is waited for. 0: the write ignores outages. */
    /* NONE admits a write that waits. An error may also come to an admitted one, which has left
     * then. Never from inside a call of this file. */
    void (*decided)(struct client_write *write, enum error error);

    bool is_waiting; /* A result. The rest is private. */
    struct outage *outage;
    struct list link;
    int64_t entered_ms;
    uint64_t probes_before;
};

struct client_outages *client_outages_new(struct broker *broker);

/* No write may be waiting. Ends the probes, and admits every later write. */
void client_outages_close(struct client_outages *outages);
void client_outages_free(struct client_outages *outages);

/* Whether it is admitted. Otherwise it waits for `decided`. */
bool client_write_enter(struct client_outages *outages, struct client_write *write);

/* These three accept a write that has not entered, or has left. */
void client_write_leave(struct client_write *write);
void client_write_stored(const struct client_write *write);
/* An attempt has failed with an error that is retried, or the write has run out of time with it.
 * True: that is a hidden outage, and the write gets no further attempt. */
bool client_write_gives_up(const struct client_write *write, enum error error);

#endif
