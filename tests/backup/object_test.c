/* SPDX-License-Identifier: Apache-2.0 */
/* Keys and trailers of objects, and the part of the bucket seam that all buckets share. */
#include "backup/object.h"

#include "base/byteorder.h"
#include "base/crc32c.h"
#include "sim/simulated_bucket.h"
#include "tests/test.h"

static const char piece_key[] =
    "01000000000000000000000000000000/pieces/ab/cd0000000000000000000000000000";

static struct buffer *sealed(void)
{
    struct buffer *object = buffer_new(7 + OBJECT_TRAILER_BYTES);
    memcpy(object->data, "payload", 7);
    object->size = 7;
    object_seal(object, OBJECT_PIECE, piece_key);
    return object;
}

TEST(a_key_reads_back)
{
    struct uuid generation = {{1}}, id = {{0xab, 0xcd}}, read_generation, read_id;
    enum object_kind kind;
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_PIECE, &generation, &id, key);
    assert_string_equal(key, piece_key);
    assert_true(bucket_key_valid(key));
    assert_true(object_key_read(key, &kind, &read_generation, &read_id));
    assert_int_equal(kind, OBJECT_PIECE);
    assert_true(uuid_equals(&read_generation, &generation) && uuid_equals(&read_id, &id));
    for (size_t size = strlen(key); size-- > 0;) {
        key[size] = '\0';
        assert_false(object_key_read(key, &kind, &read_generation, &read_id));
    }
    assert_false(bucket_key_valid("a//b") || bucket_key_valid("/a") || bucket_key_valid("a/../b"));
}

TEST(any_damage_is_named)
{
    struct buffer *object = sealed();
    struct slice whole = slice_from(object->data, object->size), payload;
    assert_int_equal(object_open(whole, OBJECT_PIECE, piece_key, &payload, NULL), ERROR_NONE);
    assert_true(slice_equals_text(payload, "payload"));
    assert_int_equal(object_open(whole, OBJECT_TAIL, piece_key, &payload, NULL),
                     ERROR_CORRUPT_MESSAGE);
    assert_int_equal(object_open(whole, OBJECT_PIECE, piece_key + 1, &payload, NULL),
                     ERROR_CORRUPT_MESSAGE);
    for (size_t i = 0; i < object->size; i++) {
        struct failure failure = {0};
        assert_int_equal(
            object_open(slice_from(object->data, i), OBJECT_PIECE, piece_key, &payload, NULL),
            ERROR_CORRUPT_MESSAGE);
        object->data[i] ^= 4;
        assert_int_equal(object_open(whole, OBJECT_PIECE, piece_key, &payload, &failure),
                         ERROR_CORRUPT_MESSAGE);
        assert_non_null(strstr(failure.where, piece_key));
        object->data[i] ^= 4;
    }
    object->data[7 + 1] = 2;
    store_be32(object->data + 7 + 4,
               crc32c(crc32c(0, piece_key, strlen(piece_key)), object->data, 7 + 4));
    assert_int_equal(object_open(whole, OBJECT_PIECE, piece_key, &payload, NULL),
                     ERROR_UNSUPPORTED_VERSION);
    buffer_unref(object);
}

static void ended(struct bucket_request *request)
{
    ++*(int *)request->context;
}

static enum error carry_out(struct simulated_executor *events, struct bucket_request *request)
{
    int ends = 0;
    request->done = ended;
    request->context = &ends;
    bucket_start(request);
    assert_int_equal(ends, 0);
    simulated_executor_run_until_idle(events);
    assert_int_equal(ends, 1);
    request->context = NULL;
    bucket_request_done(request);
    return request->error;
}

TEST(a_read_only_bucket_is_only_read)
{
    struct simulated_executor *events = simulated_executor_new(1, NULL);
    struct simulated_store *store = simulated_store_new(1);
    struct simulated_bucket *view = simulated_bucket_new(store, events);
    struct bucket *bucket = simulated_bucket_seam(view);
    struct bucket_request request;
    for (int is_read_only = 0; is_read_only <= 1; is_read_only++) {
        bucket->is_read_only = is_read_only;
        bucket_request_init(&request, bucket, BUCKET_PUT, piece_key);
        request.body = sealed();
        assert_int_equal(carry_out(events, &request), is_read_only ? ERROR_READ_ONLY : ERROR_NONE);
    }
    bucket_request_init(&request, bucket, BUCKET_REMOVE, piece_key);
    assert_int_equal(carry_out(events, &request), ERROR_READ_ONLY);
    object_get_init(&request, bucket, piece_key);
    assert_int_equal(carry_out(events, &request), ERROR_NONE);
    assert_int_equal(bucket->bytes_sent, 7 + OBJECT_TRAILER_BYTES);
    assert_int_equal(bucket->bytes_received, 7);
    simulated_store_damage(store, piece_key, 0);
    object_get_init(&request, bucket, piece_key);
    assert_int_equal(carry_out(events, &request), ERROR_CORRUPT_MESSAGE);
    assert_int_equal(simulated_store_counts(store)->requests, 3);
    simulated_bucket_free(view);
    simulated_store_free(store);
    simulated_executor_free(events);
}
