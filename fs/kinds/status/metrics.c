/* SPDX-License-Identifier: Apache-2.0 */
/* .metrics: what the node's HTTP port serves to Prometheus, for who has the mount. Collected by a
 * thread for work that blocks, one at a time: who comes meanwhile waits for his turn, so that many
 * readers do not take the threads that the disk needs. Not listed: it changes all the time, which
 * tar would complain about, and whoever lists attributes would have it collected. */
#include "page/metrics.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/status/status.h"

enum { TURN_RETRY_MS = 10 };

struct metrics_reading {
    struct tree *tree;
    struct text text; /* The op's own text may be in use for the answer to an interrupt. */
};

static enum error metrics_read(void *context)
{
    struct metrics_reading *reading = context;
    struct tree *tree = reading->tree;
    return metrics_collect(tree->monitor, tree->broker, METRICS_ALL, &reading->text);
}

static void metrics_render_run(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct metrics_reading reading = {.tree = tree};
    while (tree->kinds->reads_metrics) {
        if (!node_op_pause_await(op, TURN_RETRY_MS))
            return;
    }
    tree->kinds->reads_metrics = true;
    enum error error = work_result_await(&op->procedure, WORK_REQUEST, metrics_read, &reading);
    tree->kinds->reads_metrics = false;
    if (op->op.complete) {
        text_done(&reading.text);
        return;
    }
    op->text = reading.text;
    node_op_done(op, error);
}

const struct inode_class metrics_class = {
    .name = "metrics",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = metrics_render_run,
};
