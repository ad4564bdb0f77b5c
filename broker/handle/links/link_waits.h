/* SPDX-License-Identifier: Apache-2.0 */
/* How long this node waits for each other node, in probes and in replication. Inside the monitor.
 *
 *   the asking end:     request sent ---- waits ----> answer received
 *   the answering end:  answer sent  ---- waits ----> next request received
 *
 * A busy node makes the other one wait, and does not wait itself. Only a bad link makes both wait.
 * Heartbeats carry the complaints of both ends to the controller, which matches them (bad_links.h).
 * The functions accept a view that is NULL. */
#ifndef BROKER_HANDLE_LINKS_LINK_WAITS_H
#define BROKER_HANDLE_LINKS_LINK_WAITS_H

#include <stdbool.h>
#include <stdint.h>

struct cluster_view;

enum { LINK_COMPLAINTS_MAX = 64 /* Further complaints of one node are left out. */ };

enum { LINK_LOOK_MS = 500 };

/* Probes cross every link. Only fetches show that a link is too slow for its records. */
enum link_traffic { LINK_PROBES, LINK_FETCHES, LINK_TRAFFICS };

/* The numbers are sent between nodes. */
enum link_sign {
    LINK_NO_ANSWER = 1 << 0,    /* An answer is overdue, and no byte of it arrives. */
    LINK_NO_REQUEST = 1 << 1,   /* The next request is overdue. */
    LINK_ANSWERS_LATE = 1 << 2, /* An answer is very late, or several were late. */
    LINK_REQUESTS_LATE = 1 << 3 /* The same of requests, while a node with as much is prompt. */
};

struct link_complaint {
    int32_t node_id;
    uint8_t signs[LINK_TRAFFICS];
    bool is_cut_off; /* That node has told this one that no controller answers it. */
};

struct link_complaints {
    uint32_t count;
    struct link_complaint each[LINK_COMPLAINTS_MAX];
};

/* Zero-initialised nothing is expected. */
struct link_wait {
    bool is_waiting;
    int64_t due_ms;     /* The other node is late from then on. */
    int64_t late_ms;    /* The sum of the long waits. It drains slowly. */
    int64_t longest_ms; /* This and the next fade within some seconds. */
    int64_t bytes;
    int64_t slow_ms, idle_ms; /* When it was last in a long wait, and when in none. */
};

/* One kind of traffic with one node. */
struct link_exchange {
    struct link_wait for_answer, for_request;
    bool is_connected; /* The last request was answered, and its connection goes on. */
    int64_t flowed_ms; /* Bytes of an unfinished answer came by then. */
};

/* The link to the present registration of one other node. */
struct link_peer {
    struct link_exchange traffic[LINK_TRAFFICS];
    int64_t heard_ms;     /* Its last message since it was fenced or unfenced; 0: none. */
    int64_t cut_off_ms;   /* When it said that it is cut off; 0: it has said otherwise since. */
    int64_t outdated_ms;  /* It last refused a fetch for an old leader epoch; 0: never. */
    bool has_tested_dial; /* Since the last answer to a fetch. */
};

/* What the owner tells at each look. */
struct link_conditions {
    int64_t session_ms;
    int64_t lag_max_ms; /* replica.lag.time.max.ms if an operator has set it, otherwise 0. */
    bool is_stalled;    /* A thread waits for the disk, and may leave a connection unread. */
    bool is_unleased;   /* This node has lost its lease. */
};

/* This node's own state, which applies to all its links. */
struct link_watch {
    struct link_conditions conditions;
    int64_t looked_ms, faded_ms;
    int64_t excused_until_ms;
    int64_t delay_ms; /* The most by which a look came late. It fades. */
};

/* ---- the asking end ---- */

/* The answer is due within `hold_ms`, unless an earlier one is still awaited. So a wait lasts
 * through failed connections. */
void link_wait_for_answer(struct cluster_view *view, int32_t node_id, enum link_traffic traffic,
                          int64_t hold_ms);
void link_wait_note_call(struct cluster_view *view, int32_t node_id, enum link_traffic traffic,
                         bool was_answered);

/* ---- the answering end ---- */

/* It has sent `bytes` of records, or the next request is due within `hold_ms`. */
void link_wait_for_request(struct cluster_view *view, int32_t node_id, enum link_traffic traffic,
                           int64_t hold_ms, int64_t bytes);
void link_wait_end_request(struct cluster_view *view, int32_t node_id, enum link_traffic traffic);

/* ---- fetches ---- */

void link_wait_note_flow(struct cluster_view *view, int32_t leader_id);
/* That leader knows a newer leader epoch of a partition than this node. */
void link_note_outdated(struct cluster_view *view, int32_t leader_id);
/* This node follows nothing there any more. */
void link_wait_end_answer(struct cluster_view *view, int32_t leader_id);
/* Whether the answers of that leader are late, or refusals. This node may then be out of its ISRs
 * before its own catalog says so. */
bool link_leader_is_late(const struct cluster_view *view, int32_t leader_id);

/* ---- probes ---- */

/* That node has answered that it sends probes too. `has_closed`: it has ended the connection. */
void link_note_prober(struct cluster_view *view, int32_t node_id, bool has_closed);
/* A probe or an answer of that node says whether it is cut off from the controller. */
void link_note_standing(struct cluster_view *view, int32_t node_id, bool is_cut_off);
bool link_probes_are_connected(const struct cluster_view *view, int32_t node_id);
/* True once when a fetch waits for a connection, so that the probes try a new one too. */
bool link_take_dial_test(struct cluster_view *view, int32_t node_id);

/* ---- all links ---- */

/* Any message of that node has arrived. */
void link_note_heard(struct cluster_view *view, int32_t node_id);
bool link_is_heard(const struct cluster_view *view, int32_t node_id);

/* For how long an answer may be overdue before the network is the likely cause. 0: this node has
 * stood still, and cannot judge. */
int64_t link_patience_ms(const struct cluster_view *view);
/* False if this node has stood still, or has heard no node at all until a moment ago. */
bool link_may_complain(const struct cluster_view *view);

/* Call it every LINK_LOOK_MS or sooner. A longer gap shows that this process is short of the
 * processor. */
void link_waits_look(struct cluster_view *view, const struct link_conditions *conditions);

void link_waits_complain(const struct cluster_view *view, struct link_complaints *ret_complaints);

#endif
