/* SPDX-License-Identifier: Apache-2.0 */
/* The acknowledgements of one partition count together or not at all. Partitions are independent.
 */
#include "handle/share/share_exchange.h"

#include "base/assertion.h"
#include "handle/groups/group_catalog.h"
#include "handle/records/leader_hint.h"
#include "handle/security/access.h"

enum error share_exchange_check(const struct request *request, struct slice group_id,
                                struct slice member_id)
{
    const struct broker *broker = request->broker;
    if (broker->share_leader == NULL)
        return ERROR_UNSUPPORTED_VERSION;
    if (slice_is_null(group_id) || member_id.size == 0 ||
        member_id.size > SHARE_MEMBER_ID_BYTES_MAX)
        return ERROR_INVALID_REQUEST;
    return broker->share_leader->is_stopped ? ERROR_SHARE_SESSION_NOT_FOUND : ERROR_NONE;
}

bool share_exchange_init(struct share_exchange *exchange, struct request *request,
                         uint32_t part_count)
{
    exchange->request = request;
    request->handler_state = exchange;
    exchange->acknowledged =
        arena_allocate_array(&request->arena, part_count, sizeof *exchange->acknowledged);
    return exchange->acknowledged != NULL;
}

struct window_acknowledgement *share_exchange_add(struct share_exchange *exchange,
                                                  struct share_place place, uint32_t count)
{
    struct share_part *part = &exchange->acknowledged[exchange->acknowledged_count++];
    part->exchange = exchange;
    part->place = place;
    part->acknowledgement_count = count;
    part->acknowledgements =
        arena_allocate_array(&exchange->request->arena, count, sizeof *part->acknowledgements);
    return part->acknowledgements;
}

enum error share_place_find(struct request *request, const struct share_place *place,
                            struct partition **ret_partition)
{
    struct broker *broker = request->broker;
    const struct catalog_topic *topic = catalog_topic_find_id(broker->catalog, &place->topic_id);
    if (topic == NULL)
        return ERROR_UNKNOWN_TOPIC_ID;
    if (!access_allowed(request, ACL_TOPIC, slice_of(topic->name)))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    *ret_partition =
        partition_table_find_id(broker->partitions, &place->topic_id, place->partition);
    if (*ret_partition == NULL)
        return leader_hint_absent(broker, topic, place->partition);
    return partition_check_leader(*ret_partition, -1);
}

void share_part_hint(const struct share_part *part, struct share_endpoints *endpoints,
                     int32_t *ret_leader, int32_t *ret_leader_epoch)
{
    struct request *request = part->exchange->request;
    const struct broker *broker = request->broker;
    if (error_to_kafka(part->error) != error_to_kafka(ERROR_NOT_LEADER_OR_FOLLOWER))
        return;
    if (!leader_hint(broker, catalog_topic_find_id(broker->catalog, &part->place.topic_id),
                     part->place.partition, part->error, ret_leader, ret_leader_epoch) ||
        *ret_leader < 0) {
        *ret_leader = *ret_leader_epoch = -1;
        return;
    }
    for (uint32_t i = 0; i < endpoints->count; i++) {
        if (endpoints->list[i].node_id == *ret_leader)
            return;
    }
    if (endpoints->count == SHARE_ENDPOINTS_MAX)
        return;
    struct share_endpoint *endpoint = &endpoints->list[endpoints->count];
    endpoint->node_id = *ret_leader;
    endpoints->count += leader_hint_endpoint(request, *ret_leader, &endpoint->host, &endpoint->port,
                                             &endpoint->rack);
}

/* ---- acknowledgements ---- */

static void storing_end(struct share_exchange *exchange)
{
    struct request *request = exchange->request;
    executor_timer_stop(request->broker->executor, &exchange->timer);
    request->cancel = NULL;
    for (uint32_t i = 0; i < exchange->acknowledged_count; i++) {
        struct share_part *part = &exchange->acknowledged[i];
        if (part->waiter.share != NULL)
            part->error = ERROR_COORDINATOR_NOT_AVAILABLE;
        share_waiter_end(&part->waiter);
    }
    exchange->stored(exchange);
}

static void storing_cancel(struct request *request)
{
    storing_end(request->handler_state);
}

static void storing_timed_out(struct timer *timer)
{
    storing_end(container_of(timer, struct share_exchange, timer));
}

static void part_stored(struct share_waiter *waiter)
{
    struct share_part *part = container_of(waiter, struct share_part, waiter);
    part->error = waiter->error;
    ASSERT(part->exchange->storing_count > 0);
    if (--part->exchange->storing_count == 0)
        storing_end(part->exchange);
}

static enum error part_acknowledge(struct share_part *part, struct share_session *session,
                                   bool may_renew)
{
    struct partition *partition;
    struct share_partition *share;
    enum error error = share_place_find(part->exchange->request, &part->place, &partition);
    if (error != ERROR_UNKNOWN_TOPIC_ID &&
        !window_acknowledgements_valid(part->acknowledgements, part->acknowledgement_count,
                                       may_renew))
        return ERROR_INVALID_REQUEST;
    if (error == ERROR_NONE)
        error = share_partition_find(session->leader, session->group_id, partition, false, &share);
    if (error != ERROR_NONE || part->acknowledgement_count == 0)
        return error;
    if (share == NULL)
        return share_session_entry(session, &part->place) != NULL
                   ? ERROR_INVALID_RECORD_STATE
                   : ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    /* Each listing of a partition walks its window, so a request may have only one. */
    if (share->acknowledged_by == session->owner &&
        share->acknowledged_in == session->exchange_count)
        return ERROR_INVALID_REQUEST;
    share->acknowledged_by = session->owner;
    share->acknowledged_in = session->exchange_count;
    part->waiter.wake = part_stored;
    return share_waiter_acknowledge(&part->waiter, share, session->owner, part->acknowledgements,
                                    part->acknowledgement_count);
}

void share_exchange_acknowledge(struct share_exchange *exchange, struct share_session *session,
                                bool may_renew, bool closes)
{
    struct request *request = exchange->request;
    struct share_settings settings;
    broker_share_settings(request->broker, session->group_id, &settings);
    exchange->lock_duration_ms = settings.lock_duration_ms;
    session->exchange_count++;
    for (uint32_t i = 0; i < exchange->acknowledged_count; i++) {
        struct share_part *part = &exchange->acknowledged[i];
        part->error = part_acknowledge(part, session, may_renew);
        exchange->storing_count += part->waiter.share != NULL;
    }
    if (closes)
        share_session_end(session);
    if (exchange->storing_count == 0) {
        exchange->stored(exchange);
        return;
    }
    request->cancel = storing_cancel;
    exchange->timer.fire = storing_timed_out;
    executor_timer_start(request->broker->executor, &exchange->timer, SHARE_STORE_WAIT_MS);
}
