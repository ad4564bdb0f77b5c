/* SPDX-License-Identifier: Apache-2.0 */
/* One request in flight, from either door: net decodes a frame into it, fs fills the struct itself.
 * The same handler answers both.
 *
 *   request_init -> (fill body) -> handle_start [inside the monitor] -> ... -> done(request) ->
 * request_done
 *
 * `body` is a struct <api>_request, `response` a struct <api>_response (both from the generated
 * wire headers, living in the request's arena). A handler fills the response and calls
 * request_complete exactly once, at once or later; `done` then runs as a task inside the monitor,
 * never from inside handle_start. */
#ifndef BROKER_HANDLE_REQUEST_H
#define BROKER_HANDLE_REQUEST_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/executor.h"
#include "handle/broker.h"
#include "handle/nodes/peer_door.h"
#include "log/lookup.h"
#include "record/codec.h"
#include "wire/api.h"

enum { REQUEST_ARENA_BYTES_MAX = 64 << 20 };

struct requester {
    struct slice principal;    /* "User:alice", "User:ANONYMOUS". */
    struct slice client_id;    /* May be null. */
    struct slice client_host;  /* "/127.0.0.1" as Kafka prints it. */
    const char *listener_name; /* In upper case; NULL: the mount. */
    struct slice program;      /* Of the mount: "rmdir of uid 0, pid 12 (rm)"; null for clients. */
    struct slice file_user;    /* Of the mount, for the audit: "User:ann"; null where not known. */
    const char *listener_host; /* What this listener advertises. */
    int32_t listener_port;
    uint64_t connection_id; /* 0 for the mount. */
    uint64_t roster_id;     /* See handle/clients/roster.h; 0: the requester is not listed. */
    bool nodes_only;        /* The listener is for nodes that have proved themselves. */
    int32_t peer_node_id;   /* Of the node whose connection it is; PEER_CLIENT, PEER_GUEST. */
    /* The mount or another node asks for a user of a mount: `principal` must be allowed it. */
    bool asks_for_user;
    bool user_is_client;  /* That user came through a listener: wire/user.h. */
    bool retries_are_few; /* A client that gives up after a few errors: partition/refusals.h. */
    bool is_patient;      /* A Kafka client, whose batches wait: partition/back_pressure.h. */
    struct slice groups;  /* See secure/user_groups.h; null: none. */
};

struct request {
    struct broker *broker;
    const struct api *api;
    int16_t version;
    struct requester requester;
    int64_t started_ns;     /* Of a client's: when it was decoded; 0: its time is not measured. */
    int64_t busy_ns;        /* Its time in the monitor, for quotas; negative: less the time now. */
    uint32_t size_bytes;    /* Of a client's: as it came; 0 once a quota was charged with it. */
    int32_t throttle_ms;    /* How long its client's quotas make it wait after the answer. */
    struct peer_door *door; /* The connection's, while it is between PeerHello and PeerProof. */
    struct login *login;    /* The connection's, of SaslHandshake and SaslAuthenticate; NULL: its
                               listener asks nobody who he is. */
    struct arena arena;
    struct buffer *frame; /* What body slices point into; one reference, may be NULL. */
    void *body;
    void *response;        /* NULL until the handler allocates it with request_response. */
    bool no_response;      /* Produce with acks=0: nothing is sent. */
    bool close_connection; /* Produce with acks=0 failed, or the client broke the protocol. */
    bool close_after;      /* The connection is closed once the answer is sent. */
    bool is_congested;     /* A Produce waits for room, so its connection is not read. */
    bool caught_up;        /* It has waited for this node to know a topic: topics/catch_up.h. */
    bool completed;
    uint32_t holds; /* Parts of the answer that are still to come: see request_hold. */
    struct task task;
    void (*done)(struct request *request);
    /* Set by a handler that parks, so that a dropped connection or an interrupted file operation
     * can end it early; called inside the monitor, at most once, not after completion. The handler
     * then completes soon. May be NULL. */
    void (*cancel)(struct request *request);
    void *handler_state;                    /* The parked handler's own. */
    struct log_lookup lookup;               /* For the logs that it reads; ends with the request. */
    void (*again)(struct request *request); /* See request_wait_for_disk. */
    int64_t bucket_asked_ms;                /* See request_bucket_wait_ms; 0: never. */
    bool is_cancelled;
    /* The door sets it once it has encoded the response (also when that failed): the writer then
     * owns what its records hold. Otherwise request_done lets go of it through drop_response, set
     * by the handler. */
    bool response_taken;
    void (*drop_response)(struct request *request);
};

void request_init(struct request *request, struct broker *broker, const struct api *api,
                  int16_t version);
/* Drops the response if it was not taken, arena and frame. Any thread. */
void request_done(struct request *request);

/* The response with its defaults. The first call makes it in the arena. */
void *request_response(struct request *request);

/* The handler is finished: posts `done`. */
void request_complete(struct request *request);

/* Completes it when all of its answer could be made, otherwise fails it. */
void request_end(struct request *request, bool answered);

/* True: the handler's attempt met PENDING, and `again` comes when the disk has answered. A request
 * that was cancelled does not wait: PENDING is then the answer, which clients try again. */
bool request_wait_for_disk(struct request *request, void (*again)(struct request *request));
/* For an attempt that lacks a piece (partition/tiering.h): the time since the first such attempt.
 */
int64_t request_bucket_wait_ms(struct request *request);
/* request_end for a handler that changes nothing: after PENDING it begins anew, without a response.
 */
void request_end_attempt(struct request *request, bool answered,
                         void (*handler)(struct request *request));

/* For answers put together from parts that end on their own: one hold for each, and one of the
 * handler's own while it starts them. The last one let go of completes the request. */
void request_hold(struct request *request);
void request_release(struct request *request);

/* Ends a parked request early; it completes soon. Harmless when completed. */
void request_cancel(struct request *request);

/* Dispatches by api key. Inside the monitor. The API must be one handle_supports. */
void handle_start(struct request *request);
bool handle_supports(int16_t api_key);

/* A connection is closed: its share sessions and its open file end. Inside the monitor. */
void handle_disconnect(struct broker *broker, uint64_t connection_id);

/* Answers with CLUSTER_AUTHORIZATION_FAILED and closes a request that only nodes may make, from
 * somebody else. `error_code_at` is where the error code is in the API's response. */
void request_refuse_stranger(struct request *request, size_t error_code_at);

/* Two optional steps that let a Produce's CRC and record checks run outside the monitor:
 *
 *   monitor_enter; bool more = handle_admit(request); monitor_leave
 *   if (more) produce_prepare_within(request, ...)       [any thread, outside]
 *   monitor_enter; handle_start(request); monitor_leave
 *
 * handle_admit looks up what each batch is allowed (inside the monitor). For other APIs it answers
 * false. records/produce_effort.h has the second step. handle_start does any step that was left
 * out. */
bool handle_admit(struct request *request);

#endif
