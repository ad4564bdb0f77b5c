/* SPDX-License-Identifier: Apache-2.0 */
/* Decoding of targets, the choice of a route, and which hosts are this machine. */
#include "http/route.h"
#include "tests/test.h"

TEST(a_target_is_decoded)
{
    char target[] = "/a+b%2Fc%3f%zz%4?sort=lag&&n%61me=x+y%00%26=z&flag&sort=size&=1";
    struct http_request request = {0};
    http_request_read_target(&request, target);
    assert_true(slice_equals_text(request.path, "/a+b/c?%zz%4"));
    assert_int_equal(request.parameter_count, 4);
    assert_true(slice_equals_text(http_request_parameter(&request, "sort"), "lag"));
    assert_true(slice_equals(http_request_parameter(&request, "name"), slice_from("x y\0&=z", 7)));
    assert_true(slice_equals_text(http_request_parameter(&request, "flag"), ""));
    assert_true(slice_is_null(http_request_parameter(&request, "other")));
}

TEST(a_path_is_split_before_it_is_decoded)
{
    char target[] = "//subjects/a%2Fb%20c/versions/?x=1/2", deep[] = "/1/2/3/4/5/6/7/8/9/10";
    struct http_request request = {0};
    http_request_read_target(&request, target);
    assert_true(slice_equals_text(request.path, "//subjects/a/b c/versions/"));
    assert_int_equal(request.segment_count, 3);
    assert_true(slice_equals_text(request.segments[1], "a/b c"));
    assert_true(slice_equals_text(request.segments[2], "versions"));
    http_request_read_target(&request, deep);
    assert_int_equal(request.segment_count, 10);
}

TEST(parameters_beyond_the_limit_are_ignored)
{
    char target[] = "/?a&b&c&d&e&f&g&h&i&j&k&l&m&n&o&p&q";
    struct http_request request = {0};
    http_request_read_target(&request, target);
    assert_false(slice_is_null(http_request_parameter(&request, "p")));
    assert_true(slice_is_null(http_request_parameter(&request, "q")));
}

TEST(routes_match_by_method_and_path)
{
    static const struct http_route routes[] = {
        {.path = "/"},
        {.path = "/topics/", .is_prefix = true},
        {.path = "/", .method = HTTP_METHOD_POST},
    };
    const struct http_table table = {routes, 3};
    struct http_request request = {.path = slice_of("/")};
    assert_ptr_equal(http_table_find(&table, &request), &routes[0]);
    request.method = HTTP_METHOD_POST;
    assert_ptr_equal(http_table_find(&table, &request), &routes[2]);
    request = (struct http_request){.path = slice_of("/topics/a/b")};
    assert_ptr_equal(http_table_find(&table, &request), &routes[1]);
    assert_true(slice_equals_text(request.rest, "a/b"));
    request.path = slice_of("/topics");
    assert_null(http_table_find(&table, &request));
}

TEST(only_addresses_and_localhost_are_local)
{
    static const char *const local[] = {"localhost",      "LocalHost:9644", "127.0.0.1",
                                        "127.0.0.1:9644", "[::1]",          "[::1]:9644"};
    static const char *const others[] = {"",           "evil.example",    "127.0.0.1.evil.example",
                                         "localhost.", "evil.example:80", "[evil.example]"};
    for (size_t i = 0; i < sizeof local / sizeof *local; i++)
        assert_true(http_host_is_local(slice_of(local[i])));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_false(http_host_is_local(slice_of(others[i])));
    assert_true(http_host_is_local(SLICE_NULL));
    assert_false(http_host_is_local(slice_from("127.0.0.1\0.evil", 15)));
    char longer[300];
    memset(longer, 'a', sizeof longer);
    assert_false(http_host_is_local(slice_from(longer, sizeof longer)));
}
