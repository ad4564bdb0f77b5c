/* SPDX-License-Identifier: Apache-2.0 */
/* Tells where a read of a partition file met damage, and which side found it. */
#include "fs/kinds/records/read_op.h"

#include "fs/kinds/records/reason.h"
#include "fs/kinds/records/text_position.h"
#include "handle/broker.h"
#include "wire/api_text_read.h"

/* A reader of topicfs's text knows no offset until it has passed a record. -1: not known. */
static int64_t asked_offset(const struct read_op *read, const struct text_read_response *response)
{
    const struct partition_source *from = &read->from;
    const struct inode *inode = read->op.inode;
    if (from->source.text_is_offsets)
        return (int64_t)from->wanted;
    if (from->wanted_anchor.offset >= 0)
        return from->wanted_anchor.offset;
    const struct remote_partition *known =
        remote_find(read->op.tree, &inode->topic_id, inode->index);
    if (known != NULL && !text_is_before(known->text_start, from->wanted))
        return known->log_start_offset;
    if (response == NULL || response->records.data.size < BATCH_HEADER_BYTES)
        return -1;
    return (int64_t)load_be64(response->records.data.data + BATCH_BASE_OFFSET_AT);
}

void read_damage_note(struct read_op *read, const struct client_request *request)
{
    const struct text_read_response *response = request->response;
    read->damage = (struct client_damage){.node_id = request->route.node_id,
                                          .partition = read->op.inode->index,
                                          .offset = asked_offset(read, response)};
    if (response != NULL && response->error_code != 0)
        read->damage.kind = CLIENT_DAMAGE_REPORTED;
    else if (response != NULL)
        read->damage.kind = CLIENT_DAMAGE_RECEIVED;
}

/* For batches that this read has not asked for: those of a replica here, or of another read. */
static int32_t source_node(const struct read_op *read)
{
    struct broker *broker = read->op.tree->broker;
    struct client_target target = client_to_leader(read->op.inode->topic_id, read->op.inode->index);
    struct client_route route = {.node_id = broker->node_id};
    if (read->from.is_elsewhere)
        (void)client_target_find(broker, &target, &route);
    return route.node_id;
}

const char *read_damage_reason(const struct read_op *read, enum error error, char out[REASON_BYTES])
{
    struct tree *tree = read->op.tree;
    struct client_damage damage = read->damage;
    bool is_from_walk = error == read->error;
    if (!client_error_is_damage(error))
        return NULL;
    if (is_from_walk && (!read->from.is_elsewhere || damage.kind == CLIENT_DAMAGE_NONE))
        damage = (struct client_damage){CLIENT_DAMAGE_RECEIVED, source_node(read),
                                        read->op.inode->index, -1};
    if (is_from_walk && read->from.source.failed_offset > damage.offset)
        damage.offset = read->from.source.failed_offset;
    return reason_of_damage(tree, &read->op.inode->topic_id, &damage, out);
}
