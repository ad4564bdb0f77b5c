/* SPDX-License-Identifier: Apache-2.0 */
/* Commands as bytes: there and back, damaged anywhere, too large, and without memory. */
#include "base/arena.h"
#include "base/memory.h"
#include "catalog_fixture.h"
#include "tests/test.h"

enum { ARENA_BYTES = 64 << 20, KIND_COUNT = CATALOG_ISR_CHANGES, KIND_GONE = 8 };

static const struct catalog_pair pairs[] = {
    {{(const uint8_t *)"retention.ms", 12}, {(const uint8_t *)"5", 1}},
    {{(const uint8_t *)"segment.ms", 10}, {NULL, 0}},
    {{(const uint8_t *)"cleanup.policy", 14}, {(const uint8_t *)"", 0}},
};

static const struct catalog_partition_name names[] = {
    {{{1, 2, 3}}, 0},
    {{{4}}, 70000},
};

static const struct catalog_isr_change isr_changes[] = {
    {{{{1, 2, 3}}, 0}, 4, 8, 2, {2, 1}, {4000000000, 7}},
    {{{{4}}, 70000}, 0, 1, 1, {6}, {9}},
};

/* A command of the kind with every field that the kind carries. */
static struct catalog_command sample(enum catalog_command_kind kind)
{
    struct catalog_command command = topic_command("orders", 7, 5);
    command.kind = kind;
    command.id = id_of(3);
    command.cluster_id = id_of(4);
    command.node = node_command(2).node;
    command.node.fenced = true;
    command.node.epoch = 77;
    command.node.sync_default = true;
    memcpy(command.node.rack, "east", 5);
    command.node.listener_count = 2;
    command.node.listeners[0] = (struct catalog_listener){"INSIDE", "10.0.0.1", 9092};
    command.node.listeners[1] = (struct catalog_listener){"OUTSIDE", "node2.example.org", 19092};
    command.node_id = 6;
    command.node_epoch = 1234567890123;
    command.fenced = true;
    command.clean = true;
    command.draining = true;
    command.unclean = true;
    command.placed = true;
    command.expected_count = 9;
    command.deleted_by = slice_of("kafka-topics");
    command.partition = (struct catalog_partition){.index = 3,
                                                   .leader = 2,
                                                   .leader_epoch = 4,
                                                   .partition_epoch = 8,
                                                   .replica_count = 2,
                                                   .replicas = {1, 2},
                                                   .isr_count = 1,
                                                   .isr = {2},
                                                   .removing_count = 1,
                                                   .removing = {1},
                                                   .recovering = true};
    command.isr_epochs[0] = 4000000000;
    command.partitions = names;
    command.partition_count = 2;
    command.isr_changes = isr_changes;
    command.isr_change_count = 2;
    if (kind == CATALOG_NOTE_SET)
        command.note = pairs[0];
    command.resource = CATALOG_RESOURCE_TOPIC;
    command.resource_name = slice_of("orders");
    command.pairs = pairs;
    command.pair_count = 3;
    command.feature = slice_of("metadata.version");
    command.feature_level = 25;
    return command;
}

/* Encoding what was decoded gives the same bytes, so nothing was lost. */
TEST(every_kind_survives_the_way_there_and_back)
{
    for (int kind = 1; kind <= KIND_COUNT; kind++) {
        if (kind == KIND_GONE)
            continue;
        struct catalog_command command = sample((enum catalog_command_kind)kind);
        struct catalog_command decoded;
        uint8_t *bytes = NULL, *again = NULL;
        size_t size = 0, again_size = 0;
        struct arena arena;
        arena_init(&arena, ARENA_BYTES);
        assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
        assert_int_equal(catalog_command_decode(bytes, size, &arena, &decoded), ERROR_NONE);
        assert_int_equal(catalog_command_encode(&decoded, &again, &again_size), ERROR_NONE);
        assert_int_equal(again_size, size);
        assert_memory_equal(again, bytes, size);
        assert_int_equal(decoded.kind, kind);
        assert_true(uuid_equals(&decoded.id, &command.id));
        assert_int_equal(decoded.wall_clock_ms, 5);
        memory_free(bytes);
        memory_free(again);
        arena_done(&arena);
    }
}

/* The fields themselves, of the richest kind: null values stay null, text ends in a NUL. */
TEST(a_topic_command_keeps_its_fields)
{
    struct catalog_command command = sample(CATALOG_TOPIC_CREATE);
    struct catalog_command decoded;
    uint8_t *bytes = NULL;
    size_t size = 0;
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    command.leader_epoch = 7;
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
    assert_int_equal(catalog_command_decode(bytes, size, &arena, &decoded), ERROR_NONE);

    assert_int_equal(decoded.leader_epoch, 7);
    assert_true(slice_equals_text(decoded.topic_name, "orders"));
    assert_int_equal(decoded.assignment_count, 5);
    assert_int_equal(decoded.assignments[1].replica_count, 3);
    assert_int_equal(decoded.assignments[1].replicas[0], 2);
    assert_int_equal(decoded.pair_count, 3);
    assert_string_equal((const char *)decoded.pairs[0].key.data, "retention.ms");
    assert_true(slice_is_null(decoded.pairs[1].value));
    assert_string_equal((const char *)decoded.pairs[2].value.data, "");
    memory_free(bytes);
    arena_done(&arena);
}

/* Every prefix and every changed byte decodes or fails; nothing else (run under the sanitizers). */
TEST_WITH(damage_anywhere_fails_cleanly, catalog_fixture_setup, catalog_fixture_teardown)
{
    struct catalog_fixture *f = *state;
    for (int kind = 1; kind <= KIND_COUNT; kind++) {
        if (kind == KIND_GONE)
            continue;
        struct catalog_command command = sample((enum catalog_command_kind)kind);
        struct catalog_command decoded;
        uint8_t *bytes = NULL;
        size_t size = 0;
        struct arena arena;
        arena_init(&arena, ARENA_BYTES);
        assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
        for (size_t i = 0; i < size; i++) {
            uint8_t *prefix = (uint8_t *)memory_copy_text(bytes, i);
            assert_int_not_equal(catalog_command_decode(prefix, i, &arena, &decoded), ERROR_NONE);
            memory_free(prefix);
            for (int bit = 0; bit < 256; bit += 51) {
                uint8_t was = bytes[i];
                bytes[i] = (uint8_t)(bytes[i] + bit);
                (void)catalog_apply(f->catalog, ++f->index, 1, bytes, size);
                bytes[i] = was;
            }
            arena_reset(&arena);
        }
        memory_free(bytes);
        arena_done(&arena);
    }
}

/* A count that promises more than the bytes hold asks for no memory. */
TEST(a_hostile_count_is_refused)
{
    struct catalog_command command = sample(CATALOG_CONFIG_SET);
    struct catalog_command decoded;
    uint8_t *bytes = NULL;
    size_t size = 0;
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
    size_t count_at = 26 + 1 + 2 + strlen("orders");
    assert_int_equal(bytes[count_at + 3], 3);
    memset(bytes + count_at, 0xff, 4);

    assert_int_equal(catalog_command_decode(bytes, size, &arena, &decoded), ERROR_MALFORMED);
    assert_int_equal(arena.used_bytes, 0);
    memory_free(bytes);
}

/* What a newer release wrote is told apart from damage. */
TEST_WITH(a_newer_version_is_not_damage, catalog_fixture_setup, catalog_fixture_teardown)
{
    struct catalog_fixture *f = *state;
    struct catalog_command command = sample(CATALOG_TOPIC_DELETE);
    uint8_t *bytes = NULL;
    size_t size = 0;
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
    bytes[0] = 99;
    assert_int_equal(catalog_apply(f->catalog, ++f->index, 1, bytes, size).error,
                     ERROR_UNSUPPORTED_VERSION);
    bytes[0] = 1;
    bytes[1] = KIND_GONE;
    assert_int_equal(catalog_apply(f->catalog, ++f->index, 1, bytes, size).error,
                     ERROR_UNSUPPORTED_VERSION);
    bytes[1] = 200;
    assert_int_equal(catalog_apply(f->catalog, ++f->index, 1, bytes, size).error,
                     ERROR_UNSUPPORTED_VERSION);
    memory_free(bytes);
}

/* Commands in the log of the single-node release: a registration loses nothing, a fence means any.
 */
TEST(commands_of_the_first_version_are_read)
{
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    static const struct {
        enum catalog_command_kind kind;
        size_t more; /* Bytes that version 2 has behind. */
    } cases[] = {{CATALOG_NODE_REGISTER, 3}, {CATALOG_NODE_FENCE, 8}, {CATALOG_TOPIC_CREATE, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct catalog_command command = sample(cases[i].kind), decoded;
        command.placed = false; /* Of a later version. */
        uint8_t *bytes = NULL;
        size_t size = 0;
        command.clean = false;
        assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
        bytes[0] = 1;
        assert_int_equal(catalog_command_decode(bytes, size - cases[i].more, &arena, &decoded),
                         ERROR_NONE);
        assert_int_equal(decoded.kind, cases[i].kind);
        assert_int_equal(decoded.clean, cases[i].kind == CATALOG_NODE_REGISTER);
        assert_int_equal(decoded.node_epoch, 0);
        memory_free(bytes);
    }
    struct catalog_command later = sample(CATALOG_NODE_DRAIN), decoded;
    uint8_t *bytes = NULL;
    size_t size = 0;
    assert_int_equal(catalog_command_encode(&later, &bytes, &size), ERROR_NONE);
    bytes[0] = 1;
    assert_int_equal(catalog_command_decode(bytes, size, &arena, &decoded),
                     ERROR_UNSUPPORTED_VERSION);
    memory_free(bytes);
    arena_done(&arena);
}

/* Encoded commands say whether they want space for records. */
TEST(commands_that_make_partitions_are_known)
{
    for (int kind = CATALOG_CLUSTER_INIT; kind <= CATALOG_PARTITIONS_ADD; kind++) {
        uint8_t *bytes;
        size_t size;
        const struct catalog_command command = sample((enum catalog_command_kind)kind);
        assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
        assert_int_equal(catalog_command_makes_partitions(bytes, size),
                         kind == CATALOG_TOPIC_CREATE || kind == CATALOG_PARTITIONS_ADD);
        assert_false(catalog_command_makes_partitions(bytes, 1));
        memory_free(bytes);
    }
}

/* Limits are kept on the way in too. */
TEST(a_command_that_is_too_large_is_not_encoded)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    struct catalog_command command = sample(CATALOG_TOPIC_CREATE);
    command.assignment_count = CATALOG_COMMAND_PARTITIONS_MAX + 1;
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_TOO_LARGE);
    command = sample(CATALOG_ISR_CHANGE);
    command.partition.isr_count = CATALOG_REPLICAS_MAX + 1;
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_TOO_LARGE);
    static char long_text[70000];
    command = sample(CATALOG_CONFIG_SET);
    command.resource_name = slice_from(long_text, sizeof long_text);
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_TOO_LARGE);
}

/* A refused heap is told apart from a command that is too large. */
TEST(a_refused_heap_is_reported)
{
    struct catalog_command command = sample(CATALOG_TOPIC_CREATE);
    struct catalog_command decoded;
    uint8_t *bytes = NULL;
    size_t size = 0;
    memory_fault_arm(0);
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_OUT_OF_MEMORY);
    memory_fault_arm(-1);
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    memory_fault_arm(0);
    assert_int_equal(catalog_command_decode(bytes, size, &arena, &decoded), ERROR_OUT_OF_MEMORY);
    memory_fault_arm(-1);
    memory_free(bytes);
    arena_done(&arena);
}
