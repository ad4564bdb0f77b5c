/* SPDX-License-Identifier: Apache-2.0 */
/* A fresh image of the metadata for a member whose own differs, though its log is the leader's.
 *
 *   engine_refresh -> leader: snapshot of its catalog --a Raft snapshot of entries it has--> member
 *
 * libraft ignores a snapshot of entries that are there, and so do programs that do not know this
 * use of it. Messages keep their order: what the leader had applied, the member was told is
 * committed before. */
#include "base/memory.h"
#include "base/report.h"
#include "replicate/engine/state.h"

#include <inttypes.h>

static void sent(struct raft_io_send *request, int status)
{
    (void)status; /* The controller sees whether it helped. */
    memory_free(request);
}

static int image_encode(struct engine *engine, struct raft_install_snapshot *install)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    /* Outside the monitor, as in machine_snapshot. */
    enum error error = catalog_snapshot(engine->catalog, &bytes, &size);
    install->last_index = (raft_index)catalog_applied_index(engine->catalog);
    install->last_term = (raft_term)catalog_applied_term(engine->catalog);
    bool encoded =
        error == ERROR_NONE && entry_encode(bytes, size, 0, install->term, &install->data);
    memory_free(bytes);
    return encoded ? 0 : RAFT_NOMEM;
}

int image_send(struct engine *engine, uint64_t id, const char *address)
{
    const struct raft *raft = &engine->raft;
    struct raft_message message = {
        .type = RAFT_INSTALL_SNAPSHOT,
        .server_id = id,
        .server_address = address,
        .install_snapshot = {.term = raft->current_term,
                             .conf = raft->configuration_committed,
                             .conf_index = raft->configuration_committed_index},
    };
    int status = image_encode(engine, &message.install_snapshot);
    if (status != 0)
        return status;
    struct raft_io_send *request = memory_new(sizeof *request);
    /* Members that were changed since belong to no snapshot of before. */
    if (message.install_snapshot.conf_index > message.install_snapshot.last_index)
        status = RAFT_CANTCHANGE;
    else
        status = engine->guard.io.send(engine->io, request, &message, sent);
    if (status != 0)
        memory_free(request);
    raft_free(message.install_snapshot.data.base);
    return status;
}

void image_take(struct engine *engine, const struct raft_install_snapshot *install)
{
    struct raft *raft = &engine->raft;
    const uint8_t *bytes;
    size_t size;
    uint64_t term;
    if (raft_state(raft) != RAFT_FOLLOWER || install->term != raft_current_term(raft) ||
        install->last_index > raft_last_applied(raft) ||
        !entry_decode(&install->data, &bytes, &size, &term))
        return;
    engine_monitor_enter(engine);
    uint64_t before = catalog_hash(engine->catalog);
    /* On an error it stays as it is: the controller sees that, and sends another. */
    if (install->last_index >= (raft_index)catalog_applied_index(engine->catalog))
        (void)catalog_restore(engine->catalog, bytes, size);
    bool changed = catalog_hash(engine->catalog) != before;
    engine_monitor_leave(engine);
    if (!changed)
        return; /* Sent twice by libraft. */
    report(REPORT_NOTICE, "metadata_taken_anew", "", "index=%" PRIu64 " from=leader",
           (uint64_t)install->last_index);
    raft_set_snapshot_threshold(raft, 1); /* So that it is what the next start finds. */
}
