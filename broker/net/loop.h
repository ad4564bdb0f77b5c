/* SPDX-License-Identifier: Apache-2.0 */
/* One io loop: a thread, its connections, and what they share.
 *
 *   readable -> frames -> starting --monitor--> done -> answered -> flushing -> sent
 *                             ^                  ^                      |
 *      other threads          |                  |                      |
 *      post here: [ mailbox ]-'------------------'     may read again <-'
 *
 * Everything here belongs to the loop's thread except the mailbox. loop_settle moves requests along
 * until nothing is left to do; it never runs inside itself. */
#ifndef BROKER_NET_LOOP_H
#define BROKER_NET_LOOP_H

#include "base/admission.h"
#include "base/buffer.h"
#include "base/handshake_pace.h"
#include "base/list.h"
#include "base/timer_heap.h"
#include "net/address.h"
#include "net/listener.h"
#include "net/peers.h"
#include "record/codec.h"

#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

struct connection;
struct exchange;

enum {
    LOOP_SCRATCH_BYTES = 64 * 1024,
    /* The scratch's whole size, which only answers in TLS use. With their encrypted copy they fit a
       second-level cache. */
    LOOP_ENCRYPTED_BYTES = 192 * 1024,
    LOOP_SPARE_BUFFERS = 8,
    LOOP_SPARE_BUFFER_BYTES_MIN = 16 * 1024, /* The allocator is good at smaller ones. */
    LOOP_SPARE_BUFFER_BYTES_MAX = 1 << 20,
    LOOP_SPARE_EXCHANGES = 64,
    LOOP_THREAD_STACK_BYTES = 256 * 1024,
};

/* A bound socket. Accepting is loop 0's. */
struct net_listener {
    struct net *net;
    uv_poll_t poll;
    int descriptor; /* -1 when closed. */
    bool poll_open;
    bool polling;
    struct address address; /* As bound. */
    char *name;
    char *advertised_host;
    int32_t advertised_port;
    enum listener_protocol protocol;
    struct tls_context *tls; /* NULL: what comes here is in clear. */
    struct oauth *oauth;     /* NULL: no tokens are taken here. */
    struct gssapi *gssapi;   /* NULL: no Kerberos tickets are taken here. */
    bool nodes_only;
    bool tells_neighbours;
    /* On the other address of localhost: the one that its clients count as coming from, so that
     * ACLs and limits hold for both. Else NULL. */
    const struct address *stands_for;
    struct net_listener_limits limits;
    struct listener_use {
        atomic_uint client_count;
        int64_t rate_paid_ns; /* Only the accepting loop uses it. */
    } own_use, *use;          /* Both addresses of localhost share one. */
};

/* A socket on its way to its loop. */
struct accepted {
    struct list link;
    int descriptor;
    struct net_listener *listener;
    struct address peer;
    bool has_user; /* The client's Unix user matters: net/local_user.h */
    struct applicant user;
    char local_host[ADDRESS_TEXT_BYTES]; /* For a neighbour container; otherwise empty. */
    bool counted_by_ip;                  /* In net.peers. */
    bool on_trial;  /* Beyond a limit: it may stay if it is a node, or room is made. */
    bool over_rate; /* On trial, and no room will be made. */
    bool displaces; /* These two: see displace.h. */
    uint8_t displaced_key[16];
};

/* Work that would stall the loop: run() on a pool thread, then back() on the loop's. Both are
 * outside the monitor. */
struct loop_errand {
    struct work work; /* The caller sets `run`. */
    void (*back)(struct loop_errand *errand);
    struct task task;
    struct io_loop *loop;
};

struct io_loop {
    struct net *net;
    uint32_t index;
    bool ready; /* loop_init succeeded. */
    uv_loop_t uv;
    uv_async_t wake;
    uv_timer_t sweep;        /* Deadlines; runs while there are connections. */
    uv_timer_t drain;        /* The end of the grace of net_close. */
    uv_timer_t accept_retry; /* Loop 0: descriptors ran out. */
    uv_timer_t trim;         /* Many connections have gone: net/budget.h */
    uv_timer_t unmute;       /* While there are muted connections. */
    int64_t unmute_ms;       /* When it fires. */
    uv_timer_t arrivals;     /* While there are watched connections. */
    pthread_t thread;
    pthread_t self; /* Set by the thread: known to whoever it started a request for. */
    bool started;

    pthread_mutex_t mutex; /* Guards the mailbox, that is the rest of this paragraph. */
    struct list accepted;  /* struct accepted */
    struct list posted;    /* struct exchange.step: ended by another thread. */
    struct list errands;   /* struct loop_errand.task: back from the pool. */
    bool closing_asked;
    bool accept_asked; /* Loop 0: room for another connection. */
    bool revoked;      /* The login of a connection was revoked. */
    bool signalled;    /* The wake is under way. */

    struct list connections; /* struct connection.link */
    struct list trials;      /* struct connection.trial, the oldest first. */
    struct handshake_pace handshakes;
    uint32_t trial_count;
    struct list muted;    /* struct connection.muted */
    struct list watched;  /* struct connection.watched */
    struct list starting; /* struct exchange.step */
    struct list done;     /* struct exchange.step */
    struct list large;    /* Done as well, and their answers take long to encode. */
    struct list flushing; /* struct connection.flush */
    struct list deferred; /* struct exchange.step: see starting.h. */
    struct list checking; /* The deferred ones that `checks` has taken to the pool. */
    struct loop_errand checks;
    uint64_t round; /* Each one gives the connections a new effort. */
    size_t starting_bytes;
    struct timer_heap read_line; /* struct connection.read_place: see read_line.h. */
    uint32_t read_line_count, read_line_peak;
    int64_t read_clock;
    uint32_t connection_count; /* Also those whose requests have not all come back. */
    uint32_t connection_peak;  /* Since memory was last given back. */
    size_t held_bytes;         /* By its connections: net/budget.h */
    size_t produce_bytes;      /* The frames of its clients' unanswered Produce requests. */
    size_t counted_bytes;      /* Of them, in the account. */
    size_t memory_bytes_max;   /* The account's bound for the requests of all loops. */
    int64_t reviewed_ms;       /* When this loop last asked for that bound. */
    bool has_early_clients;    /* A connection may wait for net_release_clients. */
    bool settling;
    bool closing;
    bool handles_closed;

    struct codec_context codecs;
    uint8_t *scratch; /* What a read of small frames goes to. */
    struct buffer *spare_buffers[LOOP_SPARE_BUFFERS];
    size_t spare_bytes, spare_counted_bytes; /* Their sum, and that in the account. */
    struct list spare_exchanges;
    uint32_t spare_exchange_count;
    uint32_t idle_sweeps; /* Sweeps since the last large frame. */
};

struct net {
    struct monitor *monitor;
    struct broker *broker;
    struct net_handler handler;
    struct admission *admission;
    struct net_limits limits;
    /* Of `limits`, those that may change while the node runs. */
    atomic_uint connections_max;
    atomic_uint connections_per_ip_max;
    void (*raft_accepted)(void *context, int descriptor, int32_t node_id, const char *address);
    void *raft_context;
    void (*peer_left)(struct broker *broker, int32_t node_id, bool has_closed);
    void (*answers_late)(struct broker *broker, uint64_t connection_id, bool is_late);
    struct peers peers;
    atomic_uint connection_count;
    atomic_uint client_count; /* Of them, those that have not proved to be another node's. */
    atomic_size_t held_bytes; /* Of all loops. */
    atomic_uint_fast64_t connection_ids;
    atomic_bool accept_paused; /* max.connections was reached. */
    atomic_bool holds_clients;
    atomic_uint loops_running;
    uint32_t next_loop;   /* Loop 0's: where the next connection goes. */
    int64_t rate_paid_ns; /* Loop 0's: connections so far have used the rate up to this time. */
    int64_t grace_ms;
    void (*closed)(void *context);
    void *closed_context;
    struct net_listener *listeners;
    uint32_t listener_count;
    struct io_loop *loops;
    uint32_t loop_count;
};

enum error loop_init(struct io_loop *loop, struct net *net, uint32_t index);
enum error loop_start(struct io_loop *loop, struct failure *failure);
/* Joins the thread when it was started. */
void loop_done(struct io_loop *loop);

/* ---- any thread ---- */

/* Hands a socket over; the loop owns `accepted` from here on. */
void loop_post_accepted(struct io_loop *loop, struct accepted *accepted);
void loop_post_closing(struct io_loop *loop);
void loop_post_accept(struct io_loop *loop);
void loop_post_revoked(struct io_loop *loop);
void loop_post_wake(struct io_loop *loop);

/* A request ended; inside the monitor. On the loop's own thread it is settled after the monitor is
 * left, from others it comes by the mailbox. */
void loop_exchange_done(struct io_loop *loop, struct exchange *exchange);

/* ---- the loop's thread ---- */

/* Starts what is to be started, answers what is done, sends what can be sent. */
void loop_settle(struct io_loop *loop);

/* Outside the monitor. The caller holds a connection until back(), so that the loop stays. */
void loop_errand_start(struct io_loop *loop, enum work_class class, struct loop_errand *errand);

/* To be started by the next settle. */
void loop_exchange_add(struct io_loop *loop, struct exchange *exchange);

/* Monotonic milliseconds, as of this turn of the loop. */
int64_t loop_now_ms(const struct io_loop *loop);

/* The same clock, as it is now. */
int64_t loop_precise_ms(void);

/* Whether work that began then should leave the loop to other connections. */
bool loop_turn_is_over(int64_t begun_ms);

/* A connection came or went for good; runs the sweep while there is any. */
void loop_connection_added(struct io_loop *loop, struct connection *connection);
void loop_connection_gone(struct io_loop *loop);

/* A frame buffer of at least `capacity`, from the spare ones when one fits. */
struct buffer *loop_buffer_take(struct io_loop *loop, size_t capacity);

/* Gives one reference back; keeps the buffer for later when it was the last. Accepts NULL. */
void loop_buffer_drop(struct io_loop *loop, struct buffer *buffer);

/* An exchange with its loop set, its arena perhaps holding a block, the rest zero. */
struct exchange *loop_exchange_take(struct io_loop *loop);
void loop_exchange_give(struct io_loop *loop, struct exchange *exchange);

#endif
