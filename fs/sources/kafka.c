/* SPDX-License-Identifier: Apache-2.0 */
/* The source for a partition on any Kafka broker. A text position is an offset there. */
#include "fs/sources/leader.h"

#include "base/memory.h"
#include "client/aborted.h"
#include "wire/api_fetch.h"

static enum error kafka_fill(struct fetch *fetch)
{
    fetch->kafka.offset = (int64_t)fetch->at.text;
    fetch->kafka.max_bytes = fetch->max_bytes;
    fetch->kafka.leader_epoch = fetch->known.epoch;
    fetch->kafka.read_uncommitted = fetch->source->tree->options.read_uncommitted;
    return client_fetch_prepare(&fetch->kafka, &fetch->request);
}

/* No records mean the end of the partition and nothing else. A broker may withhold some, and the
 * high watermark of a new leader may trail the one that the reader has seen. */
static bool is_the_end(const struct fetch *fetch)
{
    const struct fetch_response_partition_data *data = client_fetch_data(&fetch->request);
    int64_t high = data->high_watermark, offset = client_fetch_offset(&fetch->kafka);
    int64_t stable = data->last_stable_offset >= 0 ? data->last_stable_offset : high;
    return offset >= tree_end_offset(fetch->source->tree, high, stable) &&
           (high < 0 || offset <= high);
}

static enum error kafka_error_of(struct client_request *request)
{
    struct fetch *fetch = fetch_of(request);
    enum error error = client_fetch_answered(&fetch->kafka, request);
    if (client_fetch_data(request) == NULL)
        return error;
    fetch->records = client_fetch_data(request)->records.data;
    fetch->text_start = (uint64_t)fetch->kafka.log_start;
    fetch->first_text = (uint64_t)client_fetch_offset(&fetch->kafka);
    return fetch->records.size > 0 || is_the_end(fetch) ? ERROR_NONE : ERROR_OFFSET_NOT_AVAILABLE;
}

/* False: the window has as many holes as it may have. */
static bool hole_add(struct batch_window *window, size_t position, size_t size)
{
    struct log_hole *next = &window->holes[window->hole_count];
    if (window->hole_count > 0 && next[-1].position + next[-1].size == position)
        next[-1].size += (uint32_t)size;
    else if (window->hole_count < LOG_HOLES_MAX)
        window->holes[window->hole_count++] = (struct log_hole){(uint32_t)position, (uint32_t)size};
    else
        return false;
    return true;
}

/* Keeps the batches up to one that is cut short or damaged. A first one that is cut short stays:
 * the read then asks for its size. */
static enum error kafka_holes_find(struct fetch *fetch, struct batch_window *window)
{
    struct client_aborted aborted;
    struct batch_header header;
    struct slice rest = fetch->records;
    size_t size = 0;
    enum error error = client_aborted_init(&aborted, client_fetch_data(&fetch->request));
    if (error == ERROR_NONE && aborted.count > 0) {
        size_t most = rest.size / BATCH_HEADER_BYTES + 1;
        window->holes = memory_allocate_array(most < LOG_HOLES_MAX ? most : LOG_HOLES_MAX,
                                              sizeof *window->holes);
        error = window->holes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    }
    while (error == ERROR_NONE && (error = fetched_batch_take(&rest, &header)) == ERROR_NONE) {
        if (client_aborted_has(&aborted, &header) && !hole_add(window, size, header.size))
            break;
        size += header.size;
    }
    client_aborted_done(&aborted);
    if (size > 0)
        fetch->records.size = size;
    return size > 0 || error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static const struct fetch_protocol kafka_fetch = {API_FETCH, CLIENT_FETCH_VERSION, kafka_fill,
                                                  kafka_error_of, kafka_holes_find};

const struct source_ops kafka_source = {LEADER_OPS, .protocol = &kafka_fetch};
