/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a partition on the source, and words the source's errors. Every comparison begins with new
 * metadata, because a Fetch before Kafka 3.1 names no topic id. */
#include "foreign/fetched.h"
#include "mirror/copy/copying.h"

enum {
    REFRESH_MS = 10000,
    /* A follower may fall out of sync, and only the leader knows that. All partitions ask at the
     * same moments, because each move begins a new fetch session. */
    FOLLOWER_MS = 5000
};

void route_release(struct copying *copying)
{
    if (copying->source == NULL)
        return;
    struct broker *source = copying->source->broker;
    client_backend(source)->refresh_stop(source, &copying->refresh);
    mirror_source_release(copying->source);
    copying->source = NULL;
    copying->is_refreshed = false;
}

void route_fail(struct copying *copying, enum error error)
{
    struct client_target target = client_to_leader(copying->source_id, copying->name.index);
    struct text link = {0};
    if (copying_reads_follower(copying))
        target = client_to_node(copying->replica.node_id);
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        copying_fail(copying, "the source denies access: the user of %s needs READ on the topic",
                     copying->feed->client);
    else if (error == ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT)
        copying_fail(copying,
                     "the source has messages of format 0 or 1 from offset %lld on, which cannot "
                     "be mirrored: delete them there, or wait until they expire",
                     (long long)copying->asked.fetch_offset);
    else if (error == ERROR_CORRUPT_MESSAGE)
        copying_fail(copying, "the source has a damaged batch at or behind offset %lld",
                     (long long)copying->asked.fetch_offset);
    else if ((error == ERROR_NETWORK || error == ERROR_REQUEST_TIMED_OUT ||
              error == ERROR_LEADER_NOT_AVAILABLE || error == ERROR_SASL_AUTHENTICATION_FAILED) &&
             client_trouble_add(copying->source->broker, &target, &link) && !link.failed)
        copying_fail(copying, "the source cannot be reached: %s", link.bytes);
    else
        copying_fail(copying, "the source does not serve the partition: %s", error_name(error));
    text_done(&link);
    copying->replica.node_id = copying->route.node_id;
}

void route_move(struct copying *copying, int32_t node_id)
{
    int64_t now_ms = copier_now_ms(copying->copier);
    puller_leave(copying);
    copying->replica.node_id = node_id;
    copying->replica.view = copying_reads_follower(copying)
                                ? fetch_view(copying->source->broker, node_id)
                                : copying->view;
    copying->replica.named_offset = copying->asked.fetch_offset;
    copying->replica.until_ms =
        (now_ms + FOLLOWER_MS / 2) / FOLLOWER_MS * FOLLOWER_MS + FOLLOWER_MS;
    if (copying->replica.view == 0 || copying->source->is_closed) {
        route_fail(copying, ERROR_LEADER_NOT_AVAILABLE);
        return;
    }
    puller_enter(copying);
}

static void refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct copying *copying = container_of(refresh, struct copying, refresh);
    if (refresh->subject == FOREIGN_TOPIC)
        copying->is_refreshed = error == ERROR_NONE;
    else
        copying->markers.has_settings = error == ERROR_NONE;
    if (error != ERROR_NONE)
        route_fail(copying, error);
    copying_step_soon(copying);
}

static bool source_take(struct copying *copying)
{
    struct failure failure = {0};
    if (copying->source != NULL && !copying->source->is_closed)
        return true;
    route_release(copying);
    copying->view = 0;
    enum error error = mirror_source_take(copying->copier->mirrors, copying->feed->client,
                                          copying->feed->cluster_id, &copying->source, &failure);
    if (error == ERROR_PENDING)
        copying_step_in(copying, COPYING_POLL_MS);
    else if (error != ERROR_NONE)
        copying_fail(copying, "%s", failure.where);
    return error == ERROR_NONE;
}

static void refresh_begin(struct copying *copying, enum foreign_subject subject)
{
    struct broker *source = copying->source->broker;
    if (copying->refresh.state != NULL)
        return;
    copying->refresh = (struct foreign_refresh){.subject = subject,
                                                .name = slice_of(copying->topic),
                                                .timeout_ms = REFRESH_MS,
                                                .done = refreshed};
    enum error error = client_backend(source)->refresh_start(source, &copying->refresh);
    if (error != ERROR_NONE)
        copying_fail_locally(copying, error);
}

static bool topic_check(struct copying *copying)
{
    const struct uuid *expected = &copying->mirrored.source_id;
    const struct catalog_topic *topic =
        catalog_topic_find(copying->source->broker->catalog, slice_of(copying->topic));
    if (topic == NULL) {
        copying_fail(copying, "the source has no topic of this name");
        return false;
    }
    if (!uuid_is_zero(expected) && !uuid_equals(expected, &topic->id)) {
        /* This node may still know the topic that a rewind has replaced. */
        if (fetch_topic_is_doubted(copying->source->broker, slice_of(copying->topic)))
            copying_fail(copying, "the source has not confirmed the topic's id yet");
        else
            copying_stop(copying, 0, "the topic was deleted on the source, and made anew");
        return false;
    }
    copying->source_id = topic->id;
    return true;
}

bool route_find(struct copying *copying)
{
    struct client_route route;
    if (!source_take(copying))
        return false;
    if (!copying->is_refreshed) {
        refresh_begin(copying, FOREIGN_TOPIC);
        return false;
    }
    if (!topic_check(copying) || adopted_is_spare(copying))
        return false;
    if (copying->markers.state == MARKERS_ASKED && !copying->markers.has_settings) {
        refresh_begin(copying, FOREIGN_TOPIC_CONFIG);
        return false;
    }
    struct broker *source = copying->source->broker;
    struct client_target target = client_to_leader(copying->source_id, copying->name.index);
    enum error error = client_target_find(source, &target, &route);
    if (error != ERROR_NONE) {
        route_fail(copying, error);
        return false;
    }
    uint64_t view = fetch_view(source, route.node_id);
    if (view != copying->view || route.leader_epoch != copying->route.leader_epoch)
        compare_again(copying, INT64_MAX);
    copying->view = copying->replica.view = view;
    copying->route = route;
    copying->replica.node_id = route.node_id;
    copying->asked.current_leader_epoch = route.leader_epoch;
    return copying_leads_epoch(copying, route.leader_epoch);
}
