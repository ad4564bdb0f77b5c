/* SPDX-License-Identifier: Apache-2.0 */
/* Holds a client's requests back while the broker does not read their connection. The rule is in
 * wire/throttle.h. */
#include "transport/state.h"

static void resume_fired(struct timer *timer)
{
    stream_pump(container_of(timer, struct link, resume)->stream);
}

void link_throttle_take(struct link *link, const struct api *api, int16_t version,
                        const void *response)
{
    struct peers *peers = link->peers;
    const struct peer_node *node = link->node;
    int64_t ms = peers_are_clients(peers) ? throttle_asked_ms(api, version, response) : 0;
    int64_t now_ms = peers_now_ms(peers);
    if (ms == 0)
        return;
    throttle_add(&link->throttle, now_ms, ms);
    link->resume.fire = resume_fired;
    peers_timer_start(peers, &link->resume, throttle_left_ms(&link->throttle, now_ms));
    if (peers->options.client.throttled == NULL)
        return;
    monitor_enter(peers->monitor);
    peers->options.client.throttled(peers->options.context, node->node_id, node->host, node->port,
                                    api, ms);
    monitor_leave(peers->monitor);
}

void link_throttle_end(struct link *link)
{
    throttle_end(&link->throttle, peers_now_ms(link->peers));
    peers_timer_stop(link->peers, &link->resume);
}

bool link_is_throttled(const struct link *link)
{
    return timer_running(&link->resume);
}

void outbound_deadline_start(struct outbound *outbound)
{
    struct link *link = outbound->owner;
    outbound->throttled_ms = throttle_spent_ms(&link->throttle, peers_now_ms(link->peers));
    peers_timer_start(link->peers, &outbound->deadline, outbound->timeout_ms);
}

bool outbound_deadline_postpone(struct outbound *outbound)
{
    struct link *link = outbound->owner;
    int64_t ms = link->throttle.total_ms - outbound->throttled_ms;
    if (ms <= 0)
        return false;
    outbound->throttled_ms = link->throttle.total_ms;
    peers_timer_start(link->peers, &outbound->deadline, ms);
    return true;
}
