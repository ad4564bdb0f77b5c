/* SPDX-License-Identifier: Apache-2.0 */
/* One request to a node, a leader or a coordinator, retried until it is answered or its time is up.
 *
 *   client_request_init -> (fill body, set target, error_of, done) -> client_request_start
 *
 *     .-> look the target up -> prepare -> the handler here, or a call -> error_of --> done
 *     '------------------ back off <-- retriable, and time is left <--------'
 *
 * After `done` the request may be started again, or is freed with client_request_done. The struct
 * must not move after client_request_init. Inside the monitor. */
#ifndef BROKER_HANDLE_ASK_REQUEST_H
#define BROKER_HANDLE_ASK_REQUEST_H

#include "handle/ask/target.h"
#include "handle/request.h"
#include "wire/call.h"

#define CLIENT_NO_DEADLINE INT64_MAX

/* A good grace_ms: the node's own answer that its wait is over arrives within it. */
enum { CLIENT_GRACE_MS = 500 };

enum { CLIENT_BACKOFF_FIRST_MS = 10 };

/* The implementation's own part of a request. */
struct client_attempt {
    enum { CLIENT_BACKING_OFF, CLIENT_LOCAL, CLIENT_REMOTE, CLIENT_FINISHING } state;
    struct request local;
    struct call call;
    struct timer timer;
    struct task task;
    struct catalog_watcher watcher;
    bool is_watching;
    bool is_cancelled;
    bool is_abandoned; /* The node lost its role while the call was under way. */
    bool is_switched;  /* error_of has put another request in place of the answered one. */
    struct client_throttle_mark throttle;
    int64_t timeout_ms;
    int64_t deadline_ms;
    int64_t backoff_ms;
};

struct client_request {
    struct list link; /* These two are the owner's. */
    void *context;

    /* Set by client_request_init. */
    struct broker *broker;
    const struct api *api;
    int16_t version;
    struct arena arena; /* For the parts of the body. It lives until client_request_done. */
    void *body;         /* struct <api>_request. Memory outside the arena is borrowed until done. */
    struct slice user;  /* "User:ann", whose rights are checked. Null: no check. Borrowed. */

    /* Set by the caller; zero is a valid default for all but `done`. */
    struct client_target target;
    enum call_channel channel;
    uint32_t lane;          /* See struct call. */
    bool ends_lane;         /* See struct call. */
    int64_t attempt_ms;     /* The limit of one attempt. 0: the time left until the deadline. */
    int64_t grace_ms;       /* Added to that limit, where the body tells the node to wait. */
    bool waits_for_handler; /* A handler on this node has no limit but its own. */
    bool is_from_node;      /* The node itself sends it, so it may write to the audit's topic. */
    struct slice program;   /* These two are for the audit; see struct requester. Borrowed. */
    struct slice file_user;
    /* Runs before each attempt, when `route` is known, and may change the body. `wait_ms` is the
     * attempt's limit without the grace. An error fails the attempt, and nothing is sent. */
    enum error (*prepare)(struct client_request *request, int32_t wait_ms);
    /* Finds the error in `response`; NETWORK for one of the wrong shape. It may return a retriable
     * error in place of another to have the request retried. NULL: every response is a success. */
    enum error (*error_of)(struct client_request *request);
    /* Decides after each failed attempt or look-up. NULL: error_is_retriable decides. */
    bool (*should_retry)(struct client_request *request, enum error error);
    void (*done)(struct client_request *request);

    /* Results. */
    bool is_running; /* From client_request_start until just before `done`. */
    /* The error of the last attempt or look-up. LEADER_NOT_AVAILABLE, COORDINATOR_NOT_AVAILABLE: no
     * node has the role, is reachable, or knows the topic yet. NETWORK, REQUEST_TIMED_OUT: no
     * answer. UNKNOWN_TOPIC_OR_PARTITION: the target's topic is deleted. INTERRUPTED: cancelled.
     * CLOSING, OUT_OF_MEMORY. Or what error_of found. */
    enum error error;
    bool timed_out;       /* `error` would have been retried, but the deadline has passed. */
    int64_t throttled_ms; /* A quota has delayed it so long, and the deadline has moved. */
    /* An attempt that failed may have been carried out all the same. False: every failed attempt
     * was certainly without effect. */
    bool maybe_applied;
    /* struct <api>_response, never NULL after a success. It lives until the next start. Records of
     * a local Fetch lie in files (wire/records.h); other slices may point into `frame`. */
    void *response;
    void *result;              /* For error_of: something that it has made of the response. */
    struct buffer *frame;      /* Not counted; may be NULL. */
    struct client_route route; /* The result of the last look-up. */

    struct client_attempt attempt;
};

/* Sets the body to the defaults of its message. Call client_request_done afterwards. */
void client_request_init(struct client_request *request, struct broker *broker, struct slice user,
                         int16_t api_key, int16_t version);

/* The first attempt is made at once, so requests on one channel to one node keep their order unless
 * they are retried. `done` comes exactly once and never from inside this call. The topic of a
 * coordinator is created if it is missing. */
void client_request_start(struct client_request *request, int64_t timeout_ms);

/* Gives the request a new body of another API; all else stays. Called from error_of, it has that
 * body sent at once, within the same deadline, unless error_of returns an error. */
void client_request_switch(struct client_request *request, int16_t api_key, int16_t version);

/* `done` comes soon: with INTERRUPTED, or with the result if the attempt under way still gets one.
 * Accepts a request that is not running, and a zeroed one. */
void client_request_cancel(struct client_request *request);

/* Frees the body and the response; not while it runs. Accepts a zeroed request and a freed one. */
void client_request_done(struct client_request *request);

/* A should_retry for callers that retry by themselves, or want one attempt only. */
bool client_never_retry(struct client_request *request, enum error error);

/* A should_retry for readers without a deadline. It also waits for memory, for a partition to leave
 * a failed disk, and for its owner to cancel it while the node stops. */
bool client_retry_patiently(struct client_request *request, enum error error);

/* How long such a reader waits when client_request_init finds no memory. */
enum { CLIENT_MEMORY_WAIT_MS = 200 };

/* The back-off that follows one of `backoff_ms`. */
int64_t client_backoff_after(int64_t backoff_ms);

/* Whether a node may have carried out a request that it answered with this error. */
bool client_error_leaves_doubt(enum error error);

#endif
