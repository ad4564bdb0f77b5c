/* SPDX-License-Identifier: Apache-2.0 */
/* The partition of a TextRead or a TextStat. Other nodes send these, and so does `topicfs mount`,
 * which is an ordinary client. */
#ifndef BROKER_HANDLE_NODES_TEXT_PARTITION_H
#define BROKER_HANDLE_NODES_TEXT_PARTITION_H

#include "handle/security/access.h"

static inline bool text_is_for_client(const struct request *request)
{
    return request->requester.peer_node_id < 0;
}

/* UNKNOWN_TOPIC_OR_PARTITION, TOPIC_AUTHORIZATION_FAILED. Only nodes find a topic in the trash: no
 * access rule names it, so the node that asks checks its user. */
static inline enum error text_partition_find(const struct request *request,
                                             enum acl_operation operation,
                                             const struct uuid *topic_id, int32_t index,
                                             struct partition **ret_partition)
{
    const struct broker *broker = request->broker;
    if (text_is_for_client(request) && catalog_topic_find_id(broker->catalog, topic_id) == NULL)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (!access_allows_id(request, operation, topic_id))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    *ret_partition = partition_table_find_id(broker->partitions, topic_id, index);
    return *ret_partition == NULL ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_NONE;
}

#endif
