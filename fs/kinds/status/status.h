/* SPDX-License-Identifier: Apache-2.0 */
/* The files and directories that describe the node, the cluster and a topic. */
#ifndef FS_STATUS_H
#define FS_STATUS_H

#include "fs/kinds/values/small_file.h"

extern const struct inode_class topic_info_class;   /* info.c */
extern const struct inode_class topic_config_class; /* config_files.c: TOPIC/.config/ */
extern const struct inode_class node_config_class;  /* config_files.c: .config */
extern const struct inode_class metrics_class;      /* metrics.c */
extern const struct inode_class help_class;         /* help.c */
extern const struct inode_class cluster_class;      /* cluster_files.c */
extern const struct inode_class health_class;       /* status.c, as the next three */
extern const struct inode_class errors_class;
extern const struct inode_class own_errors_class;
extern const struct inode_class brokers_class;
extern const struct inode_class topic_control_class; /* topic_control.c: TOPIC/.ctl */

/* .health of a mount without a node: ok, or a line for each broker that is not reached. */
void foreign_health_await(struct node_op *op);

/* node_orders.c: accept-loss, copy-anew and scrub in .brokers/N/.ctl. */
bool node_order_is_meant(struct slice input);
void node_order_await(struct node_op *op);

struct config_row;
struct incremental_alter_configs_request_alter_configs_resource;

/* Changes keys of one topic or group, or with op->only_checks has the change checked. */
bool configs_alter_await(struct node_op *op,
                         struct incremental_alter_configs_request_alter_configs_resource *resource);
/* The same, but a refusal is left to the caller. NULL: the op has failed. */
const struct incremental_alter_configs_response_alter_configs_resource_response *
configs_send_await(struct node_op *op,
                   struct incremental_alter_configs_request_alter_configs_resource *resource);

/* Sets a key of a topic or a group to op->input, or resets it, and completes the op. */
void config_key_store_await(struct node_op *op, const struct config_row *row, struct slice owner);

/* For the making of a file among settings. True: the name is that of an editor's temporary file,
 * and the op is complete. */
bool config_temporary_is_refused(struct node_op *op);

#endif
