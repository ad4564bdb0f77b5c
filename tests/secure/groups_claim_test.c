/* SPDX-License-Identifier: Apache-2.0 */
/* The groups in the claims that providers send. */
#include "schema/json_document.h"
#include "secure/groups_claim.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

/* Returns the groups without their digest, or the reason of the refusal. */
static const char *read_with(struct groups_claim claim, const char *claims)
{
    static char result[USER_GROUPS_BYTES_MAX + 2];
    struct arena arena;
    struct json_document document;
    struct failure failure = {0};
    struct buffer *groups;
    arena_init(&arena, JOSE_ARENA_BYTES_MAX);
    assert_int_equal(json_document_parse(slice_of(claims), &arena, &document), ERROR_NONE);
    if (groups_claim_read(&claim, document.root, &groups, &failure) != ERROR_NONE)
        (void)snprintf(result, sizeof result, "%s", failure.where);
    else
        (void)snprintf(result, sizeof result, "%.*s", (int)groups->size - USER_GROUPS_DIGEST_BYTES,
                       (const char *)groups->data + USER_GROUPS_DIGEST_BYTES);
    buffer_unref(groups);
    arena_done(&arena);
    return result;
}

static const char *read_at(const char *path, const char *claims)
{
    return read_with((struct groups_claim){.path = path}, claims);
}

TEST(names_stay_whole)
{
    assert_string_equal(read_at("g", "{\"g\":[\"b\",\"/a, c\",\"b\",\"\"]}"),
                        "=Group:/a, c\nGroup:b\n");
    assert_string_equal(read_at("g", "{\"g\":\"b c, a,\"}"), "=Group:a\nGroup:b c\n");
    assert_string_equal(read_at("g", "{\"g\":[]}"), "=");
    assert_string_equal(read_at("a.'b.c'.\"d/e\"", "{\"a\":{\"b.c\":{\"d/e\":[\"x\"]}}}"),
                        "=Group:x\n");
    assert_string_equal(read_with((struct groups_claim){"g", "idp-", false}, "{\"g\":\"x\"}"),
                        "=Group:idp-x\n");
}

TEST(groups_that_the_provider_left_out_are_partial)
{
    const struct groups_claim optional = {.path = "groups", .is_optional = true};
    assert_string_equal(read_with(optional, "{}"), "=");
    assert_string_equal(read_with(optional, "{\"_claim_names\":{\"groups\":\"src1\"}}"), "?");
    assert_string_equal(read_at("groups", "{\"hasgroups\":true}"), "?");
}

TEST(no_group_is_dropped_in_silence)
{
    assert_non_null(strstr(read_at("g.h", "{\"g\":[]}"), "lacks the claim"));
    assert_non_null(strstr(read_at("g", "{\"g\":[\"a\",1]}"), "neither a list"));
    assert_non_null(strstr(read_at("g", "{\"g\":\"CN=Guests,OU=Sales\"}"), "LDAP name"));
    assert_non_null(strstr(read_at("g", "{\"g\":\"[guests]\"}"), "LDAP name"));
    assert_non_null(strstr(read_at("g", "{\"g\":{}}"), "neither a list"));
    assert_non_null(strstr(read_at("g", "{\"g\":[\"a\\nGroup:b\"]}"), "control character"));
    assert_non_null(strstr(read_at("g", "{\"g\":[\"a\\u0000b\"]}"), "control character"));
    static const struct {
        int count, width;
        const char *result;
    } sizes[] = {{1000, 4, "Group:0999\n"},
                 {1001, 4, "too many"},
                 {100, 400, "too many"},
                 {1, 495, "500 bytes"}};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct text claims = {0};
        text_add(&claims, "{\"g\":\"");
        for (int k = 0; k < sizes[i].count; k++)
            text_add(&claims, "%0*d,", sizes[i].width, k);
        text_add(&claims, "\"}");
        assert_non_null(strstr(read_at("g", claims.bytes), sizes[i].result));
        text_done(&claims);
    }
}

TEST(a_wrong_path_stops_the_start)
{
    static const char *const wrong[] = {
        "a.", ".a", "\"a", "\"a\"b", "$.groups", "example.com/groups", "https://a/b\""};
    struct groups_claim claim;
    struct config_set *set = config_set_new();
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_int_equal(config_set_put_agreed(set, CONFIG_NODE,
                                               "listener.name.out." GROUPS_CLAIM_KEY, wrong[i]),
                         ERROR_NONE);
        assert_int_equal(groups_claim_configure(set, "OUT", &claim, NULL), ERROR_INVALID_CONFIG);
        assert_int_equal(groups_claim_configure(set, "IN", &claim, NULL), ERROR_NONE);
        assert_null(claim.path);
    }
    config_set_free(set);
}
