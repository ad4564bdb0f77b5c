/* SPDX-License-Identifier: Apache-2.0 */
/* A client's half of the versions that the schemas lack. None of them is flexible. */
#include "foreign/old_apis.h"

#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"

enum {
    FETCH_WITH_THROTTLE = 1,
    FETCH_WITH_MAX_BYTES = 3,
    /* The least that an element takes of a frame. */
    TOPIC_BYTES = 6,
    FETCHED_BYTES = 18,
    LISTED_BYTES = 10,
};

#define ARRAY_READ(array, wire_size)                                                               \
    ((array) = read_array(reader, arena, false, false, wire_size, sizeof *(array), &array##_count))

static void fetch_encode(struct writer *writer, int16_t version, const void *message)
{
    const struct fetch_request *body = message;
    write_int32(writer, body->replica_id);
    write_int32(writer, body->max_wait_ms);
    write_int32(writer, body->min_bytes);
    if (version >= FETCH_WITH_MAX_BYTES)
        write_int32(writer, body->max_bytes);
    write_count(writer, body->topics, body->topics_count, false, false);
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct fetch_request_fetch_topic *topic = &body->topics[i];
        write_string(writer, topic->topic, false, false);
        write_count(writer, topic->partitions, topic->partitions_count, false, false);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            write_int32(writer, topic->partitions[k].partition);
            write_int64(writer, topic->partitions[k].fetch_offset);
            write_int32(writer, topic->partitions[k].partition_max_bytes);
        }
    }
}

static enum error fetch_decode(struct reader *reader, int16_t version, struct arena *arena,
                               void *ret_message)
{
    struct fetch_response *response = ret_message;
    fetch_response_init(response);
    if (version >= FETCH_WITH_THROTTLE)
        response->throttle_time_ms = read_int32(reader);
    ARRAY_READ(response->responses, TOPIC_BYTES);
    for (uint32_t i = 0; i < response->responses_count; i++) {
        struct fetch_response_fetchable_topic_response *topic = &response->responses[i];
        topic->topic = read_string(reader, false, false);
        ARRAY_READ(topic->partitions, FETCHED_BYTES);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            struct fetch_response_partition_data *data = &topic->partitions[k];
            fetch_response_partition_data_init(data);
            data->partition_index = read_int32(reader);
            data->error_code = read_int16(reader);
            data->high_watermark = read_int64(reader);
            data->records.data = read_bytes(reader, false, true);
        }
    }
    return reader->failure;
}

static void offsets_encode(struct writer *writer, int16_t version, const void *message)
{
    const struct list_offsets_request *body = message;
    (void)version;
    write_int32(writer, body->replica_id);
    write_count(writer, body->topics, body->topics_count, false, false);
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct list_offsets_request_list_offsets_topic *topic = &body->topics[i];
        write_string(writer, topic->name, false, false);
        write_count(writer, topic->partitions, topic->partitions_count, false, false);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            write_int32(writer, topic->partitions[k].partition_index);
            write_int64(writer, topic->partitions[k].timestamp);
            write_int32(writer, 1); /* MaxNumOffsets. */
        }
    }
}

static enum error offsets_decode(struct reader *reader, int16_t version, struct arena *arena,
                                 void *ret_message)
{
    struct list_offsets_response *response = ret_message;
    (void)version;
    list_offsets_response_init(response);
    ARRAY_READ(response->topics, TOPIC_BYTES);
    for (uint32_t i = 0; i < response->topics_count; i++) {
        struct list_offsets_response_list_offsets_topic_response *topic = &response->topics[i];
        topic->name = read_string(reader, false, false);
        ARRAY_READ(topic->partitions, LISTED_BYTES);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            struct list_offsets_response_list_offsets_partition_response *listed =
                &topic->partitions[k];
            list_offsets_response_list_offsets_partition_response_init(listed);
            listed->partition_index = read_int32(reader);
            listed->error_code = read_int16(reader);
            int32_t count = read_int32(reader);
            if (count == 1)
                listed->offset = read_int64(reader);
            else if (count != 0)
                reader_fail(reader, ERROR_MALFORMED);
        }
    }
    return reader->failure;
}

const struct api *old_api_find(enum api_key key)
{
    static const struct api fetch = {
        .name = "Fetch",
        .key = API_FETCH,
        .version_max = FETCH_WITH_MAX_BYTES,
        .flexible_version = INT16_MAX,
        .request = {.size = sizeof(struct fetch_request), .encode = fetch_encode},
        .response = {.size = sizeof(struct fetch_response), .decode = fetch_decode},
        .throttle_at = offsetof(struct fetch_response, throttle_time_ms)};
    static const struct api offsets = {
        .name = "ListOffsets",
        .key = API_LIST_OFFSETS,
        .flexible_version = INT16_MAX,
        .request = {.size = sizeof(struct list_offsets_request), .encode = offsets_encode},
        .response = {.size = sizeof(struct list_offsets_response), .decode = offsets_decode},
        .throttle_at = -1};
    return key == API_FETCH ? &fetch : key == API_LIST_OFFSETS ? &offsets : NULL;
}
