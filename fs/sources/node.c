/* SPDX-License-Identifier: Apache-2.0 */
/* The source for a partition on another topicfs node. TextRead finds a text position there. */
#include "fs/sources/leader.h"

#include "base/memory.h"
#include "wire/api_text_read.h"

static enum error node_fill(struct fetch *fetch)
{
    struct text_read_request *body = fetch->request.body;
    int64_t position = (int64_t)fetch->at.text + fetch->known.shift;
    body->topic_id = fetch->source->topic_id;
    body->partition_index = fetch->source->index;
    body->leader_epoch = fetch->known.epoch;
    body->read_uncommitted = fetch->source->tree->options.read_uncommitted;
    body->takes_holes = true;
    body->position = position < 0 ? 0 : position;
    body->offset = fetch->at.anchor.offset;
    if (fetch->at.is_sought)
        body->counted_from = fetch->at.first_offset > 0 ? fetch->at.first_offset : 0;
    body->max_bytes = fetch->max_bytes;
    return ERROR_NONE;
}

/* A follower may never ask for the extent, and retention would remove the anchor behind it. */
static void anchor_advance(const struct fetch *fetch)
{
    const struct source *source = fetch->source;
    struct remote_partition *known = remote_find(source->tree, &source->topic_id, source->index);
    if (known == NULL || known->epoch != fetch->known.epoch || known->era != fetch->known.era ||
        known->anchor_offset >= fetch->at.anchor.offset)
        return;
    known->anchor_offset = fetch->at.anchor.offset;
    known->anchor_text = fetch->anchor_text;
    if (text_is_before(known->text_end, known->anchor_text))
        known->text_end = known->anchor_text;
}

static enum error node_error_of(struct client_request *request)
{
    struct fetch *fetch = fetch_of(request);
    struct tree *tree = fetch->source->tree;
    const struct text_read_response *response = request->response;
    uint64_t shift = (uint64_t)fetch->known.shift;
    enum error error = error_from_kafka(response->error_code);
    fetch->miss = (struct failure){0};
    if (response->text_era != 0 && response->text_era != fetch->known.era)
        return ERROR_PENDING; /* The shift has to be found anew, as for a new leader. */
    if (response->bucket_trouble.size > 0)
        (void)failure_because(&fetch->miss, error, "%.*s", SLICE_PRINT(response->bucket_trouble));
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED && fetch->read != NULL &&
        tree_can(tree)->checks_rights &&
        guard_allows(tree, fetch->read->caller, fetch->source->inode, NEED_READ))
        return ERROR_LEADER_NOT_AVAILABLE; /* The leader does not know the rule yet. */
    if (error != ERROR_NONE)
        return error;
    fetch->records = response->records.data;
    fetch->first_text = (uint64_t)response->batch_position - shift;
    fetch->text_start = (uint64_t)response->text_start - shift;
    if (response->shift_age_ns >= 0)
        fetch->shifted_ns = executor_monotonic_ns(tree_executor(tree)) - response->shift_age_ns;
    fetch->has_anchor_text = response->position >= 0;
    fetch->anchor_text = (uint64_t)response->position - shift;
    fetch->is_below_start = response->is_below_start;
    if (fetch->has_anchor_text && fetch->records.size > 0)
        anchor_advance(fetch);
    return ERROR_NONE;
}

static enum error node_holes_find(struct fetch *fetch, struct batch_window *window)
{
    const struct text_read_response *response = fetch->request.response;
    if (response->holes_count == 0)
        return ERROR_NONE;
    if (response->holes_count > LOG_HOLES_MAX)
        return ERROR_CORRUPT_MESSAGE;
    window->holes = memory_allocate_array(response->holes_count, sizeof *window->holes);
    if (window->holes == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < response->holes_count; i++) {
        const struct text_read_response_hole *hole = &response->holes[i];
        if (hole->position < 0 || hole->size <= 0)
            return ERROR_CORRUPT_MESSAGE;
        window->holes[window->hole_count++] =
            (struct log_hole){(uint32_t)hole->position, (uint32_t)hole->size};
    }
    return ERROR_NONE;
}

static const struct fetch_protocol text_read = {API_TEXT_READ, 0, node_fill, node_error_of,
                                                node_holes_find};

const struct source_ops node_source = {LEADER_OPS, .protocol = &text_read};
