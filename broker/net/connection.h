/* SPDX-License-Identifier: Apache-2.0 */
/* One client's socket, or another node's: then it has a door (handle/nodes/peer_door.h).
 *
 *   OPEN --damaged frame, end of input, node stopping--> FINISHING --all answered and sent--.
 *     |                                                      |                               v
 *     '--socket failed, deadline, peer gone----------------------------------------------> CLOSED
 *
 * FINISHING reads no more, but what was asked before is answered. CLOSED has no socket; the struct
 * goes when its last request has come back. Belongs to its loop's thread. */
#ifndef BROKER_NET_CONNECTION_H
#define BROKER_NET_CONNECTION_H

#include "handle/clients/requests.h"
#include "net/exchange.h"
#include "net/loop.h"

enum connection_state { CONNECTION_OPEN, CONNECTION_FINISHING, CONNECTION_CLOSED };

struct connection {
    struct list link;       /* In the loop's connections, until CLOSED. */
    struct list flush;      /* In the loop's flushing list, or alone. */
    struct list trial;      /* In the loop's trials, while on trial (NET_TRIALS_MAX). */
    struct list muted;      /* In the loop's muted ones, while it is: net/mute.h */
    int64_t muted_until_ms; /* 0: it is not. */
    struct io_loop *loop;
    struct net_listener *listener;
    uv_poll_t poll;
    int descriptor;
    int polled; /* Events asked for. */
    enum connection_state state;
    struct tls_session *tls; /* NULL: the socket's bytes are the stream. */
    bool is_node;            /* Came in clear to a listener with TLS, as nodes do. */
    bool greeting;           /* The TLS handshake is not over; */
    bool greeting_writes;    /* it waits to send. */
    char *principal;         /* "User:ann" by its certificate; NULL: nobody knows. Owned. */
    bool peer_hung_up;       /* Seen while not reading: it sends no more. */
    bool peer_finished;      /* Everything it sent has been read. */
    bool ends_for_probe;     /* A probe has asked for its end, so that is no sign of a death. */
    uint32_t holds; /* The poll handle, every exchange that is STARTED or deferred, and a load. */
    uint64_t id;
    uint8_t peer_key[16];
    bool is_client; /* In net.client_count: has not proved to be a node's. */
    bool counted_by_ip;
    /* The connection exceeds a limit on the rate of new connections, on its listener's number of
     * connections, or on memory. It is closed unless the peer proves to be a node of this cluster.
     */
    bool over_rate;
    char client_host[ADDRESS_TEXT_BYTES + 1]; /* "/127.0.0.1", as Kafka prints it. */
    char local_host[ADDRESS_TEXT_BYTES]; /* Advertised instead of the listener's, unless empty. */
    struct peer_door *door;              /* From the first PeerHello on; owned. */
    int64_t door_ms;                     /* When that came. */
    bool retries_for_long;               /* It has sent ApiVersions, and is not sarama. */
    struct roster_seat seat;             /* Its entry in the list of clients. */
    bool has_sessions;                   /* The client may have opened share sessions or a file. */
    bool is_of_mount;                    /* The client has identified itself as `topicfs mount`. */
    uint32_t requests_max;               /* How many requests may be in progress at once. */
    struct login *login;                 /* The state of SASL; owned. NULL: no login is required. */
    bool login_under_way; /* Reading pauses while a SASL message is being answered. */
    int64_t login_ms;     /* When the node began to wait for the client's login. */

    /* The client's Unix user: see local_user.h. */
    bool has_user;
    struct applicant user;
    enum admission_verdict verdict;

    /* Reading: see frames.h. */
    struct buffer *partial; /* What came of a frame that is not complete, or could not be taken. */
    size_t expected_bytes;  /* Of the last frame with its size: the next may be alike. */
    size_t progress_bytes;  /* Read since progress_ms. */
    int64_t progress_ms;

    /* Requests that wait for earlier ones: see order.h. */
    struct list held;        /* struct exchange.step, oldest first. */
    uint32_t changes;        /* Handed to the loop, and not done yet. */
    enum api_key change_key; /* Of all of these. */

    /* Its share of the loop: see starting.h. */
    uint64_t effort_round;
    size_t effort_left;
    uint32_t deferred_count;
    struct timer read_place; /* These two: see read_line.h. */
    int64_t read_work;

    /* Requests and answers. */
    struct list exchanges;    /* struct exchange.link, oldest first. */
    uint32_t open_requests;   /* Of them not ANSWERED. */
    size_t open_bytes;        /* Their frames. */
    uint32_t congested_count; /* Of those requests: exchange.is_congested. */
    uint64_t unsent_bytes;    /* Of the ANSWERED ones. */
    uint32_t exchange_count;  /* All of them: a small answer costs more memory than its bytes. */
    size_t answer_bytes;      /* The memory of the ANSWERED ones. */
    size_t file_bytes;        /* The memory of its open file, as of the last answer to Files. */
    size_t work_bytes;        /* The sum of its exchanges' work_bytes. */
    size_t own_bytes, node_bytes; /* In the account: itself, and a node's requests. */
    size_t held_bytes;            /* As last counted: net/budget.h */
    bool is_rationed;             /* The budget was tight at its last read or flush. */
    bool send_blocked;            /* The socket takes no more at the moment. */
    int64_t active_ms;            /* Last byte either way. */
    int64_t sent_ms;              /* Last byte taken by the peer, or start of the wait for that. */

    /* Whether answers reach the peer: see arrival.h. */
    struct list watched; /* In the loop's watched ones, or alone. */
    uint64_t due_bytes;  /* The peer should have acknowledged so many by the next look. */
    bool is_late;

    /* Records that are not in the page cache: see loading.h. The sizes count from the first unsent
     * byte. */
    bool is_loading;
    size_t cached_bytes;  /* Known to be in memory, */
    int64_t cached_ms;    /* at this time. */
    size_t refused_bytes; /* TLS must be offered at least these again. */
};

/* Takes over `accepted` and its socket; closes it when there is no memory. */
void connection_open(struct io_loop *loop, struct accepted *accepted);

/* Whether another request may be taken now. */
bool connection_may_read(const struct connection *connection);

/* Reads and starts its requests, if it may. */
void connection_read(struct connection *connection);

/* Reads no more; closed once everything is answered and sent. */
void connection_finish(struct connection *connection);

/* Closes the socket at once and cancels what waits. Again is harmless. */
void connection_close(struct connection *connection);

/* The door for a PeerHello; NULL when out of memory. */
struct peer_door *connection_door(struct connection *connection);

/* The node whose connection it is, PEER_GUEST or PEER_CLIENT. */
int32_t connection_peer(const struct connection *connection);

/* Whether it may ask what clients ask: not while it is on trial and there is no room. */
bool connection_admits_client(struct connection *connection);

/* Whether it has said who it is, where it has to. */
bool connection_is_known(const struct connection *connection);

/* A message of SASL was answered: tells a refusal, and reads on. */
void connection_login_moved(struct connection *connection);

/* A PeerHello or PeerProof was answered: tells a refusal, and makes a node's connection of one
 * whose door has opened. */
void connection_door_moved(struct connection *connection);

/* Takes the exchange, which is not STARTED, out of the queue and frees it. */
void connection_drop(struct connection *connection, struct exchange *exchange);

/* Its exchange was answered: puts it in line for sending, perhaps closing. */
void connection_answered(struct connection *connection, struct exchange *exchange,
                         enum error error);

/* Its load has ended: sends on, or closes after an error. Drops the load's hold. */
void connection_loaded(struct connection *connection, enum error error);

/* Sends what can be sent, then reads what had to wait. */
void connection_flush(struct connection *connection);

/* Puts it in line for connection_flush. */
void connection_flush_later(struct connection *connection);

/* Its exchange came back from the handler: drops the hold, frees a closed connection with the last.
 */
void connection_release(struct connection *connection);

/* Ends requests that wait for something; with `all` also those exchange_outlives_sender names. */
void connection_cancel(struct connection *connection, bool all);

/* Closes it when one of its deadlines has passed. */
void connection_check_deadlines(struct connection *connection, int64_t now_ms);

#endif
