/* SPDX-License-Identifier: Apache-2.0 */
/* A broker's half of Fetch 0 to 3 and ListOffsets 0. */
#include "cluster_fixture.h"

#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"

#include <cmocka.h>

#define ARRAY_READ(array)                                                                          \
    ((array) = read_array(reader, arena, false, false, 1, sizeof *(array), &array##_count))

static enum error fetch_decode(struct reader *reader, int16_t version, struct arena *arena,
                               void *ret_message)
{
    struct fetch_request *body = ret_message;
    fetch_request_init(body);
    assert_int_equal(read_int32(reader), -1);
    body->max_wait_ms = read_int32(reader);
    body->min_bytes = read_int32(reader);
    if (version == 3)
        body->max_bytes = read_int32(reader);
    ARRAY_READ(body->topics);
    for (uint32_t i = 0; i < body->topics_count; i++) {
        struct fetch_request_fetch_topic *topic = &body->topics[i];
        topic->topic = read_string(reader, false, false);
        ARRAY_READ(topic->partitions);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            fetch_request_fetch_partition_init(&topic->partitions[k]);
            topic->partitions[k].partition = read_int32(reader);
            topic->partitions[k].fetch_offset = read_int64(reader);
            topic->partitions[k].partition_max_bytes = read_int32(reader);
        }
    }
    assert_int_equal(reader_left(reader), 0);
    return reader->failure;
}

static void fetch_encode(struct writer *writer, int16_t version, const void *message)
{
    const struct fetch_response *response = message;
    if (version > 0)
        write_int32(writer, response->throttle_time_ms);
    write_int32(writer, (int32_t)response->responses_count);
    for (uint32_t i = 0; i < response->responses_count; i++) {
        const struct fetch_response_fetchable_topic_response *topic = &response->responses[i];
        write_string(writer, topic->topic, false, false);
        write_int32(writer, (int32_t)topic->partitions_count);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            write_int32(writer, topic->partitions[k].partition_index);
            write_int16(writer, topic->partitions[k].error_code);
            write_int64(writer, topic->partitions[k].high_watermark);
            write_bytes(writer, topic->partitions[k].records.data, false, false);
        }
    }
}

static enum error offsets_decode(struct reader *reader, int16_t version, struct arena *arena,
                                 void *ret_message)
{
    struct list_offsets_request *body = ret_message;
    assert_int_equal(version, 0);
    list_offsets_request_init(body);
    body->replica_id = read_int32(reader);
    ARRAY_READ(body->topics);
    for (uint32_t i = 0; i < body->topics_count; i++) {
        struct list_offsets_request_list_offsets_topic *topic = &body->topics[i];
        topic->name = read_string(reader, false, false);
        ARRAY_READ(topic->partitions);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            topic->partitions[k].partition_index = read_int32(reader);
            topic->partitions[k].timestamp = read_int64(reader);
            assert_int_equal(read_int32(reader), 1);
        }
    }
    assert_int_equal(reader_left(reader), 0);
    return reader->failure;
}

static void offsets_encode(struct writer *writer, int16_t version, const void *message)
{
    const struct list_offsets_response *response = message;
    assert_int_equal(version, 0);
    write_int32(writer, (int32_t)response->topics_count);
    for (uint32_t i = 0; i < response->topics_count; i++) {
        const struct list_offsets_response_list_offsets_topic_response *topic =
            &response->topics[i];
        write_string(writer, topic->name, false, false);
        write_int32(writer, (int32_t)topic->partitions_count);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            write_int32(writer, topic->partitions[k].partition_index);
            write_int16(writer, topic->partitions[k].error_code);
            write_int32(writer, topic->partitions[k].error_code == 0);
            if (topic->partitions[k].error_code == 0)
                write_int64(writer, topic->partitions[k].offset);
        }
    }
}

struct api fake_api_of(const struct call *call)
{
    struct api api = *call->api;
    if (api.request.decode == NULL) {
        api.request.decode = api.key == API_FETCH ? fetch_decode : offsets_decode;
        api.response.encode = api.key == API_FETCH ? fetch_encode : offsets_encode;
        api.response.init = api_find((int16_t)api.key)->response.init;
    }
    return api;
}
