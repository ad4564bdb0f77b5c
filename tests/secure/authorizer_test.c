/* SPDX-License-Identifier: Apache-2.0 */
/* Decisions, compared with a reader of all rules who knows no index, on many random sets. */
#include "secure/authorizer.h"
#include "secure/user_groups.h"

#include "base/memory.h"
#include "tests/test.h"

#include <stdlib.h>

enum { SETS = 100000, SETS_SEARCHED = 2000, RULES_MAX = 12, QUESTIONS = 10 };

static const char *const names[] = {"a", "b", "aa", "ab", "aab", "abb", "ba", "*"};
static const char *const principals[] = {"User:ann", "User:bob",  "User:*",
                                         "Group:a",  "Group:a b", "Group:c"};
static const char *const hosts[] = {"10.0.0.1", "10.0.0.2", "*", "10.0.0.3/31"};

struct plain_rule {
    struct acl_pattern pattern;
    struct acl_rule rule;
};

struct set {
    struct plain_rule rules[RULES_MAX];
    uint32_t count;
};

static uint32_t pick(uint32_t count)
{
    return (uint32_t)(random() % count);
}

static const char *pick_of(const char *const *texts, uint32_t count)
{
    return texts[pick(count)];
}

static struct set make_set(void)
{
    struct set set = {.count = pick(RULES_MAX + 1)};
    for (uint32_t i = 0; i < set.count; i++) {
        bool prefixed = pick(2) == 0;
        set.rules[i] = (struct plain_rule){
            {ACL_TOPIC + pick(2), prefixed ? ACL_PREFIXED : ACL_LITERAL,
             slice_of(pick_of(names, prefixed ? 7 : 8))},
            {pick(3) == 0 ? ACL_DENY : ACL_ALLOW, ACL_ALL + pick(7), slice_of(pick_of(hosts, 4)),
             slice_of(pick_of(principals, 6))},
        };
    }
    return set;
}

static bool is_on(const struct acl_pattern *pattern, enum acl_resource resource, const char *name)
{
    if (pattern->resource != resource)
        return false;
    if (pattern->type == ACL_LITERAL)
        return slice_equals_text(pattern->name, name) || slice_equals_text(pattern->name, "*");
    return strncmp(name, (const char *)pattern->name.data, pattern->name.size) == 0;
}

static bool is_for_a_group(const struct acl_rule *rule, struct slice groups)
{
    if (principal_is_group(rule->principal) && rule->permission == ACL_DENY &&
        user_groups_are_partial(groups))
        return true;
    struct slice group = user_groups_next(groups, SLICE_NULL);
    while (!slice_is_null(group) && !slice_equals(group, rule->principal))
        group = user_groups_next(groups, group);
    return !slice_is_null(group);
}

/* As the documentation of Kafka says it. */
static bool plainly_allowed(const struct set *set, const struct authorizer_subject *subject,
                            enum acl_operation operation, enum acl_resource resource,
                            const char *name)
{
    bool ruled = false;
    bool allowed = false;
    for (uint32_t i = 0; i < set->count; i++) {
        const struct acl_rule *rule = &set->rules[i].rule;
        if (!is_on(&set->rules[i].pattern, resource, name))
            continue;
        ruled = true;
        bool is_in_range =
            slice_ends_with(rule->host, "/31") && slice_ends_with(subject->host, "2");
        bool implied = rule->permission == ACL_ALLOW && operation == ACL_DESCRIBE &&
                       (rule->operation == ACL_READ || rule->operation == ACL_WRITE ||
                        rule->operation == ACL_DELETE || rule->operation == ACL_ALTER);
        if ((!slice_equals(rule->principal, subject->principal) &&
             !slice_equals_text(rule->principal, "User:*") &&
             !is_for_a_group(rule, subject->groups)) ||
            (!slice_equals(rule->host, subject->host) && !slice_equals_text(rule->host, "*") &&
             !is_in_range) ||
            (rule->operation != ACL_ALL && rule->operation != operation && !implied))
            continue;
        if (rule->permission == ACL_DENY)
            return false;
        allowed = true;
    }
    return allowed || (!ruled && subject->allows_unruled);
}

/* Every name of up to four letters, some that no rule speaks of. */
static bool plainly_allowed_some(const struct set *set, const struct authorizer_subject *subject,
                                 enum acl_operation operation, enum acl_resource resource)
{
    char name[5];
    for (uint32_t number = 0; number < 256; number++) {
        for (size_t size = 1; size <= 4; size++) {
            for (size_t i = 0; i < size; i++)
                name[i] = "abyz"[number >> 2 * i & 3];
            name[size] = '\0';
            if (plainly_allowed(set, subject, operation, resource, name))
                return true;
        }
    }
    return false;
}

static struct authorizer *index_of(const struct set *set)
{
    struct authorizer *authorizer = authorizer_new();
    for (uint32_t i = 0; i < set->count; i++)
        assert_int_equal(authorizer_add(authorizer, &set->rules[i].pattern, &set->rules[i].rule),
                         ERROR_NONE);
    assert_int_equal(authorizer_sort(authorizer), ERROR_NONE);
    return authorizer;
}

TEST(decisions_are_those_of_a_plain_reader)
{
    struct buffer *groups[32] = {NULL};
    for (int i = 1; i < 32; i++) {
        struct user_groups_draft draft = {.is_partial = i >= 16};
        for (int k = 0; k < 4; k++)
            if (i & 1 << k)
                assert_null(
                    user_groups_add(&draft, slice_of((const char *[]){"c", "a", "b", "a b"}[k])));
        groups[i] = user_groups_finish(&draft);
    }
    srandom(1);
    for (int i = 0; i < SETS; i++) {
        struct set set = make_set();
        struct authorizer *authorizer = index_of(&set);
        for (int j = 0; j < QUESTIONS; j++) {
            struct authorizer_subject subject = {.principal = slice_of(pick_of(principals, 2)),
                                                 .host = slice_of(pick_of(hosts, 2)),
                                                 .groups = user_groups_of(groups[pick(32)]),
                                                 .allows_unruled = pick(2) == 0};
            enum acl_operation operation = ACL_READ + pick(6);
            enum acl_resource resource = ACL_TOPIC + pick(2);
            const char *name = pick_of(names, 7);
            if (authorizer_allows(authorizer, &subject, operation, resource, slice_of(name)) !=
                plainly_allowed(&set, &subject, operation, resource, name))
                fail_msg("set %d, question %d: another decision about %s", i, j, name);
            if (j == 0 && i < SETS_SEARCHED &&
                authorizer_allows_some(authorizer, &subject, operation, resource) !=
                    plainly_allowed_some(&set, &subject, operation, resource))
                fail_msg("set %d: another decision about some resource", i);
        }
        authorizer_free(authorizer);
    }
    for (int i = 0; i < 32; i++)
        buffer_unref(groups[i]);
}

TEST(super_users_may_do_everything)
{
    struct set set = {{{{ACL_TOPIC, ACL_LITERAL, slice_of("*")},
                        {ACL_DENY, ACL_ALL, slice_of("*"), slice_of("User:*")}}},
                      1};
    struct authorizer *authorizer = index_of(&set);
    static const struct {
        const char *super_users;
        bool allowed;
    } cases[] = {{NULL, false},        {"", false},
                 {"User:ann", true},   {"User:bob; User:ann ;", true},
                 {"User:anna", false}, {"User:bob;User:an", false}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct authorizer_subject subject = {.principal = slice_of("User:ann"),
                                             .host = slice_of("10.0.0.1"),
                                             .super_users = cases[i].super_users};
        assert_int_equal(
            authorizer_allows(authorizer, &subject, ACL_READ, ACL_TOPIC, slice_of("a")),
            cases[i].allowed);
        assert_int_equal(authorizer_allows_some(authorizer, &subject, ACL_READ, ACL_TOPIC),
                         cases[i].allowed);
    }
    authorizer_free(authorizer);
}

TEST(memory_may_run_out)
{
    struct plain_rule rule = {{ACL_TOPIC, ACL_LITERAL, slice_of("a")},
                              {ACL_ALLOW, ACL_ALL, slice_of("*"), slice_of("User:*")}};
    bool fired = true;
    for (long countdown = 0; fired; countdown++) {
        struct authorizer *authorizer = NULL;
        memory_fault_arm(countdown);
        authorizer = authorizer_new();
        enum error error = authorizer_add(authorizer, &rule.pattern, &rule.rule);
        if (error == ERROR_NONE)
            error = authorizer_sort(authorizer);
        fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        authorizer_free(authorizer);
    }
}
