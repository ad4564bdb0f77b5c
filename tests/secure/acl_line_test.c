/* SPDX-License-Identifier: Apache-2.0 */
/* Lines of .acls: what is read, what is refused, and which rules match nothing. */
#include "secure/acl_line.h"
#include "tests/test.h"

static void assert_shown(const char *typed, enum acl_line_form form, const char *expected)
{
    struct acl_line line;
    struct text shown = {0};
    assert_null(acl_line_parse(slice_of(typed), &line));
    acl_line_format(&line.pattern, &line.rule, form, &shown);
    assert_string_equal(shown.bytes, expected);
    text_done(&shown);
}

TEST(lines_read_back)
{
    static const char plain[] = "TOPIC LITERAL a\tDENY READ * User:eve";
    static const char *const cases[][2] = {
        {"TOPIC LITERAL a DENY READ * User:eve", plain},
        {"TOPIC   LITERAL  a    DENY  READ  *  User:eve  # since May", plain},
        {"remove\tTOPIC\tLITERAL\ta\tDENY\tREAD\t*\tUser:eve", plain},
        {"TOPIC LITERAL a DENY READ * User:eve #\tALLOW READ * User:bob", plain},
        {"GROUP PREFIXED a DENY b\tALLOW ALL ::1 User:CN=Zo\xc3\xab\\, \\x231",
         "GROUP PREFIXED a DENY b\tALLOW ALL ::1 User:CN=Zo\\xc3\\xab\\x5c, \\x231"},
        {"GROUP LITERAL \\x20a\\x20#\\x09 DENY READ * \\x23:x\\x20",
         "GROUP LITERAL \\x20a \\x23\\x09\tDENY READ * \\x23:x\\x20"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_shown(cases[i][0], ACL_LINE_LISTED, cases[i][1]);
        assert_shown(cases[i][1], ACL_LINE_LISTED, cases[i][1]);
    }
    assert_shown("GROUP LITERAL a b\tALLOW READ * User:o'neil", ACL_LINE_QUOTED,
                 "GROUP LITERAL a\\x20b ALLOW READ * User:o\\x27neil");
}

static const char *problem_of(const char *text)
{
    struct acl_line line;
    const char *problem = acl_line_parse(slice_of(text), &line);
    if (problem == NULL)
        problem = line.doubt;
    if (problem == NULL)
        problem = acl_principal_mistake(line.rule.principal);
    return problem != NULL ? problem : acl_target_mistake(&line.pattern, &line.rule);
}

#define FOR_USER(principal) ("TOPIC LITERAL a DENY READ * " principal)
#define FROM_HOST(host) ("TOPIC LITERAL a ALLOW READ " host " User:ann")
#define ON(pattern) (pattern " DENY ALL * User:ann")

TEST(mistakes_are_named)
{
    static const char *const cases[][2] = {
        {"remove", "a rule is"},
        {ON("TOPIC MATCH a"), "a rule is"},
        {ON("GROUP LITERAL a b"), "\\x20"},
        {ON("GROUP LITERAL a\\x00"), "NUL"},
        {"TOPIC LITERAL a DENY LOOK * User:ann", "unknown operation"},
        {"TOPIC LITERAL a DENY READ User:ann", "a host and a principal"},
        {"TOPIC LITERAL a DENY READ User:ann # note", "a host and a principal"},
        {"GROUP LITERAL a DENY WRITE * User:ann", "no request needs"},
        {ON("TOPIC PREFIXED orders-*"), "no wildcard"},
        {ON("GROUP PREFIXED *"), "no wildcard"},
        {ON("GROUP LITERAL a\\x0d"), "invisible"},
        {ON("TOPIC LITERAL a,b"), "only letters"},
        {ON("CLUSTER LITERAL prod"), "kafka-cluster"},
        {FOR_USER("ann"), "User: and a name"},
        {FOR_USER("user:eve"), "User: and a name"},
        {FOR_USER("User:"), "User: and a name"},
        {FOR_USER("User: eve"), "blank"},
        {FOR_USER("User:eve\\x20"), "blank"},
        {FOR_USER("User:eve\\x0d"), "invisible"},
        {FOR_USER("User:eve\\xc2\\xa0"), "invisible"},
        {FOR_USER("User:Zo\\xeb"), "UTF-8"},
        {FOR_USER("User:eve,User:bob"), "one principal"},
        {FOR_USER("User:dev-*"), "no wildcard"},
        {FOR_USER("User:\"eve\""), "quotes"},
        {FOR_USER("User:CN=eve, O=shop"), "after a comma"},
        {FOR_USER("User:eve \\x23 note"), "comment"},
        {FOR_USER("User:CN=Team #1"), "\\x23"},
        {FOR_USER("User:eve // left"), "\\x2f"},
        {FOR_USER("User:CN=eve /* left */"), "\\x2f"},
        {FOR_USER("User:eve#left"), "\\x23"},
        {FOR_USER("User:eve# left"), "\\x23"},
        {FOR_USER("User:eve;"), "\\x3b"},
        {FOR_USER("User:eve; # left"), "\\x3b"},
        {FOR_USER("User:eve ;left"), "\\x3b"},
        {FOR_USER("User:eve,"), "\\x2c"},
        {FROM_HOST("localhost"), "IP address"},
        {FROM_HOST("10.0.0.0/33"), "at most 32 bits"},
        {FROM_HOST("10.0.0.7:9092"), "IP address"},
        {FROM_HOST("0.0.0.0"), "IP address"},
        {FROM_HOST("fe80::1%eth0"), "zone"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *problem = problem_of(cases[i][0]);
        if (problem == NULL || strstr(problem, cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][0], problem == NULL ? "taken" : problem);
    }
}

TEST(unusual_rules_are_no_mistakes)
{
    static const char *const cases[] = {
        ON("TOPIC LITERAL *"),
        ON("TOPIC PREFIXED ."),
        ON("CLUSTER LITERAL kafka-cluster"),
        "GROUP LITERAL a ALLOW WRITE * User:ann", /* It allows DESCRIBE. */
        "TOPIC LITERAL a DENY READ fe80::1%eth0 User:*",
        FOR_USER("User:CN=*.example.com,O=Doe\\, Jo\\\\x20"),
        FOR_USER("User:ann#EXT#@shop"),
        FOR_USER("User:ann#1234"),
        FOR_USER("User:CN=C#,O=a\\;"),
        FOR_USER("User:spiffe://shop/ann"),
        FOR_USER("User:eve\\x23left\\x3b"),
        FOR_USER("User:CN=Team \\x231"),
        FROM_HOST("0:0:0:0:0:0:0:1"),
        FROM_HOST("[::FFFF:10.0.0.7]"),
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        if (problem_of(cases[i]) != NULL)
            fail_msg("%s: %s", cases[i], problem_of(cases[i]));
}
