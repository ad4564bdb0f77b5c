/* SPDX-License-Identifier: Apache-2.0 */
/* Offsets of groups follow their topic into the trash and out of it. No other topic meets them. */
#include "handle/groups/offset_names.h"

#include "handle/broker_fixture.h"
#include "tests/test.h"

static struct slice kept_for(const struct broker_fixture *f, const char *name)
{
    const struct catalog *catalog = f->broker.catalog;
    return offsets_kept_name(catalog, catalog_topic_find(catalog, slice_of(name)), slice_of(name));
}

static void trash(struct broker_fixture *f, const struct uuid *id)
{
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_TRASH, .topic_id = *id, .deleted_by = slice_of("test")};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

static void restore(struct broker_fixture *f, const struct uuid *id, const char *name)
{
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_RESTORE, .topic_id = *id, .topic_name = slice_of(name)};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_topic_keeps_its_offsets_whatever_it_is_called)
{
    struct broker_fixture *f = *state;
    const struct catalog *catalog = f->broker.catalog;
    char kept[300];
    fixture_raise_level(f);
    struct uuid first = fixture_topic(f, "orders", 1)->id;
    assert_slice(kept_for(f, "orders"), "orders");
    assert_slice(offsets_topic_name(catalog, slice_of("orders")), "orders");

    trash(f, &first);
    assert_slice(kept_for(f, "orders"), ""); /* They are not those of a topic that is missing. */
    assert_true(slice_is_null(offsets_topic_name(catalog, slice_of("orders"))));

    struct uuid second = fixture_topic(f, "orders", 1)->id;
    (void)snprintf(kept, sizeof kept, "%.*s", SLICE_PRINT(kept_for(f, "orders")));
    assert_string_not_equal(kept, "orders");
    assert_slice(offsets_topic_name(catalog, slice_of(kept)), "orders");

    restore(f, &first, "old");
    assert_slice(kept_for(f, "old"), "orders");
    assert_slice(offsets_topic_name(catalog, slice_of("orders")), "old");
    trash(f, &second);
    assert_true(slice_is_null(offsets_topic_name(catalog, slice_of(kept))));
}

/* Offsets that Apache Kafka left for a topic that is gone are shown as they are. */
TEST(what_no_topic_has_keeps_its_name)
{
    struct broker_fixture *f = *state;
    assert_slice(kept_for(f, "gone"), "gone");
    assert_slice(offsets_topic_name(f->broker.catalog, slice_of("gone")), "gone");
}
