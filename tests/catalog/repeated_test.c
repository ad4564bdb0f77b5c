/* SPDX-License-Identifier: Apache-2.0 */
/* A command that was applied before, and whose outcome is forgotten, is not refused because of
 * itself. */
#include "base/memory.h"
#include "catalog_fixture.h"
#include "tests/test.h"

static enum error repeated(struct catalog_fixture *f, const struct catalog_command *command,
                           enum error error)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    assert_int_equal(catalog_command_encode(command, &bytes, &size), ERROR_NONE);
    enum error outcome = catalog_repeated_outcome(f->catalog, bytes, size, error);
    memory_free(bytes);
    return outcome;
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

/* Each is applied twice, with so much between that the first outcome is forgotten. */
TEST(it_comes_to_what_it_did)
{
    struct catalog_fixture *f = *state;
    struct catalog_command create = topic_command("orders", 1, 2);
    struct catalog_command grow = topic_command("", 1, 3);
    grow.kind = CATALOG_PARTITIONS_ADD;
    grow.expected_count = 2;
    struct catalog_command delete = {.kind = CATALOG_TOPIC_DELETE, .topic_id = id_of(1)};
    struct catalog_command leave = {.kind = CATALOG_NODE_UNREGISTER, .node_id = 3};
    struct catalog_command *const commands[] = {&create, &grow, &delete, &leave};
    for (uint8_t i = 0; i < 4; i++) {
        commands[i]->id = id_of((uint8_t)(100 + i));
        assert_int_equal(apply(f, commands[i]).error, ERROR_NONE);
        for (int other = 0; other < CATALOG_OUTCOMES_KEPT; other++) {
            struct catalog_command take = {.kind = CATALOG_NODE_ID_TAKE};
            take.id.bytes[0] = i + 1;
            take.id.bytes[1] = (uint8_t)other;
            take.id.bytes[2] = (uint8_t)(other >> 8);
            take.id.bytes[3] = 77;
            assert_int_equal(apply(f, &take).error, ERROR_NONE);
        }
        enum error error = apply(f, commands[i]).error;
        assert_int_not_equal(error, ERROR_NONE);
        assert_int_equal(repeated(f, commands[i], error), ERROR_NONE);
    }
}

/* A topic of that name that somebody else made, or other refusals, stay what they are. */
TEST(refusals_by_others_stay)
{
    struct catalog_fixture *f = *state;
    make_topic(f, "orders", 1, 2);
    struct catalog_command create = topic_command("orders", 2, 2);
    assert_int_equal(repeated(f, &create, ERROR_TOPIC_ALREADY_EXISTS), ERROR_TOPIC_ALREADY_EXISTS);
    create = topic_command("orders", 1, 2);
    assert_int_equal(repeated(f, &create, ERROR_INVALID_REQUEST), ERROR_INVALID_REQUEST);
    struct catalog_command grow = topic_command("", 1, 3);
    grow.kind = CATALOG_PARTITIONS_ADD;
    grow.expected_count = 1;
    assert_int_equal(repeated(f, &grow, ERROR_INVALID_PARTITIONS), ERROR_INVALID_PARTITIONS);
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 8};
    assert_int_equal(repeated(f, &fence, ERROR_BROKER_ID_NOT_REGISTERED),
                     ERROR_BROKER_ID_NOT_REGISTERED);
}
