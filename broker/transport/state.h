/* SPDX-License-Identifier: Apache-2.0 */
/* What peers are made of; private to this folder. Everything belongs to the peers' thread but what
 * the mutex guards.
 *
 *   peers -- peer_node (a node id, or a host and port) -- link (one a channel) -- stream (a socket)
 *              '-- where it is, what was reported           '-- outbound (one a call)
 *   dial: a socket being made and proved, for a link or for Raft
 *   greeter: a client's TLS and login for a dial, or its next login for a link
 */
#ifndef BROKER_TRANSPORT_STATE_H
#define BROKER_TRANSPORT_STATE_H

#include "base/host_names.h"
#include "base/table.h"
#include "base/timer_heap.h"
#include "secure/tls_session.h"
#include "transport/peer.h"
#include "wire/throttle.h"

#include <pthread.h>
#include <uv.h>

enum {
    PEER_SCRATCH_BYTES = 64 * 1024,
    PEER_RETRY_MS_MIN = 20,
    PEER_RETRY_MS_MAX = 1000,
    PEER_SPARE_OUTBOUNDS = 64,
    PEER_SPARE_BUFFERS = 3,     /* Two answers are worked on while one comes. */
    PEER_GUEST_IDLE_MS = 60000, /* Then a connection to no node in particular is closed. */
};

struct peers {
    struct monitor *monitor;
    struct executor *executor;
    struct peers_options options;
    struct caller caller;
    uv_loop_t uv;
    uv_async_t wake;
    uv_timer_t timer; /* The earliest of `timers`. */
    pthread_t thread;
    struct timer_heap timers;

    pthread_mutex_t mutex;  /* Guards the rest of this paragraph. */
    struct list calls;      /* struct call.link: started. */
    struct list cancelled;  /* struct call.link: call_cancel was called. */
    struct list connects;   /* struct peer_connect.link: started. */
    bool connect_cancelled; /* Of one that has been taken. */
    bool signalled;         /* Something came: the wake is under way, or settle looks again. */
    bool settling;
    bool closing_asked;
    bool refusing; /* Nothing new is taken. */

    struct list nodes;    /* struct peer_node.link */
    struct list dialing;  /* struct peer_connect.link: with a dial. */
    struct list asking;   /* struct dial.link: their look-ups have not ended. */
    struct list ended;    /* struct call.link: result set, to be completed. */
    struct list lost;     /* struct link.lost_link: `lost` is to be called. */
    struct list greeters; /* struct greeter.link: those with a thread first. */
    uint32_t dials;       /* With handles that are not closed yet, and greeters. */
    uint32_t streams;     /* The same. */
    struct list spares;   /* struct outbound.link */
    uint32_t spare_count; /* Of them. */
    uint8_t *scratch;     /* What reads of small answers go to. */
    bool closing;
    bool handles_closed; /* Written with the mutex. */
    void (*closed)(void *context);
    void *closed_context;
};

/* Somebody to talk to: a node, or with id -1 whoever listens at host and port. */
struct peer_node {
    struct list link;
    struct peers *peers;
    int32_t node_id;
    char host[PEER_HOST_BYTES]; /* For id -1. A client also keeps a broker's latest here. */
    uint16_t port;
    struct link *links[CALL_CHANNELS]; /* Each made by its first call. */
    int64_t used_ms;                   /* Last call. */
    union host_address first_address;  /* Of those of its name, a dial begins with this one. */
    char reason[PEER_REASON_BYTES];    /* Why it is not reached, as reported last; "": it is. */

    /* A client's. */
    struct list lanes;        /* struct link.lane_link */
    int64_t located_ms;       /* When host and port were looked up. */
    int64_t refusal_delay_ms; /* The back-off after the last refused login; 0: it was accepted. */
    int64_t refused_until_ms; /* No login is tried before. */
};

/* One call. */
struct outbound {
    struct list link; /* In the link's waiting or sending, or alone. */
    UT_hash_handle hh;
    int32_t correlation_id;
    struct link *owner;
    struct call *call; /* NULL: cancelled; its answer is thrown away. */
    const struct api *api;
    int16_t version;
    struct timer deadline;
    int64_t throttled_ms;     /* So much of the link's throttled time is allowed for in it. */
    struct outgoing outgoing; /* What is left to send. */
    int64_t timeout_ms;
    int64_t sent_ms;         /* All of it is with the system since (or since it was missed last);
                                         0: not yet. */
    uint64_t start_position; /* Counts all bytes that the stream sends. */
    uint64_t end_position;
};

/* What a dial has learnt about its connection. */
struct dial_outcome {
    union host_address address;
    union host_address next_address; /* The one after it among those of the name. */
    int64_t lifetime_ms;             /* These two are a client's, of struct greeting. */
    int16_t sasl_version;
    bool is_direct, is_premature; /* See struct proof. */
};

enum link_state { LINK_IDLE, LINK_DIALING, LINK_READY };

/* Calls of one channel to one node. */
struct link {
    struct list lost_link; /* In peers.lost, or alone. */
    unsigned losses;       /* A bit for each enum peer_loss that is yet to be told. */
    struct peer_node *node;
    struct peers *peers;
    enum call_channel channel;
    enum link_state state;
    struct dial *dial;           /* DIALING, once the time of it has come. */
    struct stream *stream;       /* READY */
    struct dial_outcome outcome; /* READY */
    struct timer retry;          /* DIALING: until the time of the dial has come. */
    int64_t retry_delay_ms;      /* Before the next attempt but one; 0: after a success. */
    int64_t retry_at_ms;         /* No attempt before. */
    int64_t ready_ms;            /* READY since. */
    struct timer trickle;        /* READY: reads what is too little to wake the thread. */
    int64_t received_ms;         /* Last byte. */
    struct list waiting;         /* struct outbound.link: not encoded. */
    struct list sending;         /* struct outbound.link: encoded, not all of it with the system. */
    struct outbound *on_way;     /* Table: sending and sent, by correlation id. */
    uint64_t unsent_bytes;       /* Of sending. */
    int32_t correlation_id;      /* The last one given. */
    bool expects_close;          /* The last probe has asked for it, so it is no sign of a death. */

    /* A client's. */
    struct throttle throttle;
    struct timer resume;       /* READY: nothing is encoded while it runs. */
    struct timer window_check; /* READY: runs until the bytes that were sent have arrived. */
    uint32_t lane;
    struct list lane_link;
    struct timer unused;     /* Frees a lane. */
    struct timer watchdog;   /* READY and shared: runs while requests may be under way. */
    struct timer expiry;     /* READY: the login gets old, or the connection is due to end. */
    struct greeter *greeter; /* DIALING in place of a dial: logs in again on the old socket. */
    int64_t next_login_ms;   /* READY: the broker takes no login on this connection before. */
    bool is_login_old;       /* Nothing is encoded before the next login. */
    bool was_used;           /* A response has come since the last login. */
    bool is_retiring;        /* Nothing more is encoded for this connection. */
};

/* A proved socket; its own block, because libuv lets go of it later. */
struct stream {
    uv_poll_t poll;
    struct peers *peers;
    struct link *owner; /* NULL once closed. */
    int descriptor;
    struct tls_session *tls; /* NULL: its bytes are clear. */
    int polled;              /* Events asked for. */
    bool send_blocked;       /* The socket takes no more at the moment. */
    struct buffer *partial;  /* What came of an answer that is not complete, from its size on. */
    size_t expected_bytes;   /* Of late answers with their size, by and by forgotten. */
    struct buffer *spares[PEER_SPARE_BUFFERS]; /* The youngest first. */
    size_t counted_bytes;                      /* Of these buffers, in the account. */
    int low_water_bytes;                       /* SO_RCVLOWAT */
    uint64_t sent_bytes;
    uint64_t delivered_bytes; /* As last seen: the other end's system has acknowledged them. */
    int user_timeout_ms;      /* These two count while link.window_check runs. */
    int64_t watched_ms;
    bool was_closed; /* By the other side, in order. */
    bool has_answered;
    bool has_served; /* It has answered more than ApiVersions, which needs no login. */
};

/* ---- peers.c ---- */

/* Without the thread: for peers_open, and for tests that turn the loop themselves. */
enum error peers_new(const struct peers_options *options, struct peers **ret_peers);

int64_t peers_now_ms(const struct peers *peers);
void peers_timer_start(struct peers *peers, struct timer *timer, int64_t delay_ms);
void peers_timer_stop(struct peers *peers, struct timer *timer);

/* The call is over; `done` comes with the next settle. Also sets its response. */
void peers_call_end(struct peers *peers, struct call *call, enum error error);

/* Completes what has ended and takes what was started meanwhile, until there is nothing. */
void peers_settle(struct peers *peers);

/* A handle has gone; with the last one of a closing peers, all is closed. */
void peers_check_closed(struct peers *peers);

static inline bool peers_are_clients(const struct peers *peers)
{
    return peers->options.client.greet != NULL;
}

/* ---- node.c ---- */

/* `host` and `port` count for id -1 only. */
struct peer_node *peer_node_find(struct peers *peers, int32_t node_id, const char *host,
                                 uint16_t port);
void peer_node_free(struct peer_node *node);

/* Frees the hosts that are not asked any more. */
void peer_guests_prune(struct peers *peers);

/* The link that carries a call. OUT_OF_MEMORY, or as client_link_find. */
enum error peer_node_link(struct peer_node *node, const struct call *call, struct link **ret_link);

/* Where it listens now. False: that is not known. */
bool peer_node_locate(struct peer_node *node, char ret_host[PEER_HOST_BYTES], uint16_t *ret_port);

/* What keeps a node from being reached, told once for as long as it stays the same; "" when it is
 * reached. */
void peer_node_tell(struct peer_node *node, const char *reason);

/* ---- link.c ---- */

struct link *link_new(struct peer_node *node, enum call_channel channel);
/* Ends every call with CLOSING; afterwards the link is nobody's. */
void link_free(struct link *link);

void link_add(struct link *link, struct outbound *outbound);
void link_cancel(struct link *link, struct outbound *outbound);
bool link_is_unused(const struct link *link);

/* The connection ended or cannot be used any more. */
void link_failed(struct link *link, const char *why);

/* Closes a connection that has no fault, or gives up a dial. Calls that were sent end with NETWORK,
 * and the others get a new connection at once, as does the link itself with `is_wanted`. */
void link_renew(struct link *link, bool is_wanted);

/* Ends the pause before its next dial. Accepts NULL. */
void link_hurry(struct link *link);

/* Logs in again on a client's connection, which has no request under way. Calls wait meanwhile. If
 * it fails, they get a new connection. */
void link_log_in_again(struct link *link);

struct outbound *outbound_new(struct peers *peers, struct call *call);

/* Its call ends, unless that was cancelled, and the outbound is gone. */
void outbound_end(struct outbound *outbound, enum error error);

/* ---- client.c: where a client's links differ from a node's ---- */

/* Puts the call's lane in place of the shared link. TOO_MANY_OPEN_FILES: all lanes are busy.
 * SASL_AUTHENTICATION_FAILED: the back-off after a refused login is not over. OUT_OF_MEMORY. */
enum error client_link_find(struct peer_node *node, const struct call *call,
                            struct link **ret_link);
/* Notes a broker's address. If it has changed, all links but `dialling` leave the old one. */
void client_node_located(struct peer_node *node, const char *host, uint16_t port,
                         const struct link *dialling);
/* After each login. */
void client_link_ready(struct link *link);
/* A request was encoded. It does nothing for a node's link. */
void client_link_asked(struct link *link);
void client_link_refused(struct link *link);
/* Before the outbound is freed. It does nothing for a node's link. */
void client_link_answered(struct link *link, const struct api *api);

/* The deadline of a request that was encoded has passed, and its call has ended. */
void client_link_overdue(struct link *link, struct outbound *outbound);

/* Words for a connection that has ended: a likely cause, or `why`. */
const char *client_closed_reason(const struct stream *stream, const char *why);

/* Words for a response that cannot be read. `size_bytes` are its first four if they are at fault,
 * otherwise NULL. Returns NULL for a node's link. */
const char *client_garbage_reason(const struct stream *stream, const uint8_t *size_bytes);

/* ---- throttle.c: a client's link under a quota ---- */

/* For each decoded response. It does nothing for a node's link. */
void link_throttle_take(struct link *link, const struct api *api, int16_t version,
                        const void *response);
/* The connection has ended. */
void link_throttle_end(struct link *link);
bool link_is_throttled(const struct link *link);

void outbound_deadline_start(struct outbound *outbound);
/* When its timer fires. True: it runs again, for the throttled time. */
bool outbound_deadline_postpone(struct outbound *outbound);

/* ---- window.c: a client's link that the broker does not read ---- */

/* Bytes were sent. It does nothing for a node's link. */
void window_watch(struct link *link);
/* Before the stream ends. */
void window_unwatch(struct link *link);

/* ---- stream.c: bytes of a link's socket ---- */

/* Takes over the socket and `tls`, with an error too. */
enum error stream_new(struct link *link, int descriptor, struct tls_session *tls,
                      struct stream **ret_stream);
/* Closes the socket at once. */
void stream_close(struct stream *stream);
/* Ends the stream, but leaves its socket and TLS session to the caller. */
void stream_release(struct stream *stream);

/* Encodes and sends what waits, as far as the socket takes it. */
void stream_pump(struct stream *stream);

/* Takes what the socket has, up to a fair share. The link may fail. */
void stream_receive(struct stream *stream);

/* How many of the bytes sent the other end's system has acknowledged. With TLS it may say fewer. */
uint64_t stream_delivered(const struct stream *stream);

/* An answer: decodes it for its call. MALFORMED: to nothing asked, or damaged. */
enum error link_answered(struct link *link, struct buffer *buffer, struct slice frame);

/* ---- dial.c ---- */

struct dial;

struct dial_options {
    const char *host; /* Copied, as the rest. */
    uint16_t port;
    union host_address first_address; /* It is tried first, if the name has it. */
    int32_t node_id;                  /* Who is meant to be there; -1: anybody. */
    enum peer_purpose purpose;
    const char *address; /* For Raft; otherwise "". */
    /* NONE with the socket, which is non-blocking and the callee's, as is `tls`, what its bytes are
     * in (NULL: they are clear; always for Raft); otherwise why not, in words too. `refused`:
     * nobody listens at the addresses that the name has now. Never from inside dial_start. */
    void (*done)(void *context, enum error error, int descriptor, struct tls_session *tls,
                 const char *reason, bool refused);
    void *context;
    struct dial_outcome *ret_outcome; /* Set before a `done` without an error. May be NULL. */
};

struct dial *dial_start(struct peers *peers, const struct dial_options *options);

/* Words for a call whose time is up before the dial's. */
const char *dial_waits_for(const struct dial *dial);

/* `done` does not come any more. */
void dial_cancel(struct dial *dial);

/* After a wake: gives the dials the answers of their look-ups. */
void dials_deliver(struct peers *peers);

/* ---- greeter.c ---- */

struct greeter;

/* Takes over the greeting's socket and TLS session. `done` gets them back, never from inside this
 * call. */
struct greeter *greeter_start(struct peers *peers, const struct greeting *greeting,
                              void (*done)(void *context, const struct greeting *greeting),
                              void *context);

/* `done` does not come any more. */
void greeter_cancel(struct greeter *greeter);

/* After a wake: ends the greeters whose threads have returned, and starts those that wait. */
void greeters_deliver(struct peers *peers);

#endif
