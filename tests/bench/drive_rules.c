/* SPDX-License-Identifier: Apache-2.0 */
/* The time of an access decision: `drive_rules RULES DECISIONS [GROUPS]` prints a line of JSON.
 *
 * Each topic has RULES_EACH rules for users of its own. A quarter of the patterns are prefixes, a
 * tenth of the rules deny, and one rule is on "*". Topics are asked for in a scattered order, half
 * of the time by a user without a rule.
 *
 * With GROUPS the rules are for groups instead, every fifth is on "*", and the user is in so many
 * of them. */
#include "measure.h"
#include "secure/authorizer.h"
#include "secure/user_groups.h"

enum { RULES_EACH = 4, QUESTIONS = 8192, SCATTER = 7919, TEXT_BYTES = 48 };

struct question {
    char topic[TEXT_BYTES];
    char user[TEXT_BYTES];
};

static struct question question_of(long topic, long user)
{
    struct question question;
    (void)snprintf(question.topic, TEXT_BYTES, "team-%ld.orders", topic);
    (void)snprintf(question.user, TEXT_BYTES, "User:service-%ld", user);
    return question;
}

/* The name is as long as the ids that Microsoft Entra sends. */
static struct slice group_name(const char *type, long number, char out[TEXT_BYTES])
{
    (void)snprintf(out, TEXT_BYTES, "%s%036ld", type, number);
    return slice_of(out);
}

static struct buffer *groups_make(long count, long rules)
{
    char name[TEXT_BYTES];
    struct user_groups_draft draft = {0};
    for (long i = 0; i < count; i++) /* The rules with odd numbers allow. */
        if (user_groups_add(&draft, group_name("", i * SCATTER % rules | 1, name)) != NULL)
            fail("add a group");
    struct buffer *groups = user_groups_finish(&draft);
    if (groups == NULL)
        fail("make the groups");
    return groups;
}

static struct authorizer *rules_make(long count, bool are_for_groups)
{
    struct authorizer *authorizer = authorizer_new();
    for (long i = 0; i < count; i++) {
        struct question about = question_of(i / RULES_EACH, i);
        struct acl_pattern pattern = {ACL_TOPIC, ACL_LITERAL, slice_of(i == 0 ? "*" : about.topic)};
        struct acl_rule rule = {i % 10 == 0 ? ACL_DENY : ACL_ALLOW, ACL_READ, slice_of("*"),
                                slice_of(about.user)};
        if (i / RULES_EACH % 4 == 1) {
            pattern.type = ACL_PREFIXED;
            pattern.name.size -= strlen("orders");
        }
        if (are_for_groups)
            rule.principal = group_name(ACL_GROUP_TYPE, i, about.user);
        if (are_for_groups && i % 5 == 0)
            pattern = (struct acl_pattern){ACL_TOPIC, ACL_LITERAL, slice_of("*")};
        if (authorizer_add(authorizer, &pattern, &rule) != ERROR_NONE)
            fail("add a rule");
    }
    if (authorizer_sort(authorizer) != ERROR_NONE)
        fail("sort the rules");
    return authorizer;
}

int main(int argc, char **argv)
{
    static struct question questions[QUESTIONS];
    if (argc < 3 || argc > 4 || measure_number(argv[1]) == 0)
        fail("RULES DECISIONS [GROUPS] is wanted");
    long rules = measure_number(argv[1]), decisions = measure_number(argv[2]), allowed = 0;
    struct buffer *groups = argc == 4 ? groups_make(measure_number(argv[3]), rules) : NULL;
    struct authorizer *authorizer = rules_make(rules, groups != NULL);
    for (long i = 0; i < QUESTIONS; i++) {
        long rule = i * SCATTER % rules;
        questions[i] = question_of(rule / RULES_EACH, i % 4 < 2 ? rule : rules + rule);
    }
    struct authorizer_subject subject = {.host = slice_of("10.0.0.7"),
                                         .super_users = "User:admin",
                                         .groups = user_groups_of(groups)};
    uint64_t begun_ns = measure_now_ns();
    for (long i = 0; i < decisions; i++) {
        const struct question *question = &questions[i % QUESTIONS];
        subject.principal = slice_of(question->user);
        allowed +=
            authorizer_allows(authorizer, &subject, ACL_READ, ACL_TOPIC, slice_of(question->topic));
    }
    printf("{\"requests\": %ld, \"allowed\": %ld, \"seconds\": %.6f}\n", decisions, allowed,
           (double)(measure_now_ns() - begun_ns) / 1e9);
    buffer_unref(groups);
    authorizer_free(authorizer);
    return 0;
}
