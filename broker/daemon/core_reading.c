/* SPDX-License-Identifier: Apache-2.0 */
/* A core that only serves reads, for a node that starts without a majority.
 *
 * Its catalog is made of the stored metadata log, so it has every access rule that the node knew.
 * After a crash the last entries may not be committed. The core therefore does nothing because of
 * them that cannot be undone: it leads nothing, follows nobody, and deletes, moves and compacts no
 * log. It is never turned into a normal core: the node starts again when the quorum is back. */
#include "catalog/survivors.h"
#include "daemon/core.h"
#include "handle/cluster/cluster_view.h"

static int32_t no_controller(const struct broker *broker)
{
    (void)broker;
    return -1;
}

enum error core_start_reading(struct core *core, const struct core_options *options)
{
    struct broker *broker = &core->broker;
    core->options = *options;
    broker->only_reads = true;
    broker->catalog = options->catalog;
    broker->storage = options->storage;
    broker->data_directory = options->data_directory;
    broker->node_id = options->node_id;
    broker->cluster_name = log_directory_identity(options->directory)->cluster_name;
    broker->caller = options->caller;
    broker->controller_id = no_controller;
    enum error error = survivors_resign(options->catalog, options->node_id);
    if (error == ERROR_NONE)
        error = cluster_view_new(options->executor, options->catalog, &broker->cluster_view);
    if (error == ERROR_NONE)
        error = core_open(core);
    if (error != ERROR_NONE)
        return error;
    partition_table_lease(broker->partitions, false);
    core->opened = true;
    return ERROR_NONE;
}
