/* SPDX-License-Identifier: Apache-2.0 */
/* The idempotent producer (KIP-98, KIP-360). It stores each batch once, and the batches of one
 * writer in order.
 *
 *   client_producer_send --> waiting --> in flight (at most five) --> own replica shows it --> done
 *                               ^            |
 *                               '------------'  retriable error: the same bytes are sent again
 *
 * A leader on this node gets a direct append, and another leader a Produce. A batch keeps its
 * sequence number through all retries, so a leader that has it already does not store it again.
 * A direct append waits for the topic's checks of schemas, and the batches behind it wait too.
 * A batch gets a new number only when it is certainly not in the log. One that a foreign broker
 * finds too large is sent in parts, one at a time (halves.h).
 *
 * A partition has several such queues, its lanes, each with a producer id of its own. A batch takes
 * the first lane that has room in flight, so that many writers share a commit. A writer stays in
 * its lane while it has a batch there, and after a failure in doubt until the lane has stored a
 * later batch. Writers without a lane join one that has such a doubt.
 *
 * A batch with conditions (append.conditions) takes one of the lanes that are kept for such batches
 * and have one in flight. So it holds up no plain batch, and it has no order with any other batch.
 * A caller that needs one waits for `done`. It is never sent in parts, and needs acks -1. Its user
 * needs READ on the topic, or it gets TOPIC_AUTHORIZATION_FAILED.
 *
 *   DUPLICATE_RESOURCE    A record has come. No attempt is stored, or ever will be.
 *   OFFSET_OUT_OF_RANGE   The log cannot tell.
 *   UNSUPPORTED_VERSION   The leader cannot check conditions.
 *
 * After the last two and all other errors, `may_be_stored` says whether the outcome is unknown.
 *
 * The only node of a cluster needs no numbers, unless its batches are handed over to the next
 * program. Inside the monitor. */
#ifndef BROKER_CLIENT_PRODUCER_H
#define BROKER_CLIENT_PRODUCER_H

#include "base/text.h"
#include "client/outages.h"
#include "client/own_replica.h"
#include "handle/records/write_checks.h"

struct broker;
struct client_halves;
struct client_producer;
struct client_request;

enum { CLIENT_IN_FLIGHT_MAX = 5 /* A leader remembers this many batches of a producer. */ };

struct client_sequence {
    int64_t producer_id;
    int32_t base_sequence;
    int16_t producer_epoch;
};

/* How far a batch has got. A leader remembers only a producer's last five batches, so the next
 * program needs the outcome of a batch as well as its number. */
enum client_batch_stage {
    CLIENT_BATCH_NEW,
    CLIENT_BATCH_NUMBERED, /* It is about to be sent, or was sent, with `sequence`. */
    CLIENT_BATCH_STORED,
    CLIENT_BATCH_IN_DOUBT, /* The producer gave up on it, and it may be stored. */
};

/* The caller zeroes it, and owns it until `done`. */
struct client_batch {
    /* Set by the caller. */
    struct uuid topic_id;
    int32_t partition;
    struct partition_append append; /* Buffer, batch, facts, acks and the fields for copies. */
    struct slice user;              /* Another node checks this user's rights. Borrowed. */
    int64_t deadline_ms;            /* Monotonic. Throttles move it. */
    uint32_t writer;                /* Batches with the same number keep their order. */
    bool follows_all;               /* It also stays behind the earlier batches of other writers. */
    struct client_write outage;     /* Only `kind` and `timeout_ms`. */
    /* To resume a batch of the previous program, set these to what `save` was given last. */
    enum client_batch_stage stage;
    struct client_sequence sequence;
    /* Saves `stage` and `sequence` for the next program. False: that program has taken over, and
     * the batch is not sent. NULL: there is no hand-over. */
    bool (*save)(struct client_batch *batch);
    /* Whether this node's rules allow the write. If so, a leader that refuses it has not received
     * the rule yet, and the batch is retried. May be NULL. */
    bool (*is_allowed)(struct client_batch *batch);
    void (*done)(struct client_batch *batch);

    /* Results. `error` is the last attempt's, or REQUEST_TIMED_OUT, INTERRUPTED or CLOSING.
     * UNKNOWN_TOPIC_OR_PARTITION: the topic is deleted. */
    enum error error;
    bool may_be_stored;  /* With an error. False: the batch is certainly not in the log. */
    struct text refusal; /* The leader's reason for `error`, or empty. The caller frees it. */
    /* Both are 0 unless it was sent in parts. */
    int32_t stored_count; /* So many first records are stored, whatever `error` says. */
    size_t part_bytes;    /* The largest part that was stored. */

    /* The producer's own. */
    struct broker *broker;
    struct producer_queue *queue;
    void (*answered)(struct client_batch *batch, enum error error, bool leaves_doubt);
    void (*checked)(struct client_batch *batch);
    struct write_check check;
    struct client_request *request; /* While it is in flight to another node. */
    struct client_halves *halves;
    int32_t throttle_ms; /* From the last answer. */
    struct own_replica_wait own;
    struct list link;
    struct task task;
    uint64_t order;   /* In its lane. */
    uint64_t arrival; /* In its partition. */
    bool is_in_flight;
    bool is_refused_at_once;
    bool is_resumed;
    bool is_withdrawn;
    bool is_final; /* The results do not change any more. */
};

struct client_producer *client_producer_new(struct broker *broker);

/* No batch may be left. Accepts NULL. */
void client_producer_free(struct client_producer *producer);

/* What the producer knows of outages. A writer with a producer of its own enters its writes there.
 */
struct client_outages *client_producer_outages(const struct client_producer *producer);

/* Requests a producer id ahead of the first batch. */
void client_producer_prepare(struct client_producer *producer);

/* The node is stopping, so no producer id will come. The only node of a cluster then stores the
 * remaining batches without numbers. */
void client_producer_stop(struct client_producer *producer);

/* `done` comes exactly once, never from inside a call of this file. After a failure nothing more is
 * sent in that lane until `done` has returned, so it can withdraw the batches that follow.
 * OUT_OF_MEMORY: `done` does not come. */
enum error client_producer_send(struct client_producer *producer, struct client_batch *batch);

/* Makes no further attempt, but waits for the answer to one that is in flight. These two accept a
 * batch that is over or was never sent. */
void client_producer_withdraw(struct client_batch *batch);

/* Stops waiting. The results are final on return, and `done` comes soon. */
void client_producer_cancel(struct client_batch *batch);

#endif
