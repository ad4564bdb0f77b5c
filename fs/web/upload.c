/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a request's body to a file. */
#include "fs/web/document.h"
#include "fs/web/transfer.h"
#include "handle/security/quotas.h"

#include <stdio.h>

/* A longer wait would outlast the timeouts of clients and proxies. */
enum { QUOTA_WAIT_MS_MAX = 10000 };

/* After a whole write the close only syncs. That is needed unless all replicas have answered. */
static void body_written(struct transfer *transfer)
{
    if (transfer->session.is_whole && transfer->session.tree->options.acks == -1)
        transfer->stored(transfer);
    else
        transfer_act(transfer, FILES_CLOSE, transfer->stored);
}

static void body_write(struct transfer *transfer)
{
    struct session *session = &transfer->session;
    transfer->call->needs_client = false;
    session->is_whole = session->file->ops->takes_whole;
    transfer_charge(transfer, session->input.size); /* The batches are a copy. */
    transfer_act(transfer, FILES_WRITE, body_written);
}

/* A request waits for the debt of earlier ones. If its answer waited instead, the client might give
 * up and send the stored records again. */
static void file_opened(struct transfer *transfer)
{
    struct web_call *call = transfer->call;
    struct quotas *quotas = transfer->session.tree->broker->quotas;
    int64_t owed_ms = quotas_charge_bytes(quotas, &call->requester, QUOTA_PRODUCER_BYTES, 0);
    call->needs_client = owed_ms > 0;
    if (owed_ms > (call->has_input_ended ? 0 : QUOTA_WAIT_MS_MAX)) {
        char seconds[24];
        (void)snprintf(seconds, sizeof seconds, "%lld", (long long)owed_ms / 1000);
        http_response_header(call->response, "Retry-After", seconds);
        transfer_fail(transfer, 429, "the quota producer_byte_rate is used up; nothing is stored");
        return;
    }
    (void)quotas_charge_bytes(quotas, &call->requester, QUOTA_PRODUCER_BYTES,
                              (double)call->http->body.size);
    transfer_delay(transfer, owed_ms, body_write);
}

void upload_begin(struct transfer *transfer, enum files_action opening)
{
    transfer_act(transfer, opening, file_opened);
}

static void body_converted(struct transfer *transfer)
{
    const struct http_request *http = transfer->call->http;
    const struct text *line = &transfer->produce.lines;
    transfer->session.input = line->size > 0 ? slice_from(line->bytes, line->size) : http->body;
    transfer_charge(transfer, 0);
    upload_begin(transfer,
                 http->method == HTTP_METHOD_PUT ? FILES_OPEN_TO_WRITE : FILES_OPEN_TO_APPEND);
}

/* Outside the monitor. */
static void body_convert(struct session *session)
{
    char reason[DOCUMENT_REASON_BYTES] = "";
    struct transfer *transfer = transfer_of(session);
    transfer->status =
        document_convert(transfer->call->http, session->path, &transfer->produce.lines, reason);
    reply_reason(session->tree, session_as_request(session), reason);
    (void)reply_error(session->tree, session_as_request(session),
                      transfer->status == 0 ? ERROR_NONE : ERROR_MALFORMED);
}

void upload_body(struct transfer *transfer)
{
    transfer->then = body_converted;
    if (document_is_possible(transfer->call->http, transfer->session.path))
        session_compute(&transfer->session, body_convert);
    else
        body_converted(transfer);
}
