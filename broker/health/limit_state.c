/* SPDX-License-Identifier: Apache-2.0 */
/* Each line has the limit's figure, and the setting that raises it. */
#include "health/limit_state.h"

#include "base/descriptors.h"
#include "base/thread.h"
#include "handle/broker.h"

/* NULL: the system has refused nothing lately. */
static struct text *shortage_add(struct health_lines *lines, const struct broker *broker,
                                 enum shortage_kind shortage, enum health_kind kind)
{
    char when[TIME_TEXT_BYTES];
    if (!broker->shortages[shortage].lasts)
        return NULL;
    struct text *finding = health_add(lines, kind);
    text_add(finding, "node %d since %s", broker->node_id,
             text_time(broker->shortages[shortage].since_ms, when));
    text_add(health_remedy(lines, ": "), "%s", shortage_remedy(shortage));
    return finding;
}

/* An HTTP port at its fixed bound closes an idle connection, and leaves nothing to raise. */
static void port_add(struct health_lines *lines, const struct broker *broker,
                     enum descriptor_use port)
{
    struct port_fill fill = descriptors_port_fill(port);
    if (!fill.is_full || (!fill.lacks_descriptors && port != DESCRIPTORS_KAFKA_PORT))
        return;
    struct text *finding = health_add(lines, HEALTH_PORT_FULL);
    text_add(finding, "node %d has %u connections on its %s, all that ", broker->node_id,
             fill.connections, descriptors_port_key(port));
    if (fill.lacks_descriptors)
        text_add(finding, "its limit of %u open files allows there", descriptors_limit());
    else
        text_add(finding, "max.connections allows");
    text_add(health_remedy(lines, ": "), "close idle clients, or %s",
             fill.lacks_descriptors ? shortage_remedy(SHORTAGE_DESCRIPTORS) : "raise that key");
}

void limits_write_health(struct health_lines *lines, const struct broker *broker)
{
    struct text *finding =
        shortage_add(lines, broker, SHORTAGE_DESCRIPTORS, HEALTH_OUT_OF_DESCRIPTORS);
    if (finding != NULL)
        text_add(finding, ", with a limit of %u", descriptors_limit());
    finding = shortage_add(lines, broker, SHORTAGE_THREADS, HEALTH_OUT_OF_THREADS);
    if (finding != NULL && thread_limit() > 0)
        text_add(finding, ", which has started with a limit of %d", thread_limit());
    for (enum descriptor_use port = 0; port < DESCRIPTORS_PORTS; port++)
        port_add(lines, broker, port);
}
