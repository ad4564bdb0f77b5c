/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to a cluster. They are retried until default.api.timeout.ms has passed without an
 * answer, so a command waits for a broker that is still starting. */
#ifndef BROKER_TOOLS_ADMIN_H
#define BROKER_TOOLS_ADMIN_H

#include "tools/properties.h"
#include "transport/peer.h"
#include "wire/api_api_versions.h"
#include "wire/api_describe_configs.h"
#include "wire/api_metadata.h"
#include "wire/throttle.h"

#include <semaphore.h>

enum { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4, RESOURCE_GROUP = 32 };
enum {
    SOURCE_TOPIC = 1,
    SOURCE_BROKER = 2,
    SOURCE_ALL_BROKERS = 3,
    SOURCE_DEFAULT = 5,
    SOURCE_GROUP = 8
};

/* An address that was asked. */
struct admin_broker {
    struct admin_broker *next;
    const char *address, *host;
    uint16_t port;
    uint32_t lane;                                /* Selects its connection. */
    const struct api_versions_response *versions; /* NULL: the last attempt has failed. */
};

struct admin {
    struct tool *tool;
    struct login *login;
    char **brokers;
    uint32_t broker_count, attempt;
    int64_t timeout_ms, request_timeout_ms;
    int64_t retry_deadline_ms; /* 0: admin_retries has not begun to count. */
    struct admin_broker *asked;
    struct admin_broker *bootstrap; /* NULL: the next of `brokers` is tried. */
    struct admin_broker *last;      /* The broker of the last attempt. */
    struct admin_exchange *exchanges;
    struct admin_exchange *reused; /* Only after admin_open_stateful. */
    uint32_t last_lane;
    /* Why the last attempt has failed. */
    enum error error;
    bool is_refused; /* Another attempt would not help. */

    struct monitor *monitor;
    struct peers *peers;
    sem_t woken;
    _Atomic int64_t deadline_ms; /* The attempt ends then. */
    struct throttle throttle;    /* Of all brokers, inside the monitor. */
    /* Inside the monitor, about the broker `last`. */
    char reason[PEER_REASON_BYTES];
    struct failure refusal; /* A failed handshake that is not retried. */
};

/* Reads --bootstrap-server and --command-config. Connects at the first request. */
void admin_open(struct admin *admin, struct tool *tool);
/* The same with loaded properties. It takes over a finished `login`; NULL: that of the properties.
 */
void admin_open_with(struct admin *admin, struct properties *properties, struct login *login);
/* For requests that depend on their connection, as those about an open file do. It takes over the
 * finished login. The caller sets both timeouts, and gives admin_try an address. An idle connection
 * stays open, no failed attempt ends the process, and each attempt frees the last response. */
void admin_open_stateful(struct admin *admin, struct tool *tool, struct login *login,
                         const char *client_id);
/* The strings of all responses are freed too. */
void admin_close(struct admin *admin);

/* Sends to `address`, or with NULL to a bootstrap broker. Never returns NULL. */
void *admin_call(struct admin *admin, const char *address, enum api_key key, const void *request);

/* One attempt, which sends the request at most once. NULL: it failed, and `*ret_problem` says where
 * and why. A refused certificate or login ends the process. */
void *admin_try(struct admin *admin, const char *address, enum api_key key, const void *request,
                const char **ret_problem);

/* Frees the strings and bytes of the last response, for a command that reads much. */
void admin_release_last(struct admin *admin);

/* The newest version that the broker of the last response shares; -1 if there is none. */
int16_t admin_version(const struct admin *admin, enum api_key key);

/* The element of an array in the response to a request for one item. */
#define ADMIN_ONLY(admin, array) ((__typeof__(array))admin_only(admin, array, array##_count))
void *admin_only(const struct admin *admin, void *array, uint32_t count);

/* True after a pause, if the error code is retriable and there is time left. */
bool admin_retries(struct admin *admin, int16_t code);
void admin_pause(void);

/* The brokers, sorted by id, and with `with_topics` all topics, sorted by name. */
struct metadata_response *admin_metadata(struct admin *admin, bool with_topics);

/* HOST:PORT of a broker; NULL if the metadata does not list it. */
const char *admin_address(struct admin *admin, const struct metadata_response *metadata,
                          int32_t id);
const char *admin_join_address(struct admin *admin, struct slice host, int32_t port);

/* The settings of a topic, a broker or a group, sorted by name. The caller checks the error code.
 */
const struct describe_configs_response_describe_configs_result *
admin_configs(struct admin *admin, const char *address, int8_t type, struct slice name);

/* These find a topic, and the address of a partition's leader. NULL: there is none. */
const struct metadata_response_topic *admin_topic(const struct metadata_response *metadata,
                                                  struct slice name);
const char *admin_leader(struct admin *admin, const struct metadata_response *metadata,
                         struct slice name, int32_t partition);

enum { ADMIN_NO_LEADER = -2 };

/* The offset at a time of ListOffsets; -1 if there is none. ADMIN_NO_LEADER: there is no such
 * partition or leader. */
int64_t admin_offset(struct admin *admin, const struct metadata_response *metadata,
                     struct slice topic, int32_t partition, int64_t time);

/* The clock for timeouts. It stands still while a quota delays the command. */
int64_t admin_now_ms(struct admin *admin);

#endif
