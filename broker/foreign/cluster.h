/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a foreign cluster, and the calls between the files of this folder. */
#ifndef BROKER_FOREIGN_CLUSTER_H
#define BROKER_FOREIGN_CLUSTER_H

#include "base/table.h"
#include "foreign/exchange.h"
#include "handle/broker.h"
#include "wire/api_api_versions.h"
#include "wire/api_metadata.h"
#include "wire/throttle.h"

struct describe_configs_response_describe_configs_result;

/* A monotonic time long before the start. Differences to it do not overflow. */
#define FOREIGN_NEVER_MS (INT64_MIN / 2)

enum {
    FOREIGN_NODES_MAX = 4096,
    FOREIGN_TROUBLE_BYTES = 320,
    FOREIGN_VERSION_SLOTS = 128,
    FOREIGN_ASKING_VERSION = 4, /* ApiVersions 5 only adds a check that identity_send makes. */
    FOREIGN_FEATURES_MAX = 32,
    FOREIGN_FEATURE_BYTES = 64,
};

/* A broker, or a bootstrap address. */
struct foreign_node {
    UT_hash_handle hh;
    int32_t id; /* -1: a bootstrap address. */
    struct foreign_address address;
    struct foreign_cluster *cluster;
    uint32_t users;      /* Exchanges and questions that point to it. */
    uint64_t list_round; /* The last list of brokers that had it. */
    /* Another number after each lost connection. Answers of one view never go back in time. */
    uint64_t view;

    bool answers;                        /* It has answered since its last trouble. */
    char trouble[FOREIGN_TROUBLE_BYTES]; /* "": none. */
    int64_t failed_ms;
    /* 0: its last metadata named a controller. Otherwise it is the larger, the later it came. */
    uint64_t isolation;
    uint32_t unanswered; /* Requests on the shared connections, where none should wait. */
    int64_t silent_since_ms;
    struct throttle throttle; /* Of all its connections together. */

    /* versions.c */
    bool is_known; /* `versions` hold for the present connections. */
    bool is_asking;
    bool was_asked;
    bool offers_text;
    int16_t asking_version;
    struct {
        int16_t min, max;
    } versions[FOREIGN_VERSION_SLOTS];
    struct call question;
    union {
        struct api_versions_request versions;
        struct metadata_request identity;
    } body;
    struct list waiting; /* Exchanges that have not started. */
};

/* A topic of the catalog, or one that was deleted a short time ago. */
struct foreign_topic {
    UT_hash_handle hh;
    struct list wanted; /* In one of the two lists of struct foreign_metadata. */
    struct list buried; /* In cluster->buried while the catalog lacks it. */
    struct uuid id;     /* As the cluster says it. Zero: it says none. */
    bool is_made_up;    /* The catalog's id is not the cluster's. */
    bool is_denied;     /* The cluster no longer lets this user describe it. */
    uint64_t list_round;
    uint64_t listed_by; /* The view whose answer the catalog shows. */
    int64_t described_ms;
    int64_t changed_ms;
    /* Answers that contradict the catalog, since the last that agreed with it. */
    uint32_t strikes;
    int64_t first_strike_ms, last_strike_ms;
    int32_t struck_by_id; /* The last broker with such an answer; -1: none. */
    uint64_t struck_by;
    /* The last topic of this name that was deleted. */
    struct uuid deleted_id;
    int64_t deleted_ms;
    uint64_t missed_by; /* A view that has lacked it since; 0: none. */
    char name[];
};

struct foreign_refreshing {
    struct list link;
    struct foreign_cluster *cluster;
    struct foreign_refresh *refresh;
    struct timer deadline;
    struct task ending;
    enum error error;
    bool is_repeated; /* The cluster's answer was "not yet". */
};

struct foreign_metadata {
    struct call call;
    struct metadata_request body;
    struct arena arena; /* For the body. */
    struct timer timer;
    bool is_asking;
    bool lists_all;
    bool wants_all, wants_brokers;
    struct list waiting;    /* struct foreign_refreshing: for the next request, */
    struct list served;     /* for the request under way, */
    struct list confirming; /* and until `urgent` is empty. */
    struct list urgent;     /* struct foreign_topic: asked for at once, */
    struct list wanted;     /* or after a pause. */
    uint64_t view;          /* The view of the node that is being asked. */
    int64_t sent_ms, ended_ms;
    int64_t patience_ms;
    uint32_t failures; /* In a row. */
    uint32_t streak;   /* Requests in a row that no user waited for. */
    int64_t brokers_ms, topics_ms;
};

struct foreign_cluster {
    struct foreign foreign;
    struct broker broker;
    struct caller caller;
    struct foreign_options options;
    struct config_set *config;
    char *transactional_prefix;
    bool is_stopping;
    uint32_t busy; /* Calls and requests whose `done` is to come. */

    struct foreign_refresh start;
    struct timer start_timer; /* Runs while the brokers are asked whether they have text. */
    bool has_started;
    struct list
        early; /* Refreshes wait here for the start: no topic appears before is_topicfs holds. */

    struct foreign_node *nodes;     /* By id. */
    struct foreign_node *bootstrap; /* options.bootstrap_count of them. */
    uint64_t views;
    uint64_t informant; /* The view that gave the last metadata. */
    uint64_t node_round, isolations;
    int64_t answered_ms; /* The last answer of any node. */
    uint64_t salt;       /* Spreads mounts over the brokers. */
    int32_t controller_id;
    bool names_controller; /* Some answer has named one. Old brokers never do. */
    bool needs_controller; /* A broker has answered NOT_CONTROLLER, as those with ZooKeeper do. */
    bool has_identity;
    uint64_t identity; /* A hash of the cluster's id, which may be any text. */

    int64_t features_epoch;
    uint32_t feature_count;
    struct {
        char name[FOREIGN_FEATURE_BYTES];
        int16_t level;
    } features[FOREIGN_FEATURES_MAX];

    struct list exchanges;
    struct watches *watches;
    struct foreign_metadata metadata;
    struct foreign_topic *topics; /* By name. */
    struct list buried;           /* struct foreign_topic, the oldest first. */
    uint64_t topic_round;
    uint32_t made_up_count;
    struct foreign_coordinator *coordinators[2]; /* For groups, and for transactional ids. */
    struct foreign_settings *settings[2];        /* For topics, and for groups. */
    uint64_t settings_order;
};

static inline struct foreign_cluster *cluster_of(const struct broker *broker)
{
    return container_of(broker->foreign, struct foreign_cluster, foreign);
}

static inline int64_t cluster_now_ms(const struct foreign_cluster *cluster)
{
    return executor_monotonic_ms(cluster->broker.executor);
}

/* ---- cluster.c ---- */

/* Gives a line to options.warn. */
void cluster_warn(struct foreign_cluster *cluster, struct slice topic, enum error error,
                  const char *format, ...) __attribute__((format(printf, 4, 5)));
/* A broker has told its versions, or has failed to. */
void cluster_start_consider(struct foreign_cluster *cluster);
/* Whether an answer with this cluster id is from another cluster than the mirrored one. */
bool cluster_is_other(const struct foreign_cluster *cluster, struct slice cluster_id);
/* Mirrors the cluster with this id from now on. All that is known of another one is dropped. */
void cluster_adopt(struct foreign_cluster *cluster, struct slice cluster_id);

/* ---- nodes.c ---- */

enum error nodes_init(struct foreign_cluster *cluster);
void nodes_done(struct foreign_cluster *cluster);
struct foreign_node *node_find(struct foreign_cluster *cluster, int32_t id);
/* By id, or by address if the id is -1. */
struct foreign_node *node_at(struct foreign_cluster *cluster, int32_t id, const char *host,
                             uint16_t port);
/* Adds a broker or changes its address. MALFORMED, TOO_LARGE, OUT_OF_MEMORY. */
enum error node_learn(struct foreign_cluster *cluster, int32_t id, struct slice host, int32_t port);
/* Makes the catalog's nodes those of the answer. */
enum error nodes_take(struct foreign_cluster *cluster, const struct metadata_response *response);

struct node_choice {
    uint64_t preferred; /* A view that is taken unless another node is more likely to answer. */
    uint64_t required;  /* A view that is taken if it answers. */
    uint64_t avoided;   /* A view that is taken only if all others have trouble. */
    bool allows_bootstrap;
    bool needs_bootstrap;
};

/* The node that is most likely to answer; NULL: none is known. */
struct foreign_node *node_choose(struct foreign_cluster *cluster, struct node_choice choice);
bool node_is_troubled(const struct foreign_node *node);
bool node_is_silent(const struct foreign_node *node);
void node_call_init(struct foreign_node *node, struct call *call, struct caller *caller,
                    enum api_key key, enum call_channel channel, int64_t timeout_ms);
/* Starts a call on the link; node_call_ended follows in its `done`. */
void node_call_start(struct foreign_node *node, struct call *call);
void node_call_ended(struct foreign_node *node, const struct call *call);
/* The node's connections are gone, or are of no use. */
void node_lose(struct foreign_node *node, const char *reason);
bool node_trouble_add(const struct foreign_node *node, struct text *reason);
/* The same for the first few nodes that have trouble, unless it may be over. */
bool nodes_trouble_add(struct foreign_cluster *cluster, struct text *reason);

/* ---- versions.c ---- */

/* Unless it is being asked. exchanges_release follows. */
void versions_ask(struct foreign_node *node, enum call_channel channel);
int16_t node_version(const struct foreign_node *node, enum api_key key, int16_t most);

/* ---- exchange.c ---- */

extern const struct caller_ops exchange_caller_ops;
/* Starts the exchanges that wait for the node's versions, or ends them with the error. */
void exchanges_release(struct foreign_node *node, enum error error);
void exchanges_stop(struct foreign_cluster *cluster);

/* ---- refresh.c ---- */

void refreshes_release(struct foreign_cluster *cluster); /* Starts the early ones. */
enum error refresh_start(struct broker *broker, struct foreign_refresh *refresh);
void refresh_stop(struct broker *broker, struct foreign_refresh *refresh);
void refresh_soon(struct broker *broker, enum foreign_subject subject, struct slice name);
bool refresh_is_fresh(struct broker *broker, enum foreign_subject subject, struct slice name,
                      int64_t age_ms);
/* Takes it out of its list; `done` comes as a task. */
void refresh_end(struct foreign_refreshing *refreshing, enum error error);
void refreshes_end(struct list *list, enum error error);

/* ---- metadata.c ---- */

void metadata_init(struct foreign_cluster *cluster);
void metadata_stop(struct foreign_cluster *cluster);
void metadata_wait(struct foreign_cluster *cluster, struct foreign_refreshing *refreshing);
/* These ask after a pause, and once. `topic` may be NULL: the brokers only. */
void metadata_want(struct foreign_cluster *cluster, struct foreign_topic *topic);
void metadata_want_all(struct foreign_cluster *cluster);

/* Ends the pause before the next request. */
void metadata_hurry(struct foreign_cluster *cluster);
/* The `start` of its translation. */
void metadata_translate(struct exchange *exchange);

/* ---- topics.c ---- */

/* Where and when an answer was given. */
struct topic_source {
    int32_t node_id;
    uint64_t view; /* 0: its connection was lost meanwhile. */
    int64_t asked_ms;
    bool has_epochs;
};

struct foreign_topic *topic_find(struct foreign_cluster *cluster, struct slice name);
/* False for a name that no topic can have, or that the user wants left out. */
bool topic_is_mirrored(const struct foreign_cluster *cluster, struct slice name);
/* LEADER_NOT_AVAILABLE: the topic is not complete yet. Also the cluster's refusal, MALFORMED and
 * OUT_OF_MEMORY. */
enum error topic_take(struct foreign_cluster *cluster, const struct metadata_response_topic *answer,
                      const struct topic_source *source);
/* The same for a list of all topics. The only error is OUT_OF_MEMORY. */
enum error topics_take_all(struct foreign_cluster *cluster,
                           const struct metadata_response *response,
                           const struct topic_source *source);
/* This client has deleted the topic, or has made one with that id, which may be zero. */
void topic_note_deleted(struct foreign_cluster *cluster, struct slice name);
void topic_note_created(struct foreign_cluster *cluster, struct slice name, const struct uuid *id);
/* Whether a broker may still list a topic of this name that was deleted. */
bool topic_may_linger(struct foreign_cluster *cluster, struct slice name);
void topics_expire(struct foreign_cluster *cluster);
/* Removes every topic from the catalog, too. */
void topics_clear(struct foreign_cluster *cluster);

/* ---- coordinators.c ---- */

/* -1: not known. `ret_refusal` is NONE unless the cluster has just refused to tell. */
int32_t coordinator_find(struct foreign_cluster *cluster, const struct client_target *target,
                         enum error *ret_refusal);
/* Asks if it is not known, or if it is doubted. */
void coordinator_provide(struct foreign_cluster *cluster, const struct client_target *target,
                         bool is_doubted);
/* Cancels the requests under way, and forgets all coordinators. */
void coordinators_clear(struct foreign_cluster *cluster);

/* ---- settings.c ---- */

/* `refreshing` is NULL if no caller waits. */
enum error settings_ask(struct foreign_cluster *cluster, enum catalog_resource resource,
                        struct slice name, struct foreign_refreshing *refreshing);
int64_t settings_described_ms(struct foreign_cluster *cluster, enum catalog_resource resource,
                              struct slice name);
/* Mirrors the answer to a request that got `order` from ++cluster->settings_order as it was sent.
 */
enum error settings_take(struct foreign_cluster *cluster, enum catalog_resource resource,
                         struct slice name,
                         const struct describe_configs_response_describe_configs_result *result,
                         uint64_t order);
/* Cancels the requests under way, and forgets all settings. */
void settings_clear(struct foreign_cluster *cluster);

#endif
