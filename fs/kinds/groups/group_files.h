/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of consumer groups, which read and change a group through its coordinator.
 * Only fs/kinds/groups includes this. Inside the monitor. */
#ifndef FS_GROUP_FILES_H
#define FS_GROUP_FILES_H

#include "base/report.h"
#include "client/group_list.h"
#include "fs/kinds/groups/groups.h"
#include "fs/kinds/values/small_file.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"

extern const struct inode_class group_class;
extern const struct inode_class group_topic_class;  /* fs/kinds/groups/group_offsets.c */
extern const struct inode_class group_lag_class;    /* fs/kinds/groups/group_lag.c */
extern const struct inode_class group_queue_class;  /* fs/kinds/groups/group_queue.c */
extern const struct inode_class group_config_class; /* fs/kinds/groups/group_config.c */
extern const struct inode_class group_type_class;   /* fs/kinds/groups/group_type.c */

/* The group that an inode inside its directory belongs to. */
struct slice group_id_of(const struct inode *inode);

/* The rest of the mount's timeo, which counts from the op's first request. */
int64_t group_time_left_ms(struct node_op *op);

/* How long a reader waits for brokers whose answers it can do without. */
int64_t group_read_wait_ms(const struct tree *tree);

/* Adds why the request has failed; from afar with the address that does not answer. */
void group_trouble_add(const struct client_request *request, struct text *reason);

/* Sends the op's request, whose target is a group, and leaves the result in request.error. That is
 * never retriable: when the time is over the op fails. A reader's time is over after 2 s without a
 * controller. */
bool group_send_await(struct node_op *op);

/* Completes the op once the partition that stores the group takes writes. A client of another
 * cluster does not know that partition: see wire/trial_commit.h. */
void offsets_log_check(struct node_op *op);

/* Fails the op because no coordinator has answered in time. */
void group_timed_out(struct node_op *op, const char *why);

/* Describes the group. The result is in op->request: see client/groups.h. */
bool group_look_await(struct node_op *op, struct slice id);
/* The error of that look, for a caller that needs only the group's existence or type. A user who
 * may not describe one of its topics may still use the others. */
enum error group_look_error(const struct node_op *op);
/* Describes the group of the op's inode. Any error fails the op. */
const group_description *group_describe_await(struct node_op *op);
/* Only a classic group is described to a user who may not describe its members' topics. This tries
 * the stored rules on those. Without memory it fails the op. */
void group_description_rehearse(struct node_op *op, const group_description *group);

/* Fetches what that group has committed, for one partition or (topic null) for all. The result has
 * no topics if nothing is committed, and lives until the op's next request. */
const group_offsets *group_fetch_await(struct node_op *op, struct slice topic, int32_t index);

/* Waits until the catalog has the topics of the offsets. */
bool group_topics_refresh_await(struct node_op *op, const group_offsets *offsets);

/* Fails the op, because a group's offsets cannot be set while it has members. */
void group_refuse_members(struct node_op *op);

struct file_offsets;

/* Sets the start offsets of a share group, or forgets them with -1. Any other group is not found
 * (fs/kinds/groups/group_share.c). */
void share_start_set_await(struct node_op *op, const struct file_offsets *offsets);

struct share_starts {
    struct alter_share_group_offsets_request_topic *topics;
    uint32_t count;
};

/* Copies fetched offsets into the procedure's arena. False: the op has failed. */
bool share_starts_copy(struct node_op *op, const group_offsets *offsets,
                       struct share_starts *ret_starts);
/* For a group that is known to be a share group. */
void share_starts_set_await(struct node_op *op, const struct share_starts *starts);
/* rmdir of a topic in a share group. */
void share_topic_remove(struct node_op *op);

/* Gives a new queue its settings and its dead letter topic, or with op->only_checks has that
 * checked (fs/kinds/groups/queue_settings.c). */
bool queue_configure_await(struct node_op *op, struct slice id);

/* DeleteGroups. The result is in op->request.error. */
bool group_delete_await(struct node_op *op, struct slice id);

/* `ls .groups` (fs/kinds/groups/group_list.c). */
void groups_list(struct node_op *op);
void groups_list_add(struct node_op *op, struct slice id);

/* ---- times (fs/kinds/groups/group_time.c) ---- */

/* For the directory of a group, and for the directories of its topics. */
extern const struct inode_ops group_directory_attributes;
extern const struct inode_ops group_offset_attributes;

/* Gives the op's inode the time of the last commit among those offsets that it stands for. */
void group_time_take(struct node_op *op, const group_offsets *fetched);

/* ---- the offsets of the file TOPIC/N or TOPIC/all (fs/kinds/groups/group_offsets.c) ---- */

struct partition_offset {
    int32_t index;
    int64_t offset; /* -1: none. */
};

struct file_offsets {
    struct partition_offset *each;
    uint32_t count;
};

/* Lists the file's partitions in the procedure's arena. Their offsets are the committed ones if
 * `with_committed` is set, and otherwise -1. */
bool file_offsets_await(struct node_op *op, bool with_committed, struct file_offsets *ret_offsets);
/* Adds "42" to an empty text, or for `all` "0:42 1:17". */
void file_offsets_print(const struct inode *file, const struct file_offsets *offsets,
                        struct text *text);

void offset_store_await(struct node_op *op); /* fs/kinds/groups/offset_store.c */

/* ---- empty groups that only this mount knows (fs/kinds/groups/group_made.c) ---- */

/* False: the op has failed. */
bool made_group_add(struct node_op *op, struct slice id);

/* Gives a request that has ended the result that it has for an empty group on a node. */
void made_group_answer(struct tree *tree, struct client_request *request);

/* Lists those that the cluster has not listed. */
void made_groups_list(struct node_op *op, const struct client_group_list *listed);

#endif
