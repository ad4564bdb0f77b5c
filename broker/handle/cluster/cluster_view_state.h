/* SPDX-License-Identifier: Apache-2.0 */
/* The view's parts, for its own files: cluster_view.c (partitions, events, counts, life) and
 * cluster_nodes.c (nodes). */
#ifndef BROKER_HANDLE_CLUSTER_VIEW_STATE_H
#define BROKER_HANDLE_CLUSTER_VIEW_STATE_H

#include "base/table.h"
#include "handle/cluster/cluster_events.h"
#include "handle/cluster/verdict.h"
#include "handle/links/bad_links.h"

struct known_node {
    int32_t id;
    struct catalog_node seen;
    bool registered; /* While the nodes are compared. */
    bool reported;
    struct cluster_node_report report;
    enum write_obstacle obstacle;
    bool is_self;
    struct verdict verdict;
    int64_t verdict_heard_ms; /* Monotonic. */
    struct link_peer link;
    struct link_complaints complaints; /* On the controller: from its last heartbeat. */
    int64_t complained_ms;
    int64_t cut_off_until_ms; /* On the controller: another node has passed that on. */
    enum disk_level disk;
    int64_t disk_since_ms;   /* Wall clock of the last change of `disk`; 0: none. */
    int64_t fenced_since_ms; /* Wall clock; -1: it is not. */
    uint32_t leaders, replicas;
    UT_hash_handle hh;
};

struct known_partition {
    int32_t leader;
    bool recovering;
    bool reassigning;
    enum { PARTITION_WELL, PARTITION_UNDER_REPLICATED, PARTITION_LEADERLESS } condition;
    int64_t since_ms; /* Wall clock; of the condition. */
};

struct known_topic {
    struct uuid id;
    UT_hash_handle hh;
    uint32_t partition_count;
    struct known_partition partitions[];
};

struct cluster_view {
    struct executor *executor;
    struct catalog *catalog;
    struct catalog_watcher watcher;
    struct list observers;
    struct cluster_events events;
    struct known_node *nodes;
    struct known_topic *topics;
    struct guess *guesses; /* See guesses.h. They hold until the catalog changes. */
    uint32_t unwell;       /* Known partitions that are not PARTITION_WELL. */
    bool trouble;          /* An event told of some: another tells when it is over. */
    /* See verdict.h. */
    int64_t verdict_lifetime_ms;
    int64_t clock_ahead_ms;
    bool clock_is_wrong;
    struct link_watch link_watch;
    struct link_judgement link_judgement;
    /* Of the command being applied. */
    bool nodes_changed;
    uint32_t leaders_moved, leaders_lost;
    uint32_t partition_events;
    /* As of counted_index. */
    int64_t counted_index;
    uint32_t offline, under_replicated;
    bool has_eligible;
};

/* ---- cluster_view.c ---- */

/* Tells the observers, and keeps the text as an event. */
void view_happened(struct cluster_view *view, struct cluster_happening *happening,
                   const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Counts leaders and replicas again when the catalog has changed since. */
void view_count(struct cluster_view *view);

/* ---- cluster_nodes.c ---- */

struct known_node *view_node_find(const struct cluster_view *view, int32_t id);

/* NULL: out of memory. */
struct known_node *view_node_make(struct cluster_view *view, const struct catalog_node *seen);

/* After a command that changed nodes: an event for each change. */
void view_nodes_compare(struct cluster_view *view);

void view_nodes_free(struct cluster_view *view);

/* The first event of a command says how many leaders moved by it. */
void view_leaders_told(struct cluster_view *view);

#endif
