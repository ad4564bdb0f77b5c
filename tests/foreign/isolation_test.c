/* SPDX-License-Identifier: Apache-2.0 */
/* A broker that is cut off from its cluster still answers its clients, but with old metadata. */
#include "cluster_fixture.h"
#include "tests/test.h"

static bool finds_new_topic(struct cluster_fixture *f, const char *name)
{
    (void)fake_topic_add(f, name, 1);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_NONE);
    return catalog_topic_find(f->broker->catalog, slice_of(name)) != NULL;
}

static struct fake_broker *informant_of(struct cluster_fixture *f)
{
    struct client_target target = {.kind = CLIENT_TO_ANY_NODE};
    struct client_route route;
    assert_int_equal(client_target_find(f->broker, &target, &route), ERROR_NONE);
    return &f->brokers[route.node_id - 1];
}

static struct fake_broker *informant_cut_off(struct cluster_fixture *f)
{
    assert_int_equal(cluster_fixture_start(f), ERROR_NONE);
    (void)cluster_fixture_topic(f, "before", 1);
    /* The first request to a listed broker ends the use of the bootstrap address. */
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC_CONFIG, "before"), ERROR_NONE);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_NONE);
    struct fake_broker *broker = informant_of(f);
    fake_broker_lag(f, broker);
    broker->lacks_controller = true;
    return broker;
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

TEST(the_other_brokers_are_asked)
{
    struct cluster_fixture *f = *state;
    const struct fake_broker *cut_off = informant_cut_off(f);
    assert_true(finds_new_topic(f, "first"));
    assert_true(finds_new_topic(f, "second"));
    assert_ptr_not_equal(informant_of(f), cut_off);
}

TEST(brokers_that_have_restarted_are_asked_too)
{
    struct cluster_fixture *f = *state;
    const struct fake_broker *cut_off = informant_cut_off(f);
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        if (&f->brokers[i] != cut_off)
            fake_broker_disconnect(f, &f->brokers[i]);
    foreign_link_report(f->cluster, -1, "localhost", f->brokers[0].port, "Connection refused");
    assert_true(finds_new_topic(f, "first"));
}

TEST(the_others_are_asked_again_after_their_election)
{
    struct cluster_fixture *f = *state;
    const struct fake_broker *cut_off = informant_cut_off(f);
    f->controller_id = -1;
    for (int i = 0; i < 5; i++)
        assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_NONE);
    f->controller_id = cut_off->id % FAKE_BROKERS + 1;
    for (int i = 0; i < FAKE_BROKERS; i++)
        assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_NONE);
    assert_true(finds_new_topic(f, "first"));
    assert_true(finds_new_topic(f, "second"));
}

TEST(the_last_broker_still_answers)
{
    struct cluster_fixture *f = *state;
    const struct fake_broker *survivor = informant_cut_off(f);
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        if (&f->brokers[i] != survivor)
            f->brokers[i].refuses = ERROR_LEADER_NOT_AVAILABLE;
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_NONE);
    uint32_t requests = f->request_count;
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_NONE);
    assert_int_equal(f->request_count, requests + 1);
}
