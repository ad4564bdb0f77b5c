/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the reads of a repair (partition/repair/peer_read.h), as a ReplicaFetch without a session.
 */
#include "replicate/core/fetcher_state.h"

struct repair_call {
    struct list link;
    struct call call;
    struct replica_fetch_request body;
    struct peer_read *read;
};

static void answered(struct call *call)
{
    struct repair_call *own = container_of(call, struct repair_call, call);
    const struct replica_fetch_response *response = call->response;
    struct peer_answer answer = {0};
    struct slice records = SLICE_EMPTY;
    enum error error = call->error;
    if (error == ERROR_NONE && response->error_code != 0)
        error = error_from_kafka(response->error_code);
    if (error == ERROR_NONE &&
        (response->topics_count != 1 || response->topics->partitions_count != 1))
        error = ERROR_MALFORMED;
    if (error == ERROR_NONE) {
        const struct replica_fetch_response_replica_partition *said = response->topics->partitions;
        answer = (struct peer_answer){.end_offset = said->log_end_offset,
                                      .high_watermark = said->high_watermark,
                                      .epoch = said->diverging_epoch,
                                      .epoch_end_offset = said->diverging_end_offset,
                                      .resume_offset = said->log_start_offset,
                                      .is_hole = response->is_hole,
                                      .reach = {response->cleaned_offset, response->purged_offset}};
        if (said->purged_offset >= 0)
            answer.reach.purged_offset = said->purged_offset;
        records = said->records.data;
    }
    list_remove(&own->link);
    own->read->done(own->read, error, &answer, records);
    call_done(call);
    memory_free(own);
}

static enum error read_start(struct partition_peers *peers, struct peer_read *read)
{
    struct fetchers *fetchers = container_of(peers, struct fetchers, peers);
    const struct fetchers_options *options = &fetchers->options;
    struct repair_call *own = memory_new(sizeof *own);
    own->read = read;
    replica_fetch_request_init(&own->body);
    own->body.node_id = options->node_id;
    own->body.node_epoch = options->node_epoch(options->context);
    own->body.session_id = -1;
    own->body.repair.topic_id = partition_topic_id(read->partition);
    own->body.repair.partition_index = partition_index(read->partition);
    own->body.repair.offset = read->question.offset;
    own->body.repair.epoch = read->question.epoch;
    own->body.repair.fills_hole = read->question.fills_hole;
    own->body.repair.is_unsound = read->question.is_unsound;
    call_init(&own->call, options->caller, api_find(API_REPLICA_FETCH), read->node_id, CALL_READ,
              options->config.request_timeout_ms);
    own->call.body = &own->body;
    own->call.done = answered;
    list_push(&fetchers->repair_calls, &own->link);
    call_start(options->executor, &own->call);
    return ERROR_NONE;
}

void repair_calls_init(struct fetchers *fetchers)
{
    list_init(&fetchers->repair_calls);
    fetchers->peers.read = read_start;
    partition_table_peers(fetchers->options.partitions, &fetchers->peers);
}

void repair_calls_stop(struct fetchers *fetchers)
{
    partition_table_peers(fetchers->options.partitions, NULL);
    list_each(struct repair_call, call, &fetchers->repair_calls, link)
        call_cancel(&call->call);
}
