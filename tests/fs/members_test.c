/* SPDX-License-Identifier: Apache-2.0 */
/* A user's Unix groups are unknown until the name service answers, but outlast a hand-over. */
#include "fs/tree/members.h"
#include "tests/test.h"
#include "wire/user.h"

#include <sched.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

static sem_t answers;

static void ask(uid_t uid, struct user_groups_draft *draft)
{
    (void)uid;
    (void)sem_wait(&answers);
    (void)user_groups_add(draft, slice_of("ops"));
}

static struct slice groups_of(const struct principal *member)
{
    return user_split(principal_user(member)).groups;
}

static void answer(const struct principal *member)
{
    uint64_t changes = atomic_load(&member->changes);
    assert_int_equal(sem_post(&answers), 0);
    while (atomic_load(&member->changes) == changes)
        (void)sched_yield();
}

static struct principals *principals_with(const char *prefix)
{
    const struct members_options options = {
        .prefix = prefix, .refresh_ms = 3600000, .wait_ms = 1, .ask = ask};
    struct principals *principals;
    assert_int_equal(principals_new((struct principals_file){0}, NULL, &principals, NULL),
                     ERROR_NONE);
    assert_int_equal(principals_read_groups(principals, &options), ERROR_NONE);
    return principals;
}

TEST(a_slow_name_service_loses_no_denial)
{
    assert_int_equal(sem_init(&answers, 0, 0), 0);
    struct principals *first = principals_with(NULL), *next = principals_with("unix-");
    struct principal *ann = principals_member(first, principals_named(first, "User:ann"), 7);
    assert_true(user_groups_are_partial(groups_of(ann)));
    answer(ann);
    assert_true(slice_ends_with(groups_of(ann), "=Group:ops\n"));
    struct principal *nameless =
        principals_member(first, principals_named(first, "User:ANONYMOUS"), 7);
    assert_true(slice_equals_text(groups_of(nameless), USER_GROUPS_UNKNOWN));

    struct principal *resumed = principals_resume(next, principal_user(ann), PRINCIPAL_NO_UID);
    assert_true(slice_equals(principal_user(resumed), principal_user(ann)));
    assert_ptr_equal(resumed, principals_member(next, principals_named(next, "User:ann"), 7));
    answer(resumed);
    assert_true(slice_ends_with(groups_of(resumed), "=Group:unix-ops\n"));
    principals_free(first);
    principals_free(next);
}
