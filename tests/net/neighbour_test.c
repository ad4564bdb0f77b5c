/* SPDX-License-Identifier: Apache-2.0 */
/* Which peers of a container are other containers. With an engine: tests/container/environment.sh.
 */
#include "net/neighbour.h"
#include "tests/test.h"

#include <arpa/inet.h>
#include <stdio.h>

/* The container is 192.0.2.5/24, and its gateway 192.0.2.1. The last line is cut short. */
static bool is_neighbour(const char *host)
{
    char routes[300];
    struct address local, peer;
    (void)snprintf(routes, sizeof routes,
                   "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\n"
                   "eth0\t%08X\t00000000\t0001\t0\t0\t0\t%08X\t0\n"
                   "eth0\t00000000\t%08X\t0003\t0\t0\t100\t00000000\t0\n"
                   "eth1\t00000000\t",
                   inet_addr("192.0.2.0"), inet_addr("255.255.255.0"), inet_addr("192.0.2.1"));
    assert_int_equal(address_resolve("::ffff:192.0.2.5", 9092, &local, NULL), ERROR_NONE);
    assert_int_equal(address_resolve(host, 40000, &peer, NULL), ERROR_NONE);
    return neighbour_in_routes(routes, &local, &peer);
}

TEST(only_other_hosts_of_the_network_are_neighbours)
{
    assert_true(is_neighbour("192.0.2.6"));
    assert_true(is_neighbour("::ffff:192.0.2.6"));
    assert_false(is_neighbour("192.0.2.1"));
    assert_false(is_neighbour("192.0.2.5"));
    assert_false(is_neighbour("198.51.100.6"));
    assert_false(is_neighbour("127.0.0.1"));
    assert_false(is_neighbour("::1"));
}
