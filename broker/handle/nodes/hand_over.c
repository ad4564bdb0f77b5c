/* SPDX-License-Identifier: Apache-2.0 */
/* HandOver: the controller is about to change the leaders of these partitions. */
#include "handle/nodes/hand_over.h"

#include "handle/handlers.h"
#include "partition/handover.h"

bool hand_over_take(struct broker *broker, const struct hand_over_request *body)
{
    bool is_ready = true;
    for (uint32_t i = 0; broker->partitions != NULL && i < body->moves_count; i++) {
        const struct hand_over_request_move *move = &body->moves[i];
        struct partition *partition =
            partition_table_find_id(broker->partitions, &move->topic_id, move->partition_index);
        if (partition != NULL && !partition_hand_over(partition, (enum handover_step)move->step,
                                                      move->leader_epoch, move->successor))
            is_ready = false;
    }
    return is_ready;
}

void handle_hand_over(struct request *request)
{
    const struct hand_over_request *body = request->body;
    struct hand_over_response *response = request_response(request);
    for (uint32_t i = 0; i < body->moves_count; i++) {
        if (body->moves[i].step < HANDOVER_NONE || body->moves[i].step > HANDOVER_SWITCH)
            response->error_code = error_to_kafka(ERROR_INVALID_REQUEST);
    }
    response->is_ready = response->error_code == 0 && hand_over_take(request->broker, body);
    request_complete(request);
}
