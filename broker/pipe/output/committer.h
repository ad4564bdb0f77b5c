/* SPDX-License-Identifier: Apache-2.0 */
/* What becomes of a worker's results. One committer stores them in the cluster, for a group. That
 * of a dry run keeps them in memory. Errors have been through pipe_judge. Inside the monitor. */
#ifndef BROKER_PIPE_OUTPUT_COMMITTER_H
#define BROKER_PIPE_OUTPUT_COMMITTER_H

#include "base/procedure.h"

struct piece;
struct pipe_checkpoint;
struct pipe_partition;
struct pipe_worker;

struct pipe_committer {
    /* When the inputs are open: provides the topics to write to, and looks at earlier work. */
    enum error (*open_await)(struct procedure *self, struct pipe_worker *worker);
    /* Assigns partitions to the worker, and returns when they have ended. */
    void (*work_await)(struct procedure *self, struct pipe_worker *worker);
    /* In its place, if the worker has stopped before. May be NULL. */
    void (*give_up_await)(struct procedure *self, struct pipe_worker *worker);
    /* Sets the partition's checkpoint, its state, and the next offset of each source. */
    enum error (*take_over_await)(struct procedure *self, struct pipe_partition *partition);
    /* Before a run: applies the changes that others have made to the state. */
    enum error (*follow_await)(struct procedure *self, struct pipe_partition *partition);
    /* Makes `next` the partition's checkpoint. For the errors, see pipe_commit_await. */
    enum error (*store_await)(struct procedure *self, struct piece *piece,
                              const struct pipe_checkpoint *next);
    const char *went; /* For "the record went to TOPIC". */
};

extern const struct pipe_committer group_committer, dry_committer;

#endif
