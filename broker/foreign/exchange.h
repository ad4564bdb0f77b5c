/* SPDX-License-Identifier: Apache-2.0 */
/* One call of the client on its way to a broker. The client speaks as to a node of this release. A
 * translation turns that into requests which the broker has, and their responses into the response
 * that the client expects. Inside the monitor.
 *
 *   call_start -> the broker's versions are known -> translation.start -> exchange_send ...
 *                                                     -> exchange_pass, or exchange_end -> done
 *
 * Exchanges with one broker start in the order of their calls. */
#ifndef BROKER_FOREIGN_EXCHANGE_H
#define BROKER_FOREIGN_EXCHANGE_H

#include "foreign/foreign.h"

struct exchange {
    struct foreign_cluster *cluster;
    struct broker *broker;
    /* The client's call: its api, version, body, node_id and channel. The body is sent again after
     * a failure, perhaps to a broker with other versions, so a translation changes only a copy. */
    struct call *asked;
    struct arena arena; /* For such copies and for `state`. It ends with the exchange. */
    void *state;        /* The translation's own. */
    uint32_t lane;      /* For the requests that are sent from now on; see struct call. */
};

struct translation {
    enum api_key key;
    /* NULL: the body is sent as it is, in the newest common version up to the client's. */
    void (*start)(struct exchange *exchange);
    int16_t version_min; /* Without `start`: older versions cannot say the same. */
    /* Once for each started exchange, however it ends: stops the translation's own waits. May be
     * NULL. */
    void (*ended)(struct exchange *exchange);
    bool goes_to_controller; /* Unless the brokers forward it. */
};

/* Each table ends with TRANSLATIONS_END. A call without a row ends with UNSUPPORTED_VERSION. */
#define TRANSLATIONS_END                                                                           \
    {                                                                                              \
        .version_min = -1                                                                          \
    }
extern const struct translation admin_translations[], fetch_translations[], group_translations[],
    produce_translations[], text_translations[];

/* The newest version up to `most` that both sides have; -1: there is none. */
int16_t exchange_version(const struct exchange *exchange, enum api_key key, int16_t most);

/* The level of one of the cluster's finalized features, such as "transaction.version"; 0: none. */
int16_t exchange_feature(const struct exchange *exchange, const char *name);

/* Until the exchange ends by itself with REQUEST_TIMED_OUT. */
int64_t exchange_time_left_ms(const struct exchange *exchange);

/* Sends a request to the exchange's broker; several may be under way. `body` lives until the
 * exchange ends, and so does `sent`, whose `response` is set. `answered` does not come after the
 * end. A failure of the link or of memory, or a version of -1, ends the exchange instead. */
void exchange_send(struct exchange *exchange, enum api_key key, int16_t version, const void *body,
                   void (*answered)(struct exchange *exchange, struct call *sent));

/* The same for a request to another broker, in the newest common version up to `version`. */
void exchange_send_to(struct exchange *exchange, int32_t node_id, enum api_key key, int16_t version,
                      const void *body,
                      void (*answered)(struct exchange *exchange, struct call *sent));

/* Ends the exchange with that response, which has the client's API and may have been changed.
 * Additions to it are allocated in sent->arena. It may be given as `answered`. */
void exchange_pass(struct exchange *exchange, struct call *sent);

/* Makes the client's response, with its defaults, in asked->arena. With `sent`, which may be NULL,
 * it may point into that call's response and frame. */
void *exchange_response(struct exchange *exchange, struct call *sent);

/* With NONE after exchange_response; otherwise an error of struct call. Requests that are under way
 * are cancelled. The exchange lives until `ended`, which comes as a task. Until then further
 * calls that would send or end do nothing. */
void exchange_end(struct exchange *exchange, enum error error);

/* Brokers before Kafka 2.8 have no topic ids, so the catalog's may be made up. */
bool exchange_has_topic_ids(const struct exchange *exchange);

#endif
