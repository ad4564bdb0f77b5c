/* SPDX-License-Identifier: Apache-2.0 */
/* The controller's parts, for its own files: controller.c (life), session.c (who is alive), join.c
 * (who is taken in), upkeep.c (quorum members, leaders), moves.c (balance), defaults.c (how many
 * replicas topics have), level.c (who may serve). */
#ifndef REPLICATE_CORE_CONTROLLER_STATE_H
#define REPLICATE_CORE_CONTROLLER_STATE_H

#include "base/table.h"
#include "handle/cluster/cluster_view.h"
#include "replicate/core/controller.h"

/* What the controller knows of a node's life. Not in the log: it begins anew with each leadership;
 * only `away_since_ms` and `left_ms` are kept on every node. */
struct session {
    int32_t node_id;
    UT_hash_handle hh;
    int64_t epoch;              /* Of the registration it is about; -1: not registered any more. */
    int64_t heard_ms;           /* The last heartbeat, or when this was made. */
    int64_t unreachable_due_ms; /* 0: its process is not known to be gone. */
    int64_t closed_until_ms;    /* It has closed a connection, which counts until then. */
    int64_t refused_until_ms;   /* The same of a connection that its port has refused. */
    int64_t away_since_ms;      /* Since it is fenced; 0: it is not. */
    int64_t away_index; /* Applied here when that was seen: what it must have to serve again. */
    bool was_registered;
    int64_t left_ms; /* Since it is not registered; 0: it is. */
    int64_t applied_index;
    int64_t owed_index;    /* The node must apply this index within a session timeout. */
    int64_t owed_since_ms; /* Told then, or it has applied something since. */
    int64_t beat_ms;       /* The last heartbeat; heard_ms also moves when the controller stalls. */
    bool stands_still;     /* Reported. */
    int64_t shutdown_index; /* What the others must have applied before it may go; 0: not asked. */
    int64_t echoed_ms;      /* The last clock of an answer of this leadership that it has had. */
    bool deciding;          /* A command about it is on its way. */
    bool fencing;           /* That one: what comes of it late must not meet a lease given since. */
    bool too_old;           /* Reported. */
    bool returned;          /* Was unfenced: its preferred leaderships wait for it to catch up. */
    int64_t returned_ms;
    bool has_started;                                        /* It was told that it serves. */
    enum { IMAGE_UNKNOWN, IMAGE_SAME, IMAGE_DIFFERS } image; /* As last compared. */
    int64_t image_index;                                     /* Then. */
    bool image_is_stale;   /* Most voters agree with the controller: as a node that is behind. */
    int64_t slow_since_ms; /* Its clock has seemed behind since; 0: it does not. */
    bool skewed;
    bool drained; /* Told. */
};

/* The image's hash after a command, for comparing with what followers say. */
struct known_hash {
    int64_t index;
    uint64_t hash;
};

enum { KNOWN_HASHES = 256, JOIN_RETRY_MS = 100, UPKEEP_MS = 1000 };

struct controller {
    struct controller_options options;
    struct membership membership;
    struct catalog_watcher catalog_watcher;
    struct quorum_watcher quorum_watcher;
    struct cluster_observer observer;
    bool active;
    bool stopped;
    uint32_t under_way;     /* Proposals and changes. */
    int32_t last_leader_id; /* Other than this node. */
    int32_t told_leader_id;
    struct session *sessions;
    bool nodes_changed; /* By the command being applied. */
    int64_t nodes_changed_ms;
    int64_t grace_until_ms; /* Silence fences nobody before: see sessions_forgive_apply. */
    struct timer session_timer;
    int64_t session_due_ms;                 /* When it was to fire. */
    struct known_hash hashes[KNOWN_HASHES]; /* A ring by index. */
    /* join.c: one at a time, so that each sees the one before. */
    struct list joins; /* struct membership_join. */
    bool joining;      /* The first one's command is on its way. */
    int64_t join_until_ms;
    struct timer join_timer;
    /* upkeep.c */
    struct timer upkeep_timer, leaders_timer;
    bool changing; /* A change of the quorum's members is under way. */
    struct quorum_change change;
    bool defaulting, electing, levelling, regrowing;
    bool was_small;      /* defaults.c: the topics may be from before the third broker. */
    bool image_changing; /* images.c: this one is under way. */
    struct quorum_change image_change;
    bool placements_changed; /* Since moves were planned. */
    uint32_t moving;         /* Commands of the plan on their way. */
    bool plan_again;
    bool plan_is_late;      /* An upkeep could not plan, because commands were on their way. */
    struct move_plan *plan; /* NULL: no move waits. */
    int64_t leaders_due_ms;
    int32_t stuck_node_id; /* Told; -1: none. */
};

/* A command of the controller's own, through this node's log only. `done` may be NULL. The struct
 * is freed afterwards. */
struct decision {
    struct catalog_proposal proposal;
    struct controller *controller;
    int32_t node_id;
    void (*done)(struct controller *controller, int32_t node_id,
                 const struct catalog_outcome *outcome);
};

void controller_decide(struct controller *controller, const struct catalog_command *command,
                       int32_t node_id,
                       void (*done)(struct controller *controller, int32_t node_id,
                                    const struct catalog_outcome *outcome));

int64_t controller_now_ms(const struct controller *controller);

/* ---- session.c ---- */

/* Whether an answered beat may still give the node a lease: not when it could outlast the fence
 * that its log's standing still brings. */
bool session_may_lease(const struct controller *controller, int32_t node_id);

/* ---- images.c ---- */

/* Compares the image that a beat tells of with the controller's at that position. */
void session_compare_image(struct controller *controller, struct session *session,
                           const struct node_heartbeat_request *request);

/* ---- session.c ---- */

/* Leadership begins: everybody counts as heard of now. */
void sessions_begin(struct controller *controller);
void sessions_end(struct controller *controller);
/* After a command: sessions are those of the nodes registered. */
void sessions_follow(struct controller *controller);
/* A command took so long to apply here. The other nodes apply it next, and send no heartbeat
 * meanwhile. A fence for that would be another such command. */
void sessions_forgive_apply(struct controller *controller, int64_t took_ms);
void sessions_see_member(struct controller *controller, int32_t node_id);
struct session *session_find(const struct controller *controller, int32_t node_id);
void sessions_free(struct controller *controller);
void session_heartbeat(struct controller *controller, const struct node_heartbeat_request *request,
                       struct membership_answer *ret_answer);
/* A voter that carries an answer's clock back had not voted for another by then. */
void session_echo(struct controller *controller, const struct node_heartbeat_request *request);
/* How long ago a majority of the voters certainly followed this controller; -1: not known. Whoever
 * leads after it was elected later, and whatever it decides came later, too. */
int64_t session_proved_ms_ago(const struct controller *controller);
void session_timer_fired(struct timer *timer);
void session_timer_at(struct controller *controller, int64_t due_ms);
/* Two nodes with one id: the second is refused while the first is alive (Kafka's
 * ClusterControlManager.registerBroker). DUPLICATE_BROKER_REGISTRATION. */
enum error session_registration_check(struct controller *controller,
                                      const struct catalog_node *node);
/* For voters_options.away_ms; the context is the controller. */
int64_t session_away_ms(void *context, int32_t node_id);

/* ---- departures.c ---- */

void departures_begin(struct controller *controller);
/* The node was heard. */
void departure_forget(struct controller *controller, struct session *session);

/* ---- level.c ---- */

/* Raises the metadata level to the newest. */
void level_keep(struct controller *controller);
/* Whether a fenced node may serve: its release is not too old, and clients can be told where it is.
 * One that is too old is reported once. */
bool level_lets_serve(struct controller *controller, struct session *session,
                      const struct catalog_node *node,
                      const struct node_heartbeat_request *request);
/* Whether an unfenced node is still told that it is fenced. The nodes of a cluster without topics
 * start together, because a node places a topic's leaders only on nodes that it knows to serve. */
bool level_holds_start(struct controller *controller, struct session *session);

/* ---- defaults.c ---- */

/* Leadership begins. Notes the cluster's size before another node can register. */
void defaults_begin(struct controller *controller);
/* Once the cluster has three nodes, topics get replicas. */
void defaults_keep(struct controller *controller);
/* How many replicas every topic is to have, those from before included. 0: as each was made. */
int16_t defaults_factor_for_all(const struct controller *controller);
/* No move is planned: from when all topics have as many, each keeps what it is given. */
void defaults_look_for_end(struct controller *controller, int16_t factor);

/* ---- regrowth.c ---- */

/* Whether a survivor of a recovery may be about to register. No node is unfenced meanwhile: that
 * survivor's log may be the longest, and has to be there when leaders are chosen. */
bool regrowth_awaits_survivors(const struct controller *controller);
/* Removes the notes of topics that have their replicas back. */
void regrowth_keep(struct controller *controller);

/* ---- join.c ---- */

void join_start(struct controller *controller, struct membership_join *join);
void join_timer_fired(struct timer *timer);
/* Ends those that wait; one whose command is on its way ends with it. */
void joins_end(struct controller *controller, enum error error);

/* ---- moves.c ---- */

/* Plans anew if something has changed. */
void moves_keep(struct controller *controller);
/* A reassignment may have ended. May be called by a watcher. */
void moves_go_on(struct controller *controller);
/* Drops the moves that have not begun. */
void moves_forget(struct controller *controller);

/* ---- upkeep.c ---- */

/* Whether the quorum has it as a member, in whatever role. */
bool controller_has_member(const struct controller *controller, int32_t node_id);
void upkeep_begin(struct controller *controller);
void upkeep_end(struct controller *controller);
/* Looks again soon. */
void upkeep_soon(struct controller *controller);
void upkeep_timer_fired(struct timer *timer);

#endif
