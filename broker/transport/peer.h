/* SPDX-License-Identifier: Apache-2.0 */
/* Connections to other nodes: the daemon's implementation of struct caller (wire/call.h), and the
 * way Raft gets its sockets.
 *
 *   call_start [monitor] -> mailbox -> peers' thread: encode, send, receive, decode
 *                                          |
 *        done(call) <- task <- [monitor, once for a batch of completions]
 *
 * One connection to a node for each channel, made when the first call needs it: TCP, then proof of
 * the shared token both ways (prover.h), then requests. After a failure the next
 * attempt waits 20 ms, then longer, up to a second, with jitter.
 *
 * Requests are made of memory: the records in them may have no parts in files.
 *
 * With `client.greet` in the options they are a client's connections to any Kafka. */
#ifndef BROKER_TRANSPORT_PEER_H
#define BROKER_TRANSPORT_PEER_H

#include "base/monitor.h"
#include "secure/greeting.h"
#include "transport/prover.h"
#include "wire/call.h"

struct peers;

enum { PEER_HOST_BYTES = 256 /* With the NUL. */ };

/* How a node was found to be gone. */
enum peer_loss {
    PEER_LOST,   /* An open connection ended, and nothing more is known. */
    PEER_CLOSED, /* The node's own system, not a proxy, closed a connection in order. */
    PEER_REFUSED /* Its address refuses connections. */
};

enum {
    PEER_CLIENT_TIMEOUT_MS = 10000,
    PEER_LANE_IDLE_MS = 90000, /* A share session ends with its connection: longer than a lock. */
    PEER_LANES_MAX = 128,      /* For one channel to one broker. Then: TOO_MANY_OPEN_FILES. */
    PEER_GREETINGS_MAX = 32    /* At a time. More wait for their turn. */
};

/* The options of a Kafka client. Of the others it has only `monitor`, `address`, `context` and
 * `attempt_timeout_ms`. That is also the least silence after which a connection counts as dead. */
struct peers_client {
    /* In place of the nodes' proof, on a thread of its own. Returns the code of its failure. All
     * greetings have returned before `closed` of peers_close. NULL: the peers are a node's. */
    enum error (*greet)(void *context, struct greeting *greeting);
    /* A connection could not be made, or has ended while it was needed. A NULL `reason`: a new
     * connection has brought its first response, or the broker answers again. Inside the monitor,
     * on the peers' thread, before the calls that it ended are done. May be NULL. */
    void (*reported)(void *context, int32_t node_id, const char *host, uint16_t port,
                     const char *reason);
    /* A response of `api` holds its connection for `ms` (wire/throttle.h). It comes as `reported`
     * does, also if the call was cancelled. May be NULL. */
    void (*throttled)(void *context, int32_t node_id, const char *host, uint16_t port,
                      const struct api *api, int64_t ms);
    const char *id;       /* Kafka's client.id. Borrowed until peers_free. NULL: "topicfs". */
    int address_family;   /* AF_INET or AF_INET6. 0: both. */
    int64_t lane_idle_ms; /* An unused lane is closed after it. 0: PEER_LANE_IDLE_MS. */
};

struct peers_options {
    struct monitor *monitor;
    struct prover *prover; /* A node's. Borrowed until peers_free. */
    /* Where a node listens; false when it is not known. Inside the monitor, on the peers' thread.
     */
    bool (*address)(void *context, int32_t node_id, char ret_host[PEER_HOST_BYTES],
                    uint16_t *ret_port);
    /* Once for every connection that ends or is refused; NULL for nobody. Inside the monitor, on
     * the peers' thread, before the calls that it ended are done. */
    void (*lost)(void *context, int32_t node_id, enum peer_loss loss);
    void *context;
    /* For a name, and for the proof; 0: PEER_ATTEMPT_TIMEOUT_MS or PEER_CLIENT_TIMEOUT_MS. */
    int64_t attempt_timeout_ms;
    uint32_t replica_lane; /* Not 0: these peers carry only that lane of a node's replication. */
    struct peers_client client;
};

enum { PEER_ATTEMPT_TIMEOUT_MS = 5000 };

/* Starts the thread. */
enum error peers_open(const struct peers_options *options, struct peers **ret_peers,
                      struct failure *failure);

/* To make calls with; node_id -1 goes to call->host and port. */
struct caller *peers_caller(struct peers *peers);

/* A connection for Raft, proved both ways and handed over. The requester owns the struct until
 * `done`, which comes exactly once, on the peers' thread outside the monitor, never from inside
 * peers_connect. */
struct peer_connect {
    struct list link; /* These four are the peers' own until done. */
    struct peers *peers;
    struct dial *dial;
    bool cancelled;
    int32_t node_id;
    char host[PEER_HOST_BYTES]; /* Where, as long as `address` of peers_options knows no better. */
    uint16_t port;
    const char *address; /* What this node tells the other of itself: "host:port". Borrowed. */
    /* The error is NONE, with a socket that is the callee's to close, or why there is none. */
    void (*done)(struct peer_connect *connect, enum error error, int descriptor);
};

/* Any thread, not after `closed` of peers_close. */
void peers_connect(struct peers *peers, struct peer_connect *connect);

/* `done` comes soon, with INTERRUPTED unless it was on its way. Any thread, before `done`. */
void peers_connect_cancel(struct peers *peers, struct peer_connect *connect);

/* Every call and connect ends with CLOSING, new ones too; then `closed` comes once, on the peers'
 * thread outside the monitor; it may not call peers_free itself. Any thread, once. */
void peers_close(struct peers *peers, void (*closed)(void *context), void *context);

/* After `closed`. Joins the thread. Calls may not be started any more. Accepts NULL. */
void peers_free(struct peers *peers);

#endif
