/* SPDX-License-Identifier: Apache-2.0 */
/* The text of the pages. A browser reads them in tests/node/status_page.sh. */
#include "page/routes.h"

#include "base/memory.h"
#include "commit_fixture.h"
#include "tests/test.h"

#include <stdio.h>

static struct http_response get(struct page_site *site, const char *address)
{
    char target[256];
    struct http_request request = {.method = HTTP_METHOD_GET};
    struct http_response response = {.status = 200};
    (void)snprintf(target, sizeof target, "%s", address);
    http_request_read_target(&request, target);
    const struct http_route *route = http_table_find(&page_routes, &request);
    assert_non_null(route);
    route->handle(site, &request, &response);
    return response;
}

/* The page's text has "|" between cells, and no tags. */
static bool says(struct broker_fixture *f, const char *address, int status, const char *words)
{
    struct page_site *site;
    assert_int_equal(page_site_open(NULL, &f->broker, &site), ERROR_NONE);
    struct http_response response = get(site, address);
    assert_int_equal(response.status, status);
    char *to = response.body.bytes;
    for (const char *from = to; *from != '\0'; from++) {
        if (*from != '<') {
            *to++ = *from;
            continue;
        }
        bool ends_cell = strncmp(from, "</td>", 5) == 0;
        from = strchr(from, '>');
        if (ends_cell)
            *to++ = '|';
    }
    *to = '\0';
    bool is_said = strstr(response.body.bytes, words) != NULL;
    text_done(&response.body);
    page_site_close(site);
    return is_said;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_partition_without_a_commit_is_lag)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 2);
    fixture_append(f, "orders", 0, 70, -1);
    fixture_append(f, "orders", 1, 30, -1);
    commit_offset(f, slice_of("billing"), "orders", 0, 65);
    assert_true(says(f, "/groups", 200, "billing|Empty|0|orders||35 30 no commit|"));
    assert_true(says(f, "/topic?name=orders", 200, "billing|Empty|0|orders||35 30 no commit|"));
    assert_true(says(f, "/topics", 200, "orders |2|–||100|35|"));
    assert_true(
        says(f, "/group?name=billing", 200, "orders/1|–|no commit|30|30|\norders/0|–|65|70|5|"));
}

TEST(tables_are_filtered_sorted_and_paged)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 60);
    (void)fixture_topic(f, "returns", 1);
    fixture_append(f, "orders", 57, 3, -1);
    assert_true(says(f, "/topics?filter=TURN", 200, "returns"));
    assert_false(says(f, "/topics?filter=TURN", 200, "orders"));
    assert_true(says(f, "/topics?filter=x", 200, "No name matches"));
    assert_true(says(f, "/topics?sort=name&reverse=yes", 200, "Size\nreturns"));
    assert_true(says(f, "/topic?name=orders&table=partitions&sort=size", 200, "Size\n57|"));
    assert_true(says(f, "/topic?name=orders&table=groups&sort=size", 200, "Size\n0|"));
    assert_true(says(f, "/topic?name=orders&page=2", 200, "51–60 of 60"));
    assert_true(says(f, "/topic?name=orders&page=99999999999999999999", 200, "51–60 of 60"));
    assert_true(says(f, "/topic?name=orders&page=-1&sort=%00", 200, "1–50 of 60"));
}

TEST(the_users_topics_come_first)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 1);
    commit_offset(f, slice_of("billing"), "orders", 0, 0);
    assert_true(says(f, "/topics", 200, "Size\norders"));
    assert_true(says(f, "/node?id=1&sort=behind", 200, "Size\norders/0"));
}

TEST(advice_needs_no_mount)
{
    struct broker_fixture *f = *state;
    fixture_add_node(f, 2);
    fixture_fence(f, 2, true);
    assert_true(says(f, "/", 200,
                     "topicfs files write .brokers/2/.ctl drain, then topicfs files write "
                     ".brokers/2/.ctl remove"));
    assert_false(says(f, "/", 200, "echo "));
}

TEST(a_cut_list_of_faults_says_so)
{
    struct broker_fixture *f = *state;
    for (int32_t id = 2; id <= 9; id++) {
        fixture_add_node(f, id);
        fixture_fence(f, id, true);
    }
    assert_true(says(f, "/topics", 200, "Show 2 more"));
    assert_false(says(f, "/topics", 200, ".brokers/9/.ctl"));
    assert_true(says(f, "/?faults=all", 200, ".brokers/9/.ctl"));
    assert_false(says(f, "/?faults=all", 200, "Show 2 more"));
}

TEST(a_missing_name_is_not_found)
{
    struct broker_fixture *f = *state;
    assert_true(says(f, "/", 200, "There is no topic yet"));
    assert_true(says(f, "/topic", 404, "No such topic"));
    assert_true(says(f, "/topic?name=a%00%3Cb", 404, "a\\x00&lt;b"));
    assert_true(says(f, "/group?key=1", 404, "No such group"));
    assert_true(says(f, "/node?id=01", 404, "No such node"));
}

TEST(without_memory_there_is_no_half_page)
{
    static const char *const addresses[] = {
        "/", "/topics", "/groups", "/topic?name=orders", "/group?name=billing", "/node?id=1"};
    struct broker_fixture *f = *state;
    struct page_site *site;
    (void)fixture_topic(f, "orders", 2);
    commit_offset(f, slice_of("billing"), "orders", 0, 0);
    assert_int_equal(page_site_open(NULL, &f->broker, &site), ERROR_NONE);
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        bool fired = true;
        for (long refused = 0; fired; refused++) {
            memory_fault_arm(refused);
            struct http_response response = get(site, addresses[i]);
            fired = memory_fault_fired();
            memory_fault_arm(-1);
            assert_int_equal(response.status == 503 || response.body.failed, fired);
            text_done(&response.body);
        }
    }
    page_site_close(site);
}

TEST(a_scraper_may_leave_series_out)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 2);
    fixture_append(f, "orders", 0, 7, -1);
    commit_offset(f, slice_of("billing"), "orders", 0, 5);
    assert_true(says(f, "/metrics", 200, "kafka_consumergroup_lag{"));
    assert_false(says(f, "/metrics?without=partitions", 200, "partition=\""));
    assert_true(says(f, "/metrics?without=partitions", 200,
                     "lag_sum{consumergroup=\"billing\",topic=\"orders\"} 2"));
    assert_true(says(f, "/metrics?without=groups", 200, "partition=\""));
    assert_false(says(f, "/metrics?without=partitions,groups", 200, "billing"));
    assert_true(says(f, "/metrics?without=groups", 200, "\"classic\",state=\"Empty\"} 1"));
    assert_true(says(f, "/metrics?without=groups,partition", 400, "without= takes"));
}
