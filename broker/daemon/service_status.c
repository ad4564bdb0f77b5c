/* SPDX-License-Identifier: Apache-2.0 */
/* A timer on the control loop that goes through the monitor: while either is stuck, systemd hears
 * nothing, and starts the node again after WatchdogSec=. */
#include "daemon/service_status.h"

#include "base/monitor.h"
#include "catalog/catalog.h"
#include "daemon/notify.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"

#include <stdio.h>
#include <stdlib.h>

enum { INTERVAL_MS = 10000 };

/* Half of what the watchdog allows, or less. */
static uint64_t interval_ms(void)
{
    const char *allowed = getenv("WATCHDOG_USEC");
    unsigned long long allowed_ms = allowed == NULL ? 0 : strtoull(allowed, NULL, 10) / 1000;
    return allowed_ms > 1 && allowed_ms / 2 < INTERVAL_MS ? allowed_ms / 2 : INTERVAL_MS;
}

static const char *plural(uint32_t count)
{
    return count == 1 ? "" : "s";
}

static void tell(uv_timer_t *timer)
{
    const struct service_status *status = timer->data;
    struct broker *broker = status->broker;
    char state[1100], unwell[80], no_mount[810] = "";
    uint32_t offline = 0, under_replicated = 0;
    monitor_enter(status->monitor);
    bool stopping = broker->stopping;
    uint32_t nodes = catalog_node_count(broker->catalog);
    uint32_t partitions = catalog_partition_count(broker->catalog);
    if (!stopping && broker->cluster_view != NULL)
        cluster_view_partitions(broker->cluster_view, &offline, &under_replicated);
    if (broker->no_mount != NULL)
        (void)snprintf(no_mount, sizeof no_mount, "; not mounted: %s", broker->no_mount);
    monitor_leave(status->monitor);
    if (stopping)
        return;
    (void)snprintf(unwell, sizeof unwell, "%u without a leader, %u under-replicated", offline,
                   under_replicated);
    (void)snprintf(state, sizeof state, "WATCHDOG=1\nSTATUS=%u node%s, %u partition%s, %s%s", nodes,
                   plural(nodes), partitions, plural(partitions),
                   offline + under_replicated == 0 ? "all in sync" : unwell, no_mount);
    notify_service_manager(state);
}

void service_status_begin(struct service_status *status, uv_loop_t *loop, struct monitor *monitor,
                          struct broker *broker)
{
    if (!notify_is_service() || uv_timer_init(loop, &status->timer) != 0)
        return;
    status->opened = true;
    status->monitor = monitor;
    status->broker = broker;
    status->timer.data = status;
    (void)uv_timer_start(&status->timer, tell, 0, interval_ms());
}

void service_status_end(struct service_status *status)
{
    if (status->opened)
        uv_close((uv_handle_t *)&status->timer, NULL);
    status->opened = false;
}
