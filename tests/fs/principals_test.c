/* SPDX-License-Identifier: Apache-2.0 */
/* Users of the machine as principals: the file, passwd names, and name services that hang. */
#include "fs/tree/principals.h"
#include "tests/test.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { ANN = 1001, SLOW = 1002, NOBODY = 1003, OPS = 200, WAIT_SECONDS = 60 };

static pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;

static bool passwd(uid_t uid, char ret_name[PRINCIPAL_NAME_BYTES])
{
    if (uid == NOBODY)
        return false;
    if (uid == SLOW) {
        (void)pthread_mutex_lock(&gate);
        (void)pthread_mutex_unlock(&gate);
    }
    (void)snprintf(ret_name, PRINCIPAL_NAME_BYTES, "%s", uid == SLOW ? "slow" : "ann");
    return true;
}

static char path[] = "/tmp/topicfs-principals-XXXXXX";
static const struct principals_file named = {.path = path, .is_named = true};

static void write_file(const char *text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static const char *name_of(struct principals *principals, uid_t uid, gid_t group)
{
    return principals_find(principals, uid, &group, 1)->name;
}

/* Until the user is that principal. */
static void wait_for_name(struct principals *principals, uid_t uid, const char *name)
{
    const struct timespec pause = {0, 1000000};
    time_t until = time(NULL) + WAIT_SECONDS;
    while (strcmp(name_of(principals, uid, 1), name) != 0) {
        assert_true(time(NULL) < until);
        (void)nanosleep(&pause, NULL);
    }
}

/* The user's line, then his group's, then his name. */
TEST(users_are_named)
{
    struct principals *principals;
    write_file("# of this machine\n\n  uid 0 User:admin\ngid 200\tUser:ops team \n");
    assert_int_equal(principals_new(named, passwd, &principals, NULL), ERROR_NONE);
    assert_true(principals_have_groups(principals));
    assert_string_equal(name_of(principals, 0, OPS), "User:admin");
    assert_string_equal(name_of(principals, ANN, OPS), "User:ops team");
    wait_for_name(principals, ANN, "User:ann");
    wait_for_name(principals, NOBODY, "User:ANONYMOUS");
    write_file("\xef\xbb\xbfuid\t1001\tUser:CN=Team \\x231\r\n\r\n");
    wait_for_name(principals, ANN, "User:CN=Team #1");
    write_file("uid 1001 User:billing  # since May");
    wait_for_name(principals, ANN, "User:billing");
    assert_false(principals_have_groups(principals));
    write_file("uid 1001 billing\n"); /* Wrong: as it was. */
    assert_string_equal(name_of(principals, ANN, 1), "User:billing");
    write_file("");
    wait_for_name(principals, ANN, "User:ann");
    principals_free(principals);
}

/* The DENY rules of the mapped users would miss without the file. */
TEST(a_default_file_that_mapped_users_must_stay)
{
    char directory[] = "/tmp/topicfs-data-XXXXXX";
    struct principals *principals;
    struct failure failure = {0};
    assert_non_null(mkdtemp(directory));
    const struct principals_file by_default = {.path = path, .mark_directory = directory};
    write_file("uid 1001 User:billing\n");
    assert_int_equal(principals_new(by_default, passwd, &principals, NULL), ERROR_NONE);
    principals_free(principals);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(principals_new(by_default, passwd, &principals, &failure),
                     ERROR_INVALID_CONFIG);
    assert_non_null(strstr(failure.where, "make it empty"));
    write_file("");
    assert_int_equal(principals_new(by_default, passwd, &principals, NULL), ERROR_NONE);
    principals_free(principals);
    assert_int_equal(rmdir(directory), 0); /* The mark is gone. */
}

/* Nobody waits long for a name service: until it has answered the user is unnamed. */
TEST(a_slow_name_service_holds_nobody)
{
    struct principals *principals;
    struct principals_file by_default = {.path = "/nonexistent/principals"};
    assert_int_equal(principals_new(by_default, passwd, &principals, NULL), ERROR_NONE);
    (void)pthread_mutex_lock(&gate);
    assert_string_equal(name_of(principals, SLOW, 1), "Uid:1002");
    const gid_t group = 1;
    const struct principal *account = principals_account(principals, SLOW, &group, 1);
    assert_true(principal_is_unnamed(account));
    (void)pthread_mutex_unlock(&gate);
    wait_for_name(principals, SLOW, "User:slow");
    assert_string_equal(principal_now(account)->name, "User:slow");
    principals_free(principals);
}

static bool passwd_fails_once(uid_t uid, char ret_name[PRINCIPAL_NAME_BYTES])
{
    static int calls;
    errno = EIO;
    return calls++ > 0 && passwd(uid, ret_name);
}

/* "No such user" is remembered for a minute, but a failure is not. */
TEST(a_failed_lookup_is_repeated)
{
    struct principals *principals;
    time_t began = time(NULL);
    assert_int_equal(
        principals_new((struct principals_file){0}, passwd_fails_once, &principals, NULL),
        ERROR_NONE);
    assert_string_not_equal(name_of(principals, ANN, 1), "User:ANONYMOUS");
    wait_for_name(principals, ANN, "User:ann");
    assert_true(time(NULL) - began < 50);
    principals_free(principals);
}

/* The names that were handed over serve while the name service is silent. */
TEST(handed_over_files_follow_the_name_service)
{
    struct principals *principals;
    write_file("gid 200 User:ops\n");
    assert_int_equal(principals_new(named, passwd, &principals, NULL), ERROR_NONE);
    const struct principal *unruled = principals_account_resume(principals, SLICE_EMPTY, 61777, 0);
    assert_string_equal(principal_now(unruled)->name, "User:ann");
    (void)pthread_mutex_lock(&gate);
    const struct principal *renamed =
        principals_account_resume(principals, slice_of("User:former"), SLOW, 0);
    const struct principal *by_group =
        principals_account_resume(principals, slice_of("User:ops"), SLOW, 0);
    uint64_t changes = principal_changes(renamed);
    assert_string_equal(principal_now(renamed)->name, "User:former");
    (void)pthread_mutex_unlock(&gate);
    wait_for_name(principals, SLOW, "User:slow");
    assert_string_equal(principal_now(renamed)->name, "User:slow");
    assert_true(principal_changes(renamed) != changes);
    assert_string_equal(principal_now(by_group)->name, "User:ops");
    principals_free(principals);
}

TEST(wrong_lines_are_named)
{
    static const char *const wrong[] = {"user 1 User:a",
                                        "uid x User:a",
                                        "uid -1 User:a",
                                        "uid 99999999999 User:a",
                                        "uid 1",
                                        "uid 1 a",
                                        "uid 1 User:",
                                        "gid 1User:a",
                                        "uid 1 User:CN=Team #1",
                                        "uid 1 User:eve // x",
                                        "uid 1 User:eve;",
                                        "uid 1 User:a\\x00"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        struct principals *principals;
        struct failure failure = {0};
        char text[100];
        (void)snprintf(text, sizeof text, "uid 0 User:root\n%s\n", wrong[i]);
        write_file(text);
        assert_int_equal(principals_new(named, passwd, &principals, &failure),
                         ERROR_INVALID_CONFIG);
        assert_non_null(strstr(failure.where, "line 2: "));
    }
    assert_int_equal(unlink(path), 0);
}

TEST(a_line_that_release_0_1_read_otherwise_is_refused_on_its_data)
{
    static const char *const cases[][2] = {
        {"User:CN=Team #1,O=shop", NULL},
        {"User:ops # night", NULL},
        {"User:eve // x", NULL},
        {"User:Zo\\xc3\\xab", NULL},
        {"User:a\rb", NULL},
        {"User:ops \\x23 night", "User:ops # night"},
        {"User:Zo\\x5cxc3", "User:Zo\\xc3"},
    };
    struct principals_file earlier = {.path = path, .is_named = true, .earlier_data = true};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct principals *principals;
        char text[100];
        (void)snprintf(text, sizeof text, " # note\n \nuid 1001 %s \r\n", cases[i][0]);
        write_file(text);
        assert_int_equal(principals_new(earlier, passwd, &principals, NULL),
                         cases[i][1] == NULL ? ERROR_INVALID_CONFIG : ERROR_NONE);
        if (cases[i][1] == NULL)
            continue;
        assert_string_equal(name_of(principals, ANN, 1), cases[i][1]);
        principals_free(principals);
    }
}

int main(void)
{
    int descriptor = mkstemp(path);
    return descriptor < 0 || close(descriptor) != 0 || tests_run(NULL, NULL);
}
