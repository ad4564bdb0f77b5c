/* SPDX-License-Identifier: Apache-2.0 */
/* What request handlers may reach: the node's parts, put together by daemon (or by a test) and
 * owned by it. */
#ifndef BROKER_HANDLE_BROKER_H
#define BROKER_HANDLE_BROKER_H

#include "base/cluster_name.h"
#include "base/executor.h"
#include "base/latency.h"
#include "base/shortage.h"
#include "catalog/catalog.h"
#include "handle/cluster/cluster_cause.h"
#include "handle/cluster/disk_level.h"
#include "handle/cluster/naming.h"
#include "handle/cluster/token_ids.h"
#include "partition/partition.h"

struct access;
struct arena;
struct audit;
struct backup_service;
struct caller;
struct catch_up;
struct clock_state;
struct cluster_view;
struct fetch_sessions;
struct files_service;
struct foreign;
struct formation;
struct group_coordinator;
struct membership;
struct page_history;
struct peer_doorkeeper;
struct producer_ids;
struct quorum_describe;
struct quotas;
struct registry;
struct replica_sessions;
struct request;
struct roster;
struct share_leader;
struct share_state;
struct token_listener;
struct transaction_coordinator;
struct write_checks;

/* What the node measures the time of, for its metrics. */
enum timed {
    TIMED_PRODUCE, /* These three: requests of clients, from decoded to answered. */
    TIMED_FETCH,
    TIMED_REQUEST, /* Any other. */
    TIMED_FILE_READ,
    TIMED_FILE_WRITE,
    TIMED_FILE_SYNC,
    TIMED_FILE_OTHER,
    TIMED_REGISTRY, /* A request of the schema registry's REST API. */
    TIMED_KINDS
};

struct broker {
    struct executor *executor;
    struct storage *storage;
    struct catalog *catalog;
    struct partition_table *partitions;
    struct group_coordinator *groups;
    struct transaction_coordinator *transactions; /* handle/transactions/coordination.h */
    struct share_state *share_state;              /* handle/share/share_state.h */
    struct access *access;                        /* handle/security/access.h; NULL: everybody may
                                                     do everything. */
    struct audit *audit;                          /* handle/security/audit.h; NULL: none is kept. */
    struct write_checks *write_checks;            /* handle/records/write_checks.h; NULL: none. */
    struct quotas *quotas;                        /* handle/security/quotas.h */
    struct roster *roster;                        /* handle/clients/roster.h; NULL: none is kept. */
    struct fetch_sessions *fetch_sessions;        /* handle/fetch_session.h */
    struct replica_sessions *replica_sessions;    /* handle/replica_session.h; NULL: no replicas. */
    struct registry *registry;                    /* registry/registry.h */
    struct share_leader *share_leader;            /* share/leader.h; NULL: no share groups. */
    struct foreign *foreign;                      /* handle/ask/foreign.h; NULL: a node. */
    struct backup_service *backup;  /* handle/cluster/backup_service.h; NULL: no bucket. */
    struct mirror_service *mirrors; /* handle/cluster/mirror_service.h; NULL: none. */
    struct files_service *files;    /* handle/cluster/files_request.h; NULL: not served now. */
    /* Carries out an admitted SetAside request: aside/service.h. NULL: this is no node. */
    void (*set_aside)(struct request *request);
    struct producer_ids *producer_ids; /* handle/producer_ids.h; made by broker_follow_catalog. */
    /* The node's configuration in force: static, and over it what was altered while running. Given
     * by the owner as the static one; broker_follow_catalog keeps it up to date. */
    const struct config_set *config;
    const struct config_set *static_config; /* While the catalog is followed. */
    const char *data_directory;             /* Absolute path, for DescribeLogDirs. */
    /* Tells the operator that a key with config_row.no_effect was set, on "orders" or on a node's
     * id. NULL: nobody listens. */
    void (*config_without_effect)(const struct config_row *row, struct slice resource_name);
    /* `config` is another now. NULL: nobody listens. */
    void (*config_changed)(const struct broker *broker);
    size_t decompressed_bytes_max; /* For one produced batch; 0: CODEC_DECOMPRESSED_BYTES_MAX. */
    int32_t node_id;
    struct cluster_name cluster_name;
    /* Who leads the metadata quorum, -1: nobody known. NULL: this node. */
    int32_t (*controller_id)(const struct broker *broker);
    void *controller_context;
    /* Of a node in a cluster; each NULL in a cluster of one. */
    struct cluster_standing (*standing)(const struct broker *broker);
    struct caller *caller;         /* wire/call.h: to other nodes. */
    struct catch_up *catch_up;     /* handle/topics/catch_up.h */
    struct membership *membership; /* handle/nodes/membership.h: this node's controller. */
    struct formation
        *formation; /* The same header: while the daemon knows more than the catalog. */
    struct cluster_view *cluster_view; /* handle/cluster_view.h; there in a cluster of one too. */
    uint32_t partitions_pending;       /* Proposed by this node and not made or refused yet. */
    struct quorum_describe *quorum_describe; /* handle/quorum_describe.h; NULL: a quorum of this
                                                node. */
    struct peer_doorkeeper *doorkeeper;      /* handle/nodes/peer_door.h; NULL: no other nodes. */
    const struct request *handling;          /* Whose handler runs at this moment; NULL: none. */
    bool stopping;
    uint32_t page_waiters; /* Threads in page/remote.c; the core outlives their requests. */
    struct page_history
        *history; /* page/history.h. NULL: none is kept, and history_copy is NULL too. */
    /* Copies series into the arena. A null slice: out of memory. */
    struct slice (*history_copy)(struct page_history *history, const int64_t *keys, uint32_t count,
                                 struct arena *arena);
    bool has_crashed;           /* Its last run did not stop cleanly. */
    bool only_reads;            /* It started without a majority: daemon/core_reading.c. */
    struct produce *produces;   /* With more to append than is done in one go: produce.c. */
    struct list proposals;      /* On their way for requests: handle/proposal.h. */
    struct list batcher_queues; /* The shared ones of handle/ask/batcher.h. */
    bool offsets_topic_pending; /* __consumer_offsets is being made. */
    bool transactions_topic_pending;
    bool share_topic_pending;
    bool audit_topic_pending;
    const char *certificate_listener; /* Whose certificate ends first; NULL: no listener has TLS. */
    int64_t certificate_ends_ms;
    const struct token_listener *token_listeners; /* The listeners that take OAuth tokens. */
    uint32_t token_listener_count;
    struct naming naming;
    struct token_ids tokens;
    int64_t retiring_since_ms; /* Wall clock; only with tokens.retiring. */
    struct shortage_watch shortages[SHORTAGE_KINDS];
    const struct clock_state *clock; /* handle/cluster/clock_state.h; NULL: none is kept. */
    struct disk_dated own_disk;
    const char *no_mount;   /* Why a wanted mount is missing, and what helps; NULL: it is not. */
    bool no_mount_is_fault; /* False in a container that was given no device: health stays "ok". */
    bool has_set_aside;     /* The directory set-aside holds something: log/set_aside.h. */
    /* For the answers to users who do not exist, where there is no token; made by the first. */
    uint8_t login_secret[32];
    bool login_secret_made;
    struct hashing *hashing;               /* secure/hashing.h; NULL: it has no bound. */
    struct list logins;                    /* The watched ones: handle/security/login.h. */
    struct latency latencies[TIMED_KINDS]; /* Any thread. */
};

int32_t broker_controller_id(const struct broker *broker);

/* The controller as clients are told it. They cannot reach a node that is no broker, so this node
 * stands in for it: every node takes requests for the controller. */
int32_t broker_controller_for_clients(const struct broker *broker);

/* The cluster's id as clients and users see it. */
struct cluster_name broker_cluster_id(const struct broker *broker);

/* The min.insync.replicas that this node applies to a topic's own configuration. */
int32_t broker_min_insync_replicas(const struct broker *broker, const struct config_set *topic);

/* Effective topic configuration as a partition wants it. `topic` may be NULL (node defaults). */
struct partition_config broker_partition_config(const struct broker *broker,
                                                const struct config_set *topic);

/* The compaction of logs (log.cleaner.*) as `config` has it. */
struct partition_cleaner_options broker_cleaner_options(const struct config_set *config);

/* Whether a topic's list of throttled replicas (`key`: leader. or follower.replication.throttled.
 * replicas; "*", or "PARTITION:NODE" of each) names this node's of the partition. */
bool broker_replica_throttled(const struct broker *broker, const char *topic, int32_t index,
                              const char *key);

/* Whether balancing brings the partition here, and producers do not wait for this replica yet. */
bool broker_replica_arrives(const struct broker *broker, const char *topic, int32_t index);

/* Keeps the partition table what the catalog says (topics made and deleted, configurations changed)
 * and broker->config what is in force. Stop it once no request is in flight. */
struct broker_follower;
enum error broker_follow_catalog(struct broker *broker, struct broker_follower **ret_follower);
void broker_follow_stop(struct broker_follower *follower);

#endif
