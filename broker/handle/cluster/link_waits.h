/* SPDX-License-Identifier: Apache-2.0 */
/* How long this node waits for each other node in replication. Inside the monitor.
 *
 *   follower:  request sent ---- waits ----> answer received
 *   leader:    answer sent  ---- waits ----> next request received
 *
 * A busy node makes the other one wait, and does not wait itself. Only a bad link makes both wait.
 * Heartbeats carry the complaints of both ends to the controller, which matches them (bad_links.h).
 * The functions accept a view that is NULL. */
#ifndef BROKER_HANDLE_CLUSTER_LINK_WAITS_H
#define BROKER_HANDLE_CLUSTER_LINK_WAITS_H

#include <stdbool.h>
#include <stdint.h>

struct cluster_view;

enum { LINK_COMPLAINTS_MAX = 64 /* Links to further nodes are left to replica.lag.time.max.ms. */ };

enum { LINK_LOOK_MS = 500 };

/* The numbers are sent between nodes. */
enum link_sign {
    LINK_LEADER_SILENT = 1 << 0,   /* An answer is overdue, and no byte of it arrives. */
    LINK_LEADER_LATE = 1 << 1,     /* An answer is very late, or several were late. */
    LINK_FOLLOWER_SILENT = 1 << 2, /* No request comes, perhaps because it follows nothing here. */
    LINK_FOLLOWER_LATE = 1 << 3,   /* Requests are late, while a follower with as much is prompt. */
    LINK_HEARD = 1 << 4,           /* The node is fenced, and has sent a request since. */
    LINK_CONTROLLER_UNSTEADY = 1 << 5, /* About this node itself: it keeps losing the controller. */
    LINK_CUT_OFF = 1 << 6 /* The node is fenced, and has answered that it reaches no controller. */
};

struct link_complaint {
    int32_t node_id;
    uint8_t signs;
};

struct link_complaints {
    uint32_t count;
    struct link_complaint each[LINK_COMPLAINTS_MAX];
};

/* One direction of a link. Zero-initialised nothing is expected. */
struct link_wait {
    bool is_waiting;
    int64_t due_ms;     /* The other node is late from then on. */
    int64_t late_ms;    /* The sum of the long waits. It drains slowly. */
    int64_t longest_ms; /* This and the next fade within some seconds. */
    int64_t bytes;
    int64_t slow_ms, idle_ms; /* When it was last in a long wait, and when in none. */
};

/* Outages of one kind. A link to a controller may carry no records, so it is judged by these. */
struct link_outages {
    bool is_out;
    bool has_relapsed; /* The last outage began soon after the one before. */
    int64_t ended_ms;  /* 0: there was none. */
};

/* The state of the link to one other node. */
struct link_peer {
    struct link_wait for_answer, for_request;
    struct link_outages fences; /* Of its present registration. */
    bool is_connected;          /* Its present registration has answered the last request. */
    int64_t flowed_ms;          /* Bytes of an unfinished answer came by then. */
    int64_t heard_ms;           /* Its last request since it was fenced; 0: none. */
    int64_t cut_off_ms;         /* The same of its last answer for LINK_CUT_OFF. */
    int64_t outdated_ms;        /* It last refused a fetch for an old leader epoch; 0: never. */
    int64_t next_padding_ms;    /* See link_probe.h. */
};

/* What the owner tells at each look. */
struct link_conditions {
    int64_t session_ms;
    int64_t lag_max_ms; /* replica.lag.time.max.ms if an operator has set it, otherwise 0. */
    bool is_stalled;    /* A thread waits for the disk, and may leave a connection unread. */
    bool is_cut_off;    /* This node has lost its lease. */
    bool is_unanswered; /* No controller has answered for a session. */
};

/* This node's own state, which applies to all its links. */
struct link_watch {
    struct link_conditions conditions;
    struct link_outages silences; /* Times in which no controller answered. */
    int64_t looked_ms, faded_ms;
    int64_t excused_until_ms;
    int64_t delay_ms;                     /* The most by which a look came late. It fades. */
    int64_t pads_until_ms, asks_until_ms; /* See link_probe.h. */
};

/* The follower's side. The answer is due within `hold_ms`, unless an earlier one is still awaited.
 * So a wait lasts through failed connections. */
void link_wait_for_answer(struct cluster_view *view, int32_t leader_id, int64_t hold_ms);
void link_wait_note_call(struct cluster_view *view, int32_t leader_id, bool was_answered);
void link_wait_note_flow(struct cluster_view *view, int32_t leader_id);
/* That leader knows a newer leader epoch of a partition than this node. */
void link_note_outdated(struct cluster_view *view, int32_t leader_id);
/* This node follows nothing there any more. */
void link_wait_end_answer(struct cluster_view *view, int32_t leader_id);

/* The leader's side. It has sent `bytes` of records, or will answer within `hold_ms`. */
void link_wait_for_request(struct cluster_view *view, int32_t follower_id, int64_t hold_ms,
                           int64_t bytes);
void link_wait_end_request(struct cluster_view *view, int32_t follower_id);

/* Any request of that node has arrived. */
void link_note_heard(struct cluster_view *view, int32_t node_id);
/* That node has answered that it reaches no controller. */
void link_note_cut_off(struct cluster_view *view, int32_t node_id);

/* Whether the answers of that leader are late, or refusals. This node may then be out of its ISRs
 * before its own catalog says so. */
bool link_leader_is_late(const struct cluster_view *view, int32_t leader_id);

/* For how long an answer may be overdue before the network is the likely cause. 0: this node has
 * stood still, and cannot judge. */
int64_t link_patience_ms(const struct cluster_view *view);

void link_outages_note(const struct cluster_view *view, struct link_outages *outages, bool is_out);
bool link_outages_recur(const struct cluster_view *view, const struct link_outages *outages);

/* Call it every LINK_LOOK_MS or sooner. A longer gap shows that this process is short of the
 * processor. */
void link_waits_look(struct cluster_view *view, const struct link_conditions *conditions);

void link_waits_complain(const struct cluster_view *view, struct link_complaints *ret_complaints);

#endif
