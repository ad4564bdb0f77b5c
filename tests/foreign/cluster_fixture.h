/* SPDX-License-Identifier: Apache-2.0 */
/* A foreign cluster over a scripted link, on the simulator's clock. Three brokers answer what the
 * mirror needs: versions, metadata, coordinators, topics and settings. A test answers all else in
 * `serve`. Requests and responses pass through the real encoding, so a field that a version lacks
 * is lost. */
#ifndef TESTS_FOREIGN_CLUSTER_FIXTURE_H
#define TESTS_FOREIGN_CLUSTER_FIXTURE_H

#include "foreign/foreign.h"
#include "handle/ask/request.h"
#include "handle/broker.h"
#include "sim/simulated_executor.h"

enum { FAKE_BROKERS = 3, FAKE_TOPICS = 8, FAKE_KEYS = 128, FAKE_LATENCY_MS = 1 };

enum fake_release {
    KAFKA_0_9,
    KAFKA_0_10_0,
    KAFKA_0_10_2,
    KAFKA_0_11,
    KAFKA_2_1,
    KAFKA_2_8,
    KAFKA_NEWEST,
    TOPICFS
};

struct fake_topic {
    char name[64]; /* "": the slot is free. */
    struct uuid id;
    uint32_t partition_count;
    int32_t leader, leader_epoch; /* The same for every partition. */
    uint32_t replica_count;
    enum error error;
    char retention_ms[24], segment_ms[24]; /* The topic's settings; "": the default. */
};

struct fake_view {
    struct fake_topic topics[FAKE_TOPICS];
};

struct fake_broker {
    int32_t id;    /* The index plus 1. */
    uint16_t port; /* The first broker is at the bootstrap address. */
    const char *cluster_id;
    enum fake_release release;
    int16_t version_max[FAKE_KEYS]; /* -1: it lacks the API. */
    enum error refuses;             /* Every call ends with it, and is not sent. */
    bool hangs;                     /* Calls are sent and time out. */
    int32_t delay_ms;               /* Calls that begin now arrive so much later. */
    bool lags;                      /* It shows `view` in place of the cluster's. */
    bool lacks_controller;
    struct fake_view view;
    uint32_t requests;
};

struct cluster_fixture {
    struct simulated_executor *executor;
    struct foreign_options options; /* May be changed until cluster_fixture_open. */
    struct foreign_cluster *cluster;
    struct broker *broker;
    struct caller link;
    struct list calls;

    struct fake_broker brokers[FAKE_BROKERS];
    struct fake_view truth;
    uint32_t bulk_topics;   /* A list of all topics has so many more. */
    uint32_t name_refusals; /* So many CreateTopics find the name of a deleted topic taken. */
    int32_t controller_id, coordinator_id;
    enum error coordinator_error;
    int16_t transaction_version; /* The finalized feature. */
    int lost_answer_key;         /* The next such request is carried out, and ends with NETWORK. */

    /* Runs for each request that arrives, after the fixture's own answer is in `response`. It may
     * fill or change that, with memory from call->arena. An error ends the call with it; PENDING
     * leaves it unanswered until it times out or is cancelled. May be NULL. */
    enum error (*serve)(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response);
    void *context;

    uint32_t requests[FAKE_KEYS]; /* A count for each API below FAKE_KEYS. */
    int16_t versions[FAKE_KEYS];  /* The version of the last such request. */
    uint32_t request_count;
    bool has_started;
    enum error start_error;
    char start_reason[512];
    char warning[640]; /* The last one. */
};

/* cmocka's setup and teardown. The brokers are of KAFKA_NEWEST, and the cluster is not open yet. */
int cluster_fixture_setup(void **state);
int cluster_fixture_teardown(void **state);

/* Makes all brokers of that release, opens the cluster, and returns how its start ended. */
enum error cluster_fixture_open(struct cluster_fixture *f, enum fake_release release);
/* The same with the brokers as they are. */
enum error cluster_fixture_start(struct cluster_fixture *f);
/* Stops and frees the cluster; the teardown does so too. */
void cluster_fixture_close(struct cluster_fixture *f);

void fake_broker_install(struct fake_broker *broker, enum fake_release release);
/* The link's call: fills the response if the API is one that the fixture answers by itself. */
void fake_broker_serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                       const void *request, void *response);
/* The call's API, with the broker's half of a version that the schemas lack. */
struct api fake_api_of(const struct call *call);
/* Ends its calls with NETWORK, and tells the cluster that the connections are lost. */
void fake_broker_disconnect(struct cluster_fixture *f, struct fake_broker *broker);
/* From now on it shows the cluster as it is at this moment. */
void fake_broker_lag(struct cluster_fixture *f, struct fake_broker *broker);

/* Broker 1 leads it. The catalog knows it only after a refresh. */
struct fake_topic *fake_topic_add(struct cluster_fixture *f, const char *name, uint32_t partitions);
struct fake_topic *fake_topic_find(struct fake_view *view, struct slice name);

/* These run the simulation until the work has ended, within 10 s. `name` may be NULL. */
enum error cluster_fixture_refresh(struct cluster_fixture *f, enum foreign_subject subject,
                                   const char *name);
enum error cluster_fixture_run(struct cluster_fixture *f, struct client_request *request);

/* Adds a topic, and brings it into the catalog. */
const struct catalog_topic *cluster_fixture_topic(struct cluster_fixture *f, const char *name,
                                                  uint32_t partitions);

#endif
