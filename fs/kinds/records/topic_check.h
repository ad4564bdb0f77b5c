/* SPDX-License-Identifier: Apache-2.0 */
/* After a look-up, a foreign cluster is asked in the background whether the topic still exists. The
 * question waits a moment, because an append's own answer tells the same: so `echo` costs one
 * request. Inside the monitor. */
#ifndef FS_TOPIC_CHECK_H
#define FS_TOPIC_CHECK_H

#include "fs/tree/tree.h"

struct topic_check {
    struct tree *tree;
    struct uuid topic_id;
    struct timer timer; /* Runs while the question waits. */
};

/* Does nothing on a node, or if the cluster has described the topic lately. */
void topic_check_soon(struct tree *tree, const struct catalog_topic *topic);

/* Asks without the wait, for a writer that chooses partitions: no answer to an append names new
 * ones. */
void topic_check_now(struct tree *tree, const struct catalog_topic *topic);

/* Drops the question, if it is about that topic. NULL: about any. */
void topic_check_drop(struct tree *tree, const struct uuid *topic_id);

#endif
