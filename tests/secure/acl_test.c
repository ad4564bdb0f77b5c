/* SPDX-License-Identifier: Apache-2.0 */
/* Access rules as text, and which of them a filter finds. */
#include "secure/acl.h"
#include "tests/test.h"

TEST(text_brings_back_the_rule)
{
    char text[ACL_TEXT_BYTES];
    struct acl_pattern pattern = {ACL_TOPIC, ACL_PREFIXED, slice_of("orders ")};
    struct acl_pattern read_pattern;
    assert_true(acl_pattern_format(&pattern, text));
    assert_string_equal(text, "TOPIC PREFIXED orders ");
    assert_true(acl_pattern_parse(slice_of(text), &read_pattern));
    assert_int_equal(read_pattern.resource, ACL_TOPIC);
    assert_int_equal(read_pattern.type, ACL_PREFIXED);
    assert_true(slice_equals(read_pattern.name, pattern.name));
    for (int permission = ACL_DENY; permission <= ACL_ALLOW; permission++) {
        for (int operation = ACL_ALL; operation <= ACL_TWO_PHASE_COMMIT; operation++) {
            struct acl_rule rule = {(enum acl_permission)permission, (enum acl_operation)operation,
                                    slice_of("10.0.0.7"), slice_of("User:CN=ann, O=x")};
            struct acl_rule read_rule;
            assert_true(acl_rule_format(&rule, text));
            assert_true(acl_rule_parse(slice_of(text), &read_rule));
            assert_int_equal(read_rule.permission, permission);
            assert_int_equal(read_rule.operation, operation);
            assert_true(slice_equals(read_rule.host, rule.host));
            assert_true(slice_equals(read_rule.principal, rule.principal));
        }
    }
}

TEST(what_is_no_rule_is_refused)
{
    char text[ACL_TEXT_BYTES];
    struct acl_pattern pattern;
    struct acl_rule rule;
    static const char *const patterns[] = {
        "",          "TOPIC", "TOPIC LITERAL", "TOPIC LITERAL ", "TOPIC MATCH a", "topic LITERAL a",
        " LITERAL a"};
    static const char *const rules[] = {"",
                                        "ALLOW",
                                        "ALLOW READ",
                                        "ALLOW READ ",
                                        "ALLOW READ *",
                                        "ALLOW READ * ",
                                        "ALLOW ANY * User:a"};
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++)
        assert_false(acl_pattern_parse(slice_of(patterns[i]), &pattern));
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++)
        assert_false(acl_rule_parse(slice_of(rules[i]), &rule));
    rule = (struct acl_rule){ACL_ALLOW, ACL_READ, slice_of("a b"), slice_of("User:a")};
    assert_false(acl_rule_format(&rule, text));
    pattern = (struct acl_pattern){(enum acl_resource)99, ACL_LITERAL, slice_of("a")};
    assert_false(acl_pattern_format(&pattern, text));
}

static bool found(int8_t pattern_type, const char *name, enum acl_pattern_type type,
                  const char *pattern_name)
{
    struct acl_filter filter = {.resource = ACL_TOPIC,
                                .pattern_type = pattern_type,
                                .operation = ACL_ANY,
                                .permission = ACL_ANY,
                                .name = slice_of(name)};
    struct acl_pattern pattern = {ACL_TOPIC, type, slice_of(pattern_name)};
    struct acl_rule rule = {ACL_ALLOW, ACL_READ, slice_of("*"), slice_of("User:a")};
    return acl_filter_matches(&filter, &pattern, &rule);
}

TEST(a_filter_finds_what_kafkas_finds)
{
    assert_true(found(ACL_ANY, NULL, ACL_PREFIXED, "a"));
    assert_true(found(ACL_LITERAL, "ab", ACL_LITERAL, "ab"));
    assert_false(found(ACL_LITERAL, "ab", ACL_PREFIXED, "ab"));
    assert_false(found(ACL_LITERAL, "ab", ACL_LITERAL, "*"));
    assert_false(found(ACL_ANY, "ab", ACL_PREFIXED, "a"));
    assert_true(found(ACL_MATCH, "ab", ACL_PREFIXED, "a"));
    assert_true(found(ACL_MATCH, "ab", ACL_LITERAL, "*"));
    assert_true(found(ACL_MATCH, "ab", ACL_LITERAL, "ab"));
    assert_false(found(ACL_MATCH, "ab", ACL_LITERAL, "a"));
    assert_false(found(ACL_MATCH, "ab", ACL_PREFIXED, "abc"));
}
