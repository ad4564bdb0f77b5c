/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a node's mirroring: made, started and ended together. */
#include "mirror/mirrors.h"

#include "base/memory.h"
#include "mirror/control/control.h"
#include "mirror/copy/copier.h"
#include "mirror/source.h"
#include "mirror/state/pass.h"

/* Ends with NULL. The sources come last, because the other parts hold them. */
static const struct mirror_part *const parts[] = {
    &mirror_control_part,
    &mirror_copier_part,
    &mirror_sources_part,
    NULL,
};

struct mirrors *mirrors_new(struct broker *broker, struct mirror_dialer *dialer,
                            struct partition_reporter *reporter)
{
    struct mirrors *mirrors = memory_new(sizeof *mirrors);
    *mirrors = (struct mirrors){.broker = broker, .dialer = dialer, .reporter = reporter};
    list_init(&mirrors->sources);
    mirrors->service.schema_importer_next = mirror_schema_importer_next;
    broker->mirrors = &mirrors->service;
    for (size_t i = 0; parts[i] != NULL; i++)
        if (parts[i]->make != NULL)
            parts[i]->make(mirrors);
    return mirrors;
}

void mirrors_start(struct mirrors *mirrors)
{
    if (mirrors == NULL || mirrors->is_stopped)
        return;
    for (size_t i = 0; parts[i] != NULL; i++)
        if (parts[i]->start != NULL)
            parts[i]->start(mirrors);
}

void mirrors_stop(struct mirrors *mirrors)
{
    if (mirrors == NULL || mirrors->is_stopped)
        return;
    mirrors->is_stopped = true;
    for (size_t i = 0; parts[i] != NULL; i++)
        parts[i]->stop(mirrors);
}

bool mirrors_idle(const struct mirrors *mirrors)
{
    for (size_t i = 0; mirrors != NULL && parts[i] != NULL; i++)
        if (!parts[i]->idle(mirrors))
            return false;
    return true;
}

void mirrors_free(struct mirrors *mirrors)
{
    if (mirrors == NULL)
        return;
    for (size_t i = 0; parts[i] != NULL; i++)
        parts[i]->free(mirrors);
    mirrors->broker->mirrors = NULL;
    memory_free(mirrors);
}
