/* SPDX-License-Identifier: Apache-2.0 */
/* Seeds that draw roles, listeners, values of authorizer.class.name and orders of start. A run is a
 * script: the founding, the rules are turned on, some nodes lose the key, and then all lose it. */
#ifndef TESTS_SIM_ACCESS_H
#define TESTS_SIM_ACCESS_H

#include "catalog/roles.h"
#include "sim/cluster_call.h"

enum { ACCESS_SEEDS = 30000, ACCESS_SEEDS_END = 40000, ACCESS_NODES = 5 };

#define ACCESS_TOPIC "early"

#define ACCESS_SITUATIONS(X)                                                                       \
    X(ACCESS_SEPARATE_CONTROLLER, "a first broker with logins joined a separate controller")       \
    X(ACCESS_REFUSED, "a broker with logins refused to start in a cluster in use")                 \
    X(ACCESS_FOLLOWED, "a broker with logins followed an empty key")                               \
    X(ACCESS_KEPT, "a node without logins kept the rules when no node had the key")                \
    X(ACCESS_CLOSED_ITSELF, "a node started again to enforce the rules")                           \
    X(ACCESS_HELD, "a node enforced them without the key")                                         \
    X(ACCESS_HELD_IN_LOCK_OUT, "it did so while the last key was empty")                           \
    X(ACCESS_HELD_IN_MINORITY, "it did so without a majority")

#define X(name, text) name,
enum access_situation { ACCESS_SITUATIONS(X) ACCESS_SITUATION_COUNT };
#undef X

/* What the daemon keeps in struct node_access. A process begins with zeros. */
struct access_follower {
    struct core_access options;
    enum enforcement_stance next;
    struct timer timer;
    struct catalog_watcher watcher;
    bool has_confirmed, awaits_nodes;
};

/* What the checks know of a node. They take none of it from the product's notes. */
struct access_history {
    uint32_t opened_life; /* 0: its port has never been open. */
    bool enforced;        /* In that life. */
    bool keeps_rules;     /* It has enforced, and has had no empty key since. */
    bool came_late;       /* Its first start came after the topic. */
    bool is_first;        /* A broker that founded, or served before the topic was asked for. */
    bool knows_denial;    /* This life began after the cluster had begun to deny by default. */
    bool is_bound;        /* It must enforce without the key while the keeper has that key. */
    bool stays_open;      /* A broker that was open after the founding, and never had the key. */
};

struct access_member {
    struct cluster_node *node;
    int16_t roles;
    bool has_logins, has_users;
    enum enforcement_stance key; /* ON, OFF or UNSET. It changes only while the node is down. */
    int64_t start_ms;            /* It starts no earlier. Afterwards, when it started. */
    bool is_slow;                /* Its next stall is a crash, after which it awaits the topic. */
    bool awaits_topic;           /* It stays down until the cluster is in use. */
    int64_t resume_ms;           /* The end of its stall; 0: it has none. */
    int64_t stall_events;        /* It stalls after so many events of its start; 0: never. */
    uint32_t own_restarts;       /* Of this process. */
    struct access_follower follower;
    struct access_history history;
};

struct guarding {
    struct cluster *cluster;
    struct access_member members[ACCESS_NODES];
    uint32_t count;               /* Of the members that take part so far. */
    struct access_member *keeper; /* It loses the key last. NULL: none is chosen yet. */
    bool locks_out;               /* The keeper's key is empty at times. */
    bool is_founding, is_calm;
    bool has_emptied; /* A broker has had an empty key. */
    bool denies;      /* The cluster certainly denies by default. */
    struct client_call call;
    struct timer tick;
    int64_t topic_ms; /* From then on a client asks for the topic. */
    bool has_asked;
    uint64_t starts;
};

static inline bool seed_has_access(uint64_t seed)
{
    return seed >= ACCESS_SEEDS && seed < ACCESS_SEEDS_END;
}

static inline bool access_is_broker(const struct access_member *member)
{
    return (member->roles & ROLES_CONTROLLER_ONLY) == 0;
}

#define access_for_each(member, all)                                                               \
    for (struct access_member * (member) = (all)->members;                                         \
         (member) < (all)->members + (all)->count; (member)++)

/* ---- access.c ---- */

/* The whole run. It starts the nodes itself, and they are down afterwards. */
void cluster_access_run(struct cluster *cluster);
bool cluster_access_reached_all(void);
void access_seen(enum access_situation situation, bool is_seen);
/* After each event of a node. It accepts a node of another scenario. */
void cluster_access_stepped(struct cluster_node *node);

/* ---- access_node.c ---- */

/* These two accept a node of another scenario. */
void cluster_access_configure(struct cluster_node *node);
void cluster_access_options(struct cluster_node *node, struct core_options *options);
/* After each event. It sets follower.next when the node must start again. */
void access_follow(struct access_member *member);

/* ---- access_checks.c ---- */

bool access_has_topic(const struct guarding *all);
/* Before each start. */
void access_check_start(struct guarding *all, struct access_member *member);
/* After each event. */
void access_check(struct guarding *all, struct access_member *member);
/* All nodes serve. These return what is still wrong with a node, or NULL. */
const char *access_founding_fault(const struct guarding *all, const struct access_member *member);
const char *access_controller_fault(const struct guarding *all, const struct access_member *member);
const char *access_removal_fault(const struct guarding *all, const struct access_member *member);
void access_founding_end(struct guarding *all);

#endif
