/* SPDX-License-Identifier: Apache-2.0 */
/* Raft's messages against the bytes that libraft 0.22.1 sends, and against hostile ones. */
#include "replicate/engine/carrier.h"

#include "base/memory.h"
#include "tests/test.h"

#include <string.h>

/* Decodes what `message` encodes to; gives back what it took. */
static void pass(const struct raft_message *message, struct raft_message *ret_message)
{
    uint8_t *bytes;
    size_t size, header_size, payload_size;
    assert_int_equal(message_encode(message, SLICE_EMPTY, &bytes, &size), ERROR_NONE);
    assert_int_equal(message_header_size(bytes, &header_size), ERROR_NONE);
    assert_int_equal(message_decode(bytes, bytes + MESSAGE_PREAMBLE_BYTES, header_size, ret_message,
                                    &payload_size),
                     ERROR_NONE);
    assert_int_equal(size, MESSAGE_PREAMBLE_BYTES + header_size + payload_size);
    if (payload_size > 0) {
        uint8_t *payload = raft_malloc(payload_size);
        memcpy(payload, bytes + MESSAGE_PREAMBLE_BYTES + header_size, payload_size);
        message_attach(ret_message, payload);
    }
    memory_free(bytes);
}

TEST(votes_pass)
{
    struct raft_message got;
    struct raft_message message = {.type = RAFT_REQUEST_VOTE,
                                   .request_vote = {.version = 2,
                                                    .term = 7,
                                                    .candidate_id = 3,
                                                    .last_log_index = 90,
                                                    .last_log_term = 6,
                                                    .disrupt_leader = true,
                                                    .pre_vote = true}};
    pass(&message, &got);
    assert_memory_equal(&got.request_vote, &message.request_vote, sizeof got.request_vote);
    struct raft_message result = {.type = RAFT_REQUEST_VOTE_RESULT,
                                  .request_vote_result = {.version = 2,
                                                          .term = 7,
                                                          .vote_granted = true,
                                                          .pre_vote = true,
                                                          .features = 513,
                                                          .capacity = 40000}};
    pass(&result, &got);
    assert_int_equal(got.request_vote_result.features, 513);
    assert_int_equal(got.request_vote_result.capacity, 40000);
    assert_true(got.request_vote_result.vote_granted && got.request_vote_result.pre_vote);
    struct raft_message now = {
        .type = RAFT_TIMEOUT_NOW,
        .timeout_now = {.version = 0, .term = 7, .last_log_index = 91, .last_log_term = 6}};
    pass(&now, &got);
    assert_memory_equal(&got.timeout_now, &now.timeout_now, sizeof got.timeout_now);
}

TEST(entries_pass)
{
    uint64_t data[] = {1, 2, 3};
    struct raft_entry entries[] = {{.term = 4, .type = RAFT_COMMAND, .buf = {data, 16}},
                                   {.term = 5, .type = RAFT_BARRIER, .buf = {&data[2], 8}}};
    struct raft_message got;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                   .append_entries = {.version = 1,
                                                      .term = 5,
                                                      .prev_log_index = 9,
                                                      .prev_log_term = 3,
                                                      .leader_commit = 8,
                                                      .entries = entries,
                                                      .n_entries = 2}};
    pass(&message, &got);
    const struct raft_append_entries *append = &got.append_entries;
    assert_int_equal(append->n_entries, 2);
    assert_int_equal(append->leader_commit, 8);
    assert_int_equal(append->entries[1].term, 5);
    assert_int_equal(append->entries[1].type, RAFT_BARRIER);
    assert_memory_equal(append->entries[0].buf.base, data, 16);
    assert_memory_equal(append->entries[1].buf.base, &data[2], 8);
    raft_free(append->entries[0].batch);
    raft_free(append->entries);
    struct raft_message result = {.type = RAFT_APPEND_ENTRIES_RESULT,
                                  .append_entries_result = {.version = 2,
                                                            .term = 5,
                                                            .rejected = 10,
                                                            .last_log_index = 9,
                                                            .features = 3,
                                                            .capacity = 65535}};
    pass(&result, &got);
    assert_memory_equal(&got.append_entries_result, &result.append_entries_result,
                        sizeof got.append_entries_result);
}

TEST(a_snapshot_passes)
{
    char data[] = "the image";
    struct raft_message got;
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT,
                                   .install_snapshot = {.version = 1,
                                                        .term = 5,
                                                        .last_index = 9,
                                                        .last_term = 3,
                                                        .conf_index = 2,
                                                        .data = {data, sizeof data}}};
    struct raft_configuration *members = &message.install_snapshot.conf;
    assert_int_equal(raft_configuration_add(members, 1, "a:1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(members, 2, "b:1", RAFT_STANDBY), 0);
    pass(&message, &got);
    const struct raft_install_snapshot *install = &got.install_snapshot;
    assert_int_equal(install->last_index, 9);
    assert_int_equal(install->conf.n, 2);
    assert_string_equal(install->conf.servers[1].address, "b:1");
    assert_string_equal(install->data.base, data);
    raft_free(install->data.base);
    raft_configuration_close(&got.install_snapshot.conf);
    raft_configuration_close(members);
}

/* As libraft 0.22.1 wrote it to a socket. */
TEST(the_bytes_are_those_of_libraft)
{
    static const uint8_t expected[] = {
        1,   0,   1,   0,   0,   0,   0,   0,
        64,  0,   0,   0,   0,   0,   0,   0, /* type, version, size of the header */
        5,   0,   0,   0,   0,   0,   0,   0,
        9,   0,   0,   0,   0,   0,   0,   0, /* term, previous index */
        3,   0,   0,   0,   0,   0,   0,   0,
        8,   0,   0,   0,   0,   0,   0,   0, /* previous term, committed */
        1,   0,   0,   0,   0,   0,   0,   0, /* entries */
        4,   0,   0,   0,   0,   0,   0,   0,
        1,   0,   0,   0,   8,   0,   0,   0, /* term, type, size */
        0,   0,   0,   0,   0,   0,   0,   0,
        'o', 'n', 'e', ' ', 'w', 'o', 'r', 'd'};
    char data[] = "one word";
    struct raft_entry entry = {.term = 4, .type = RAFT_COMMAND, .buf = {data, 8}};
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                   .append_entries = {.version = 1,
                                                      .term = 5,
                                                      .prev_log_index = 9,
                                                      .prev_log_term = 3,
                                                      .leader_commit = 8,
                                                      .entries = &entry,
                                                      .n_entries = 1}};
    uint8_t *bytes;
    size_t size;
    assert_int_equal(message_encode(&message, SLICE_EMPTY, &bytes, &size), ERROR_NONE);
    assert_int_equal(size, sizeof expected);
    assert_memory_equal(bytes, expected, sizeof expected);
    memory_free(bytes);
}

/* Every header cut short, and filled with what is large: nothing is read beyond it. */
TEST(hostile_headers_are_refused)
{
    for (uint8_t type = 0; type < 9; type++) {
        for (int fill = 0; fill < 256; fill += 85) {
            uint8_t preamble[MESSAGE_PREAMBLE_BYTES] = {type, 0, 2};
            for (size_t size = 1; size < 80; size++) {
                uint8_t *header = memory_allocate_raw(size); /* So that a sanitizer sees its end. */
                struct raft_message message;
                size_t payload_size;
                memset(header, fill, size);
                if (message_decode(preamble, header, size, &message, &payload_size) == ERROR_NONE &&
                    payload_size > 0)
                    message_drop(&message);
                memory_free(header);
            }
        }
    }
    uint8_t preamble[MESSAGE_PREAMBLE_BYTES] = {1};
    size_t size;
    assert_int_equal(message_header_size(preamble, &size), ERROR_MALFORMED);
    memset(preamble + 8, 255, 8);
    assert_int_equal(message_header_size(preamble, &size), ERROR_MALFORMED);
}
