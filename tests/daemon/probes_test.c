/* SPDX-License-Identifier: Apache-2.0 */
/* The answers of the probes, also for a node whose beats have ended. */
#include "daemon/probes.h"
#include "tests/test.h"

static void expect(struct probes *probes, const char *path, int status, const char *begin)
{
    struct http_request request = {.path = slice_of(path)};
    struct http_response response = {.status = 200};
    const struct http_route *route = http_table_find(&probes_routes, &request);
    assert_true(route->is_quick);
    route->handle(probes, &request, &response);
    assert_int_equal(response.status, status);
    assert_int_equal(strncmp(response.body.bytes, begin, strlen(begin)), 0);
    text_done(&response.body);
}

TEST(an_unready_node_is_alive)
{
    struct probes probes;
    probes_init(&probes);
    expect(&probes, "/livez", 200, "alive\n");
    expect(&probes, "/readyz", 503, "not ready: starting\n");
    probes_set_ready(&probes);
    expect(&probes, "/readyz", 200, "ready\n");
}

TEST(a_node_without_beats_is_stuck)
{
    struct probes probes;
    probes_init(&probes);
    probes.beat_ms -= PROBES_STUCK_MS + 1;
    expect(&probes, "/livez", 200, "alive\n"); /* A start may take longer. */
    probes.beat_ms -= PROBES_STUCK_OUTSIDE_SERVICE_MS;
    expect(&probes, "/livez", 503, "stuck: ");

    probes_set_ready(&probes);
    probes_beat(&probes, true);
    expect(&probes, "/livez", 200, "alive\n");
    probes.beat_ms -= PROBES_STUCK_MS + 1;
    expect(&probes, "/livez", 503, "stuck: ");
    expect(&probes, "/readyz", 503, "stuck: ");
}
