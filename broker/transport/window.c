/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a client's connection while the broker does not read it, as during a throttle.
 *
 * TCP_USER_TIMEOUT also counts the time at a closed window, although the broker's system answers
 * each probe. So the option is off while bytes wait in the socket, and a timer takes its place: the
 * link fails if that system has answered nothing for so long. */
#include "transport/state.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <string.h>

enum {
    CHECKS_PER_TIMEOUT = 10,
    LOST_PROBES_MIN = 2 /* Probes come further and further apart, so one may be lost. */
};

static void timeout_set(const struct stream *stream, int ms)
{
    /* It fails only if the connection has ended, which the next read tells. */
    (void)setsockopt(stream->descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
}

static bool is_unanswered(const struct link *link)
{
    const struct stream *stream = link->stream;
    struct tcp_info info;
    socklen_t size = sizeof info;
    return peers_now_ms(link->peers) - stream->watched_ms >= stream->user_timeout_ms &&
           getsockopt(stream->descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
           info.tcpi_last_ack_recv >= (uint32_t)stream->user_timeout_ms &&
           (info.tcpi_unacked > 0 || info.tcpi_probes >= LOST_PROBES_MIN);
}

static void check_due(struct timer *timer)
{
    struct link *link = container_of(timer, struct link, window_check);
    const struct stream *stream = link->stream;
    if (stream_delivered(stream) == stream->sent_bytes) {
        timeout_set(stream, stream->user_timeout_ms);
        return;
    }
    peers_timer_start(link->peers, timer, stream->user_timeout_ms / CHECKS_PER_TIMEOUT);
    if (is_unanswered(link))
        link_failed(link, strerror(ETIMEDOUT));
}

void window_watch(struct link *link)
{
    struct stream *stream = link->stream;
    socklen_t size = sizeof stream->user_timeout_ms;
    if (!peers_are_clients(link->peers) || timer_running(&link->window_check) ||
        getsockopt(stream->descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &stream->user_timeout_ms,
                   &size) != 0 ||
        stream->user_timeout_ms == 0)
        return;
    timeout_set(stream, 0);
    stream->watched_ms = peers_now_ms(link->peers);
    link->window_check.fire = check_due;
    peers_timer_start(link->peers, &link->window_check,
                      stream->user_timeout_ms / CHECKS_PER_TIMEOUT);
}

/* The option also keeps a closed socket from delivering its bytes much later. */
void window_unwatch(struct link *link)
{
    if (timer_running(&link->window_check))
        timeout_set(link->stream, link->stream->user_timeout_ms);
    peers_timer_stop(link->peers, &link->window_check);
}
