/* SPDX-License-Identifier: Apache-2.0 */
/* One timer a loop, set for the connection that may be read first. */
#include "net/mute.h"

#include "net/order.h"

enum { STEP_MS = 10 }; /* Those that are due at nearly the same time go on together. */

static void mutes_fired(uv_timer_t *timer);

static void timer_set(struct io_loop *loop, int64_t due_ms)
{
    int64_t left_ms = due_ms - loop_now_ms(loop);
    loop->unmute_ms = due_ms;
    (void)uv_timer_start(&loop->unmute, mutes_fired,
                         (uint64_t)(left_ms > STEP_MS ? left_ms : STEP_MS), 0);
}

static void mutes_fired(uv_timer_t *timer)
{
    struct io_loop *loop = timer->data;
    int64_t now_ms = loop_now_ms(loop);
    int64_t next_ms = INT64_MAX;
    list_each_safe(struct connection, connection, &loop->muted, muted) {
        if (connection->muted_until_ms > now_ms) {
            if (connection->muted_until_ms < next_ms)
                next_ms = connection->muted_until_ms;
            continue;
        }
        connection_mute_end(connection);
        connection->active_ms = now_ms; /* It could not ask for anything. */
        connection_flush_later(connection);
        order_release(connection); /* A request may wait for the verdict on its user. */
    }
    if (next_ms != INT64_MAX && !uv_is_active((uv_handle_t *)timer)) /* Else it fires at once. */
        timer_set(loop, next_ms);
    loop_settle(loop);
}

void connection_mute(struct connection *connection, int64_t ms)
{
    struct io_loop *loop = connection->loop;
    int64_t until_ms = loop_now_ms(loop) + ms;
    if (connection->state == CONNECTION_CLOSED || until_ms <= connection->muted_until_ms)
        return;
    connection->muted_until_ms = until_ms;
    if (list_empty(&connection->muted))
        list_push(&loop->muted, &connection->muted);
    if (!uv_is_active((uv_handle_t *)&loop->unmute) || until_ms < loop->unmute_ms)
        timer_set(loop, until_ms);
}

void connection_mute_briefly(struct connection *connection)
{
    connection_mute(connection, 1);
    (void)uv_timer_start(&connection->loop->unmute, mutes_fired, 1, 0);
}

void connection_mute_end(struct connection *connection)
{
    connection->muted_until_ms = 0;
    list_remove(&connection->muted);
}
