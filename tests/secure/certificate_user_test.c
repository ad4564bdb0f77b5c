/* SPDX-License-Identifier: Apache-2.0 */
/* What the name that release 0.1 gave a certificate counts for. */
#include "secure/certificate_user.h"

#include "base/memory.h"
#include "secure/authority.h"
#include "tests/test.h"

#define NAMED "RULE:CN=(?<cn>[^,]+).*/${cn}/"
#define ANYWHERE "RULE:^.*CN=([^,]*).*$/$1/"
#define UNESCAPED "RULE:^CN=app=(.*)$/$1/"

/* "NAME|EARLIER NAME|what that counts for", or the error. */
static void expect(const char *rules, bool keeps_earlier, const char *subject, const char *expected)
{
    struct issued made = issue(subject, NULL, 60);
    struct certificate_users users;
    struct certificate_user user;
    char got[2 * PRINCIPAL_BYTES_MAX + 20];
    enum error error = certificate_users_init(&users, rules, keeps_earlier, NULL);
    if (error == ERROR_NONE)
        error = certificate_user_find(&users, made.certificate, &user);
    if (error == ERROR_NONE)
        (void)snprintf(got, sizeof got, "%s|%s|%s%s", user.principal, user.earlier_principal,
                       user.earlier_only_denies ? "denies" : "", user.needs_earlier ? "kept" : "");
    assert_string_equal(error == ERROR_NONE ? got : error_name(error), expected);
    certificate_users_done(&users);
    issued_done(&made);
}

TEST(another_spelling_always_counts)
{
    for (int keeps = 0; keeps < 2; keeps++) {
        expect("DEFAULT", keeps, "/O=a,b/CN=ann", "User:CN=ann,O=a\\,b||");
        expect("DEFAULT", keeps, "/OU=T #1/CN=a=b", "User:CN=a\\=b,OU=T \\#1|User:CN=a=b,OU=T #1|");
        expect("DEFAULT", keeps, "/CN=a\tb", "User:CN=a\tb|User:CN=a\\09b|");
        expect("RULE:CN=(.*)/$1/U", keeps, "/CN=a=b", "User:A\\=B|User:A=B|");
    }
}

TEST(another_name_only_denies_unless_it_is_kept)
{
    expect(NAMED, false, "/CN=ann", "User:ann|User:${cn}|denies");
    expect(NAMED, true, "/CN=ann", "User:ann|User:${cn}|kept");
    expect(ANYWHERE, false, "/OU=CN=admin/CN=eve", "User:eve|User:admin|denies");
    expect("RULE:CN=(\\p{Alnum}+)/$1/", true, "/CN=ann", "User:ann||");
}

TEST(rules_that_only_worked_earlier_go_on_where_names_are_kept)
{
    expect(UNESCAPED, false, "/CN=app=billing", "NOT_FOUND");
    expect(UNESCAPED, true, "/CN=app=billing", "User:billing||kept");
    expect(UNESCAPED, true, "/CN=other", "NOT_FOUND");
    expect("RULE:CN=(?P<cn>.*)/$1/", false, "/CN=ann", "INVALID_CONFIG");
    expect("RULE:CN=(?P<cn>.*)/$1/", true, "/CN=ann", "User:ann||kept");
    expect("RULE:CN=(/$1/", true, "/CN=ann", "INVALID_CONFIG");
}

/* A reading that is left out would take DENY rules with it. */
TEST(refused_memory_leaves_no_reading_out)
{
    for (long granted = 0;; granted++) {
        struct certificate_users users;
        memory_fault_arm(granted);
        enum error error = certificate_users_init(&users, NAMED "," ANYWHERE, true, NULL);
        bool was_refused = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, was_refused ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        certificate_users_done(&users);
        if (!was_refused)
            return;
    }
}
