/* SPDX-License-Identifier: Apache-2.0 */
/* Reasons for `.errors` that depend on the cluster. Inside the monitor. */
#ifndef FS_FAILURES_H
#define FS_FAILURES_H

#include "client/damage.h"
#include "fs/tree/tree.h"

/* Names the partition, the offset and the side that found the damage. NULL: there is no damage. */
const char *reason_of_damage(struct tree *tree, const struct uuid *topic_id,
                             const struct client_damage *damage, char out[REASON_BYTES]);
/* Explains damage at an unknown offset, as after the search for a time. The topic must exist. */
const char *reason_of_look(struct tree *tree, const struct inode *inode, int32_t index,
                           char out[REASON_BYTES]);

/* For the rows of own_cluster.c and other_cluster.c. */
const char *failure_explain_as_node(struct tree *tree, const struct inode *inode, int32_t index,
                                    enum error error, char out[REASON_BYTES]);
void request_fail_as_node(struct node_op *op, const struct client_target *target, enum error error,
                          bool maybe_applied);
const char *failure_explain_as_client(struct tree *tree, const struct inode *inode, int32_t index,
                                      enum error error, char out[REASON_BYTES]);
void request_fail_as_client(struct node_op *op, const struct client_target *target,
                            enum error error, bool maybe_applied);
void failure_report_as_client(const char *verb, const char *path, enum error error,
                              const char *reason);
void tx_explain_as_node(const struct client_transaction *producer, enum error error,
                        struct text *reason);
void tx_explain_as_client(const struct client_transaction *producer, enum error error,
                          struct text *reason);

#endif
