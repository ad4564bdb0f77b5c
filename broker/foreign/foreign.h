/* SPDX-License-Identifier: Apache-2.0 */
/* A Kafka cluster as a client sees it, behind handle/ask/foreign.h. Inside the monitor.
 *
 *   client_request -> broker->caller: translations (exchange.h) -> options.link -> brokers
 *                     broker->catalog <- Metadata, DescribeConfigs
 *
 *   foreign_open -> started -> ... -> foreign_stop -> foreign_is_idle? -> foreign_free */
#ifndef BROKER_FOREIGN_FOREIGN_H
#define BROKER_FOREIGN_FOREIGN_H

#include "handle/ask/foreign.h"
#include "wire/call.h"

enum { FOREIGN_HOST_BYTES = 256 /* With the NUL. */ };

struct foreign_address {
    char host[FOREIGN_HOST_BYTES];
    uint16_t port;
};

struct foreign_options {
    struct executor *executor;
    struct caller *link; /* Sends a request as it is, to a broker's id or to an address. */
    const struct foreign_address *bootstrap; /* Asked again when no known broker answers. */
    uint32_t bootstrap_count;
    const char *transactional_id; /* Begins the transactional ids; NULL: "topicfs-mount". */
    /* Whether the user wants the topic left out. May be NULL. */
    bool (*hides_topic)(void *context, struct slice name);
    bool ignores_text;       /* The mount option `compat`: topicfs is treated as any Kafka. */
    bool lacks_api_versions; /* The user says that the brokers are older than Kafka 0.10. */
    bool keeps_cluster;      /* Another cluster at a bootstrap address counts as unreachable. */
    /* A line for `.errors` that belongs to no operation. `topic` may be null, and holds any bytes.
     * May be NULL. */
    void (*warn)(void *context, struct slice topic, enum error error, const char *line);
    int64_t start_timeout_ms;
    bool gives_up_early; /* The start fails sooner if every bootstrap address keeps failing. */
    /* Once, as a task: the brokers are known, or `reason` says why not. Not after foreign_stop. */
    void (*started)(void *context, enum error error, const char *reason);
    void *context;
};

struct foreign_cluster;

/* The options' pointers are borrowed until foreign_free. OUT_OF_MEMORY. */
enum error foreign_open(const struct foreign_options *options,
                        struct foreign_cluster **ret_cluster);

/* For fs and the client. Its `registry` is the owner's to set and to free. */
struct broker *foreign_broker(struct foreign_cluster *cluster);

/* The id that the cluster itself tells for a topic of the catalog. Zero: it tells none. */
struct uuid foreign_topic_id(struct broker *broker, struct slice name);

/* The level of a feature as the brokers last told it; 0: they did not name it. */
int16_t foreign_feature_level(struct broker *broker, const char *name);

/* For the link: the advertised address of a broker. False: it is not known. */
bool foreign_address_find(struct foreign_cluster *cluster, int32_t node_id,
                          struct foreign_address *ret_address);

/* From the link: a connection could not be made, or has ended. `node_id` is -1 for a bootstrap
 * address. A NULL `reason`: a connection was made. */
void foreign_link_report(struct foreign_cluster *cluster, int32_t node_id, const char *host,
                         uint16_t port, const char *reason);

/* From the link: the broker holds a connection for `ms`, after a response of `api`. */
struct api;
void foreign_link_throttle(struct foreign_cluster *cluster, int32_t node_id, const char *host,
                           uint16_t port, const struct api *api, int64_t ms);

/* Calls that are under way end soon, and new ones end with CLOSING. All three accept NULL. */
void foreign_stop(struct foreign_cluster *cluster);
bool foreign_is_idle(const struct foreign_cluster *cluster);
void foreign_free(struct foreign_cluster *cluster);

#endif
