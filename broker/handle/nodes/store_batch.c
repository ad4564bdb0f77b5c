/* SPDX-License-Identifier: Apache-2.0 */
/* StoreBatch: a batch that was copied from a log, from a node that a program gave it to.
 *
 *   checked (pool thread) -> its schemas checked -> appended -> answered */
#include "base/assertion.h"
#include "handle/handlers.h"
#include "handle/records/produce_answer.h"
#include "handle/records/write_checks.h"
#include "handle/security/access.h"
#include "record/codec_turn.h"
#include "record/record_limit.h"
#include "record/validate.h"
#include "wire/api_store_batch.h"

struct batch_store {
    struct request *request;
    struct partition *partition; /* Counted. */
    struct slice bytes;
    struct work work;
    enum error error;
    struct batch_facts facts;
    struct write_check check;
    struct partition_append append;
    bool is_appending;
};

static void store_end(struct batch_store *store, enum error error)
{
    struct store_batch_response *response = store->request->response;
    store->request->cancel = NULL;
    response->error_code = error_to_kafka(error);
    if (error == ERROR_MIRRORED)
        response->error_message = produce_answer_mirrored(store->request, store->partition);
    if (error == ERROR_RECORD_TOO_LARGE)
        response->error_message = slice_of(error_text(error));
    response->base_offset = error == ERROR_NONE ? store->append.base_offset : -1;
    response->log_start_offset = error == ERROR_NONE ? store->append.log_start_offset : -1;
    partition_unref(store->partition);
    request_complete(store->request);
}

static void store_run(struct work *work)
{
    struct batch_store *store = container_of(work, struct batch_store, work);
    struct codec_context context;
    codec_turn_begin();
    codec_context_init(&context);
    store->error = batch_validate_log(store->bytes.data, store->bytes.size,
                                      CODEC_DECOMPRESSED_BYTES_MAX, &context, &store->facts);
    codec_context_done(&context);
    codec_turn_end();
}

static void store_appended(struct partition_append *append)
{
    store_end(container_of(append, struct batch_store, append), append->error);
}

static void store_append(struct batch_store *store)
{
    const struct store_batch_request *body = store->request->body;
    store->append = (struct partition_append){
        .buffer = store->request->frame,
        .batch = (uint8_t *)store->bytes.data,
        .size = store->bytes.size,
        .facts = store->facts,
        .keeps_offsets = body->keeps_offsets,
        .end_expected = body->end_expected,
        .acks = body->acks,
        .timeout_ms = body->timeout_ms < 0 ? 0 : body->timeout_ms,
        .done = store_appended,
    };
    store->is_appending = true;
    partition_append(store->partition, &store->append);
}

static void schemas_checked(struct write_check *check, enum error error,
                            const struct batch_refusal *refusal)
{
    struct batch_store *store = container_of(check, struct batch_store, check);
    struct store_batch_response *response = store->request->response;
    if (refusal != NULL)
        response->error_message = arena_copy(&store->request->arena, slice_of(refusal->text));
    if (error == ERROR_NONE)
        store_append(store);
    else
        store_end(store, error);
}

static void store_checked(struct work *work)
{
    struct batch_store *store = container_of(work, struct batch_store, work);
    const struct batch_header *header = &store->facts.header;
    if (store->error == ERROR_NONE && (header->size != store->bytes.size ||
                                       batch_is_control(header) || batch_is_transactional(header)))
        store->error = ERROR_INVALID_RECORD;
    if (store->error == ERROR_NONE &&
        header->size > (size_t)partition_config(store->partition)->max_message_bytes)
        store->error = ERROR_MESSAGE_TOO_LARGE;
    int32_t limit = partition_config(store->partition)->max_decompressed_message_bytes;
    if (store->error == ERROR_NONE && !record_limit_allows_batch(limit, &store->facts))
        store->error = ERROR_RECORD_TOO_LARGE;
    if (store->error != ERROR_NONE) {
        store_end(store, store->error);
        return;
    }
    struct broker *broker = store->request->broker;
    if (!write_checks_apply(broker, store->partition)) {
        store_append(store);
        return;
    }
    store->check = (struct write_check){
        .partition = store->partition, .header = header, .done = schemas_checked};
    enum error error = broker->write_checks->start(broker->write_checks, &store->check);
    if (error != ERROR_NONE)
        store_end(store, error);
}

static void store_cancel(struct request *request)
{
    struct batch_store *store = request->handler_state;
    if (store->check.job != NULL)
        request->broker->write_checks->cancel(&store->check);
    else if (store->is_appending) /* Else it is soon, or refused. */
        partition_append_cancel(&store->append);
}

/* Who chooses the offsets changes more than the records. */
static bool is_allowed(const struct request *request)
{
    const struct store_batch_request *body = request->body;
    return access_allows_id(request, ACL_WRITE, &body->topic_id) &&
           (!body->keeps_offsets || access_allows_id(request, ACL_ALTER, &body->topic_id));
}

void handle_store_batch(struct request *request)
{
    const struct store_batch_request *body = request->body;
    struct store_batch_response *response = request_response(request);
    struct batch_store *store = arena_new(&request->arena, sizeof *store);
    struct partition *partition = partition_table_find_id(request->broker->partitions,
                                                          &body->topic_id, body->partition_index);
    enum error error = partition == NULL ? ERROR_UNKNOWN_TOPIC_OR_PARTITION
                                         : partition_check_leader(partition, -1);
    if (error == ERROR_NONE && !is_allowed(request))
        error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    if (error == ERROR_NONE && slice_is_null(body->records.data))
        error = ERROR_INVALID_RECORD;
    if (error != ERROR_NONE) {
        response->error_code = error_to_kafka(error);
        request_complete(request);
        return;
    }
    *store = (struct batch_store){.request = request,
                                  .partition = partition_ref(partition),
                                  .bytes = body->records.data,
                                  .work = {.run = store_run, .done = store_checked}};
    request->handler_state = store;
    request->cancel = store_cancel;
    executor_work_as(request->broker->executor, WORK_LOG, &store->work);
}
