/* SPDX-License-Identifier: Apache-2.0 */
/* One timer a loop asks the kernel about the watched sockets. So an answer costs no system call. */
#include "net/arrival.h"

#include "net/tcp_progress.h"

enum { LOOK_MS = 500 };

/* False: no answer is left to wait for. */
static bool look(struct connection *connection)
{
    struct net *net = connection->loop->net;
    struct tcp_progress tcp = tcp_progress_of(connection->descriptor);
    bool was_late = connection->is_late;
    bool is_behind = tcp.acknowledged_bytes < connection->due_bytes || tcp.is_resending;
    connection->is_late = tcp.queued_bytes > 0 && is_behind && (was_late || tcp.is_under_way);
    connection->due_bytes = tcp.acknowledged_bytes + tcp.queued_bytes;
    if (connection->is_late || was_late) {
        monitor_enter(net->monitor);
        net->answers_late(net->broker, connection->id, connection->is_late);
        monitor_leave(net->monitor);
    }
    return tcp.queued_bytes > 0 || connection->unsent_bytes > 0;
}

static void looks_due(uv_timer_t *timer)
{
    struct io_loop *loop = timer->data;
    list_each_safe(struct connection, connection, &loop->watched, watched)
        if (!look(connection))
            list_remove(&connection->watched);
    if (list_empty(&loop->watched))
        (void)uv_timer_stop(timer);
    loop_settle(loop);
}

void arrival_watch(struct connection *connection)
{
    struct io_loop *loop = connection->loop;
    if (connection->state == CONNECTION_CLOSED || !list_empty(&connection->watched) ||
        loop->net->answers_late == NULL)
        return;
    list_push(&loop->watched, &connection->watched);
    if (!uv_is_active((uv_handle_t *)&loop->arrivals))
        (void)uv_timer_start(&loop->arrivals, looks_due, LOOK_MS, LOOK_MS);
}

void arrival_watch_end(struct connection *connection)
{
    if (list_empty(&connection->watched))
        return;
    if (!connection->is_late) /* The bytes of the last look have not had their time yet. */
        connection->due_bytes = 0;
    (void)look(connection);
    list_remove(&connection->watched);
}
