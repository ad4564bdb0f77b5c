/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that ShareFetch and ShareAcknowledge have in common: the checks of a request and of its
 * partitions, its acknowledgements, and the wait until they are stored. Inside the monitor. */
#ifndef BROKER_HANDLE_SHARE_EXCHANGE_H
#define BROKER_HANDLE_SHARE_EXCHANGE_H

#include "handle/request.h"
#include "share/acquire.h"
#include "share/session.h"

/* Acknowledgements that are not stored by then get COORDINATOR_NOT_AVAILABLE. They may still be
 * stored later. */
enum { SHARE_STORE_WAIT_MS = 15000 };

/* One partition, either with acknowledgements or to be fetched. */
struct share_part {
    struct share_waiter waiter;
    struct share_exchange *exchange;
    struct share_place place;
    enum error error;
    struct window_acknowledgement *acknowledgements; /* NULL in a part that is fetched. */
    uint32_t acknowledgement_count;
    struct share_acquired acquired;
    struct share_entry *entry; /* These two are of a part that is fetched. */
    struct share_part *next;
};

struct share_exchange {
    struct request *request;
    int32_t lock_duration_ms;
    struct share_part *acknowledged; /* In the order of the request. */
    uint32_t acknowledged_count;
    uint32_t storing_count;
    struct timer timer;
    void (*stored)(struct share_exchange *exchange);
};

/* NONE, or the error of the whole request. */
enum error share_exchange_check(const struct request *request, struct slice group_id,
                                struct slice member_id);

/* Makes room for so many parts with acknowledgements. False: out of memory. */
bool share_exchange_init(struct share_exchange *exchange, struct request *request,
                         uint32_t part_count);

/* Adds a part and returns its `count` acknowledgements, to be filled. NULL: out of memory. */
struct window_acknowledgement *share_exchange_add(struct share_exchange *exchange,
                                                  struct share_place place, uint32_t count);

/* Applies the acknowledgements of every part, and ends the session if `closes`. `stored` comes when
 * each part has its outcome, possibly from inside this call. */
void share_exchange_acknowledge(struct share_exchange *exchange, struct share_session *session,
                                bool may_renew, bool closes);

/* The partition, if the requester may read it and this node leads it. Not counted. */
enum error share_place_find(struct request *request, const struct share_place *place,
                            struct partition **ret_partition);

/* The nodes that a response names as leaders, each once. */
struct share_endpoint {
    int32_t node_id;
    struct slice host;
    int32_t port;
    struct slice rack;
};

enum { SHARE_ENDPOINTS_MAX = 16 }; /* A client asks for the metadata of further ones. */

struct share_endpoints {
    struct share_endpoint list[SHARE_ENDPOINTS_MAX];
    uint32_t count;
};

/* Sets the leader and its epoch if the part's error sends the client to another node: -1 when that
 * is not known. */
void share_part_hint(const struct share_part *part, struct share_endpoints *endpoints,
                     int32_t *ret_leader, int32_t *ret_leader_epoch);

#endif
