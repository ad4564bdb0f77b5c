/* SPDX-License-Identifier: Apache-2.0 */
/* Both ends of a relayed `ack`. */
#include "fs/kinds/work/ack_relay.h"

#include "fs/kinds/work/queue_access.h"
#include "handle/broker.h"
#include "handle/cluster/files_request.h"
#include "wire/api_files.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { LINES_MAX = 10000, ANSWER_MS = 15000 };
enum { SUM_LINES_MAX = 400 }; /* Only the first lines get sums, to leave room for the ids. */

/* A line with this start gives `sum_before` for the next line. Earlier releases skip it. */
#define SUM_PREFIX "sum "

static struct slice line_take(struct slice *lines)
{
    const uint8_t *begin = lines->data, *end = memchr(begin, '\n', lines->size);
    size_t size = end == NULL ? lines->size : (size_t)(end - begin), used = size + (end != NULL);
    *lines = slice_from(begin + used, lines->size - used);
    return slice_from(begin, size);
}

/* ---- the node that the client asks ---- */

void ack_relay_add(struct ack_relay *relay, struct record_id id, struct verdict verdict)
{
    if (verdict.ends_in_delay && relay->known.size < SUM_LINES_MAX) {
        text_add(&relay->lines, SUM_PREFIX "%" PRIu32 "\n", verdict.sum_before);
        text_add_bytes(&relay->known, "\1", 1);
    }
    if (relay->known.size < LINES_MAX) {
        if (verdict.outcome != CLIENT_ACCEPT)
            text_add(&relay->lines, "%s ",
                     verdict.outcome == CLIENT_RELEASE ? "release" : "reject");
        if (verdict.has_delay)
            text_add(&relay->lines, "%" PRId32 "ms ", verdict.delay_ms);
        text_add(&relay->lines, "%" PRId32 ":%" PRId64 "\n", id.partition, id.offset);
        text_add_bytes(&relay->known, "", 1);
    } else if (acks_fail(relay->acks, ERROR_INVALID_REQUEST)) {
        (void)snprintf(relay->acks->reason, sizeof relay->acks->reason,
                       "write at most %d ids at a time", LINES_MAX);
    }
}

/* Null: every line has found its reader. */
static struct slice first_unknown(const struct ack_relay *relay)
{
    struct slice lines = slice_from(relay->lines.bytes, relay->lines.size);
    for (size_t i = 0; i < relay->known.size && lines.size > 0; i++) {
        struct slice line = line_take(&lines);
        if (relay->known.bytes[i] == 0)
            return line;
    }
    return SLICE_NULL;
}

static bool has_looked(const struct ack_relay *relay, const struct client_request *request)
{
    const struct files_response *response = request->response;
    return request->error == ERROR_NONE && response->data.size == relay->known.size;
}

static enum error error_of_number(int number)
{
    switch (number) {
    case ESTALE:
        return ERROR_STALE;
    case EINVAL:
        return ERROR_INVALID_REQUEST;
    case EACCES:
        return ERROR_GROUP_AUTHORIZATION_FAILED;
    default:
        return ERROR_PENDING;
    }
}

static void node_answered(struct client_gather *gather, struct client_request *request)
{
    struct ack_relay *relay = container_of(gather, struct ack_relay, gather);
    const struct files_response *response = request->response;
    if (!has_looked(relay, request))
        return;
    for (size_t i = 0; i < relay->known.size; i++) {
        if (response->data.data[i] != 0)
            relay->known.bytes[i] = 1;
    }
    if (response->error_number != 0 &&
        acks_fail(relay->acks, error_of_number(response->error_number)))
        (void)snprintf(relay->acks->reason, sizeof relay->acks->reason, "%.*s",
                       SLICE_PRINT(response->reason));
    if (slice_is_null(first_unknown(relay))) /* A dead node must not delay the answer. */
        client_gather_cancel(gather);
}

static void unknown_refuse(struct ack_relay *relay, struct slice line)
{
    struct acks *acks = relay->acks;
    list_each(const struct client_request, request, &relay->gather.requests, link) {
        bool may_hold = !has_looked(relay, request) || request->maybe_applied;
        if (may_hold && acks_fail(acks, ERROR_PENDING))
            (void)snprintf(
                acks->reason, sizeof acks->reason,
                "%.*s: node %" PRId32
                " may hold the claim, but does not answer: the record may be given again",
                SLICE_PRINT(line), request->target.node_id);
    }
    struct slice rest = line;
    if (acks_fail(acks, ERROR_STALE))
        (void)snprintf(
            acks->reason, sizeof acks->reason,
            "%.*s: no reader of claim holds it for this user. It is settled or was never given, or "
            "its claim has ended with its hold, its reader or its partition%s",
            SLICE_PRINT(line),
            verdict_take(&rest).has_delay ? ", or its node is too old to take a delay" : "");
}

static void all_answered(struct client_gather *gather)
{
    struct ack_relay *relay = container_of(gather, struct ack_relay, gather);
    struct slice line = first_unknown(relay);
    if (!slice_is_null(line))
        unknown_refuse(relay, line);
    client_gather_done(gather);
    text_done(&relay->lines);
    text_done(&relay->known);
    acks_release(relay->acks);
    op_unref(relay->op);
}

/* An idle connection may turn out to be broken. A node that is out of reach gets no retry. */
static bool retries_after_break(struct client_request *request, enum error error)
{
    const struct catalog_node *node =
        catalog_node_find(request->broker->catalog, request->target.node_id);
    return request->maybe_applied && error_is_retriable(error) && node != NULL && !node->fenced;
}

static void node_ask(struct ack_relay *relay, const struct catalog_node *node)
{
    char topic_id[UUID_TEXT_BYTES];
    if (node->fenced || node->id == relay->gather.broker->node_id)
        return;
    struct client_request *request = client_gather_add(&relay->gather, API_FILES, 0);
    struct files_request *body = request->body;
    uuid_to_text(&relay->acks->topic_id, topic_id);
    body->action = FILES_RELAYED_ACK;
    body->path = arena_copy(&request->arena, relay->acks->group);
    body->new_path = arena_copy(&request->arena, slice_of(topic_id));
    body->data = slice_from(relay->lines.bytes, relay->lines.size);
    request->target = client_to_node(node->id);
    request->channel = CALL_READ;
    request->should_retry = retries_after_break;
    if (slice_is_null(body->path) || slice_is_null(body->new_path))
        (void)acks_fail(relay->acks, request->error = ERROR_OUT_OF_MEMORY);
    else
        client_gather_send(request, ANSWER_MS);
}

void ack_relay_send(struct ack_relay *relay)
{
    struct broker *broker = relay->acks->tree->broker;
    bool has_failed = relay->lines.failed || relay->known.failed;
    if (relay->known.size == 0 && !has_failed)
        return;
    client_gather_init(&relay->gather, broker, relay->acks->user);
    relay->gather.answered = node_answered;
    if (has_failed)
        (void)acks_fail(relay->acks, ERROR_OUT_OF_MEMORY);
    else
        catalog_for_nodes(node, broker->catalog)
            node_ask(relay, node);
    relay->acks->holds++;
    op_ref(relay->op);
    client_gather_wait(&relay->gather, all_answered);
}

void ack_relay_cancel(struct ack_relay *relay)
{
    client_gather_cancel(&relay->gather);
}

/* ---- the other nodes ---- */

struct relayed {
    struct acks acks;
    struct request *request;
    uint8_t known[];
};

static void relayed_answer(struct acks *acks)
{
    struct request *request = container_of(acks, struct relayed, acks)->request;
    struct files_response *response = request->response;
    response->error_number = (int16_t)error_to_errno(acks->error);
    response->reason = slice_of(acks->reason[0] != '\0' ? acks->reason : error_text(acks->error));
    request_complete(request);
}

static void relayed_cancel(struct request *request)
{
    struct relayed *relayed = ((struct files_call *)request->handler_state)->session;
    acks_cancel(&relayed->acks);
    (void)acks_fail(&relayed->acks, ERROR_INTERRUPTED);
    relayed_answer(&relayed->acks);
}

static bool line_serve(struct acks *acks, struct slice line, struct slice line_before)
{
    char before[sizeof SUM_PREFIX "4294967295"];
    struct record_id id;
    struct verdict verdict;
    if (!ack_line_parse(line, &verdict, &id))
        return false;
    (void)snprintf(before, sizeof before, "%.*s", SLICE_PRINT(line_before));
    verdict.ends_in_delay = strncmp(before, SUM_PREFIX, strlen(SUM_PREFIX)) == 0;
    if (verdict.ends_in_delay)
        verdict.sum_before = (uint32_t)strtoul(before + strlen(SUM_PREFIX), NULL, 10);
    return acks_apply(acks, id, verdict);
}

void ack_relay_serve(struct tree *tree, struct request *request)
{
    char topic_id[UUID_TEXT_BYTES];
    const struct files_request *body = request->body;
    size_t count = 0, count_max = body->data.size < LINES_MAX ? body->data.size : LINES_MAX;
    struct relayed *relayed = arena_allocate(&request->arena, sizeof *relayed + count_max);
    if (relayed == NULL) {
        request_end(request, false);
        return;
    }
    struct acks *acks = &relayed->acks;
    *acks = (struct acks){.tree = tree,
                          .group = body->path,
                          .user = request->requester.principal,
                          .is_relayed = true,
                          .done = relayed_answer};
    relayed->request = request;
    ((struct files_call *)request->handler_state)->session = relayed;
    request->cancel = relayed_cancel;
    (void)snprintf(topic_id, sizeof topic_id, "%.*s", SLICE_PRINT(body->new_path));
    bool may_know = tree != NULL && uuid_from_text(topic_id, &acks->topic_id);
    acks_begin(acks);
    struct slice line_before = SLICE_EMPTY;
    for (struct slice lines = body->data; lines.size > 0 && count < count_max; count++) {
        struct slice line = line_take(&lines);
        relayed->known[count] = may_know && line_serve(acks, line, line_before);
        line_before = line;
    }
    ((struct files_response *)request->response)->data = slice_from(relayed->known, count);
    acks_release(acks);
}
