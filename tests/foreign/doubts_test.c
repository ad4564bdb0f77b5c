/* SPDX-License-Identifier: Apache-2.0 */
/* A caller can tell that the catalog shows a topic which an answer has contradicted. */
#include "cluster_fixture.h"

#include "foreign/fetched.h"
#include "tests/test.h"

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

TEST(a_new_id_is_a_doubt_until_it_is_confirmed)
{
    struct cluster_fixture *f = *state;
    struct slice name = slice_of("again");
    assert_int_equal(cluster_fixture_start(f), ERROR_NONE);
    struct fake_topic *topic = fake_topic_add(f, "again", 1);
    struct uuid old_id = topic->id;
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC, "again"), ERROR_NONE);
    assert_false(fetch_topic_is_doubted(f->broker, name));
    for (int i = 0; i < 2; i++) { /* No second broker can confirm the answer. */
        f->brokers[i].refuses = ERROR_LEADER_NOT_AVAILABLE;
        fake_broker_disconnect(f, &f->brokers[i]);
    }
    topic->id.bytes[0]++;

    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC, "again"), ERROR_NONE);
    assert_non_null(catalog_topic_find_id(f->broker->catalog, &old_id));
    assert_true(fetch_topic_is_doubted(f->broker, name));

    simulated_executor_run_for(f->executor, 10000);
    assert_non_null(catalog_topic_find_id(f->broker->catalog, &topic->id));
    assert_false(fetch_topic_is_doubted(f->broker, name));
}
