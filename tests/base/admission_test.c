/* SPDX-License-Identifier: Apache-2.0 */
/* Verdicts while the name service fails or hangs, the forms of the list, and owners of sockets. */
#include "base/admission.h"
#include "base/clock.h"
#include "base/socket_owner.h"
#include "tests/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

enum { ANN = 61001, BOB = 61002 };

static atomic_bool is_member, fails, hangs;
static sem_t asked, released;

static void service_ask(const char *list, uid_t uid, struct admit_answer *ret_answer)
{
    (void)list;
    (void)uid;
    *ret_answer = (struct admit_answer){.is_listed = is_member && !fails, .has_failed = fails};
    bool waits = hangs;
    (void)sem_post(&asked);
    if (waits)
        (void)sem_wait(&released);
}

static int set_up(void **state)
{
    is_member = fails = hangs = false;
    (void)sem_init(&asked, 0, 0);
    (void)sem_init(&released, 0, 0);
    return admission_new("@users, 61002", service_ask, (struct admission **)state, NULL) !=
           ERROR_NONE;
}

static int tear_down(void **state)
{
    admission_free(*state);
    return 0;
}

FIXTURE(set_up, tear_down);

/* Uses the verdict on ANN until the service has been asked again. All verdicts are admissions. */
static void wait_until_asked(struct admission *admission)
{
    while (sem_trywait(&asked) != 0) {
        assert_true(admission_admits(admission, ANN));
        (void)usleep(1000);
    }
}

TEST(a_new_member_gets_in_at_once)
{
    assert_false(admission_admits(*state, ANN));
    is_member = true;
    assert_true(admission_admits(*state, ANN));
    admission_set_scope(*state, ADMIT_OWNERS);
    assert_false(admission_admits(*state, ANN));
    assert_false(admission_admits(*state, BOB));
    assert_true(admission_admits(*state, geteuid()));
}

TEST(a_failure_keeps_members_in_and_strangers_out)
{
    char reason[ADMISSION_REASON_BYTES];
    is_member = true;
    assert_true(admission_admits(*state, ANN));
    assert_int_equal(sem_wait(&asked), 0);
    fails = true;
    wait_until_asked(*state);
    assert_false(admission_admits(*state, ANN + 10)); /* This answer comes after that for ANN. */
    assert_true(admission_admits(*state, ANN));
    admission_explain(*state, &(struct applicant){.uid = ANN + 10}, reason);
    assert_non_null(strstr(reason, "the name service has not answered"));
}

TEST(a_hanging_service_holds_up_only_unknown_users)
{
    const struct applicant stranger = {.uid = ANN + 10, .since_us = clock_now_us()};
    is_member = true;
    assert_true(admission_admits(*state, ANN));
    assert_int_equal(sem_wait(&asked), 0);
    hangs = true;
    wait_until_asked(*state);
    assert_int_equal(admission_judge(*state, &stranger), ADMISSION_PENDING);
    assert_true(admission_admits(*state, 0));
    assert_true(admission_admits(*state, BOB));
    assert_false(admission_admits(*state, stranger.uid));
    assert_int_equal(admission_judge(*state, &(struct applicant){.uid = ANN + 11}),
                     ADMISSION_REFUSED);
    assert_true(admission_admits(*state, ANN));
    hangs = false;
    (void)sem_post(&released);
}

TEST_WITH(wrong_entries_are_refused, NULL, NULL)
{
    static const char *const wrong[] = {"@", "a*b", "@staff*", "ann bob", "ann;bob"};
    assert_int_equal(admit_list_check(" ann, @domain users ,pipe*,7,*", NULL), ERROR_NONE);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_int_equal(admit_list_check(wrong[i], NULL), ERROR_INVALID_CONFIG);
    assert_false(admit_list_has_everybody("pipe*"));
    assert_false(admit_list_has_uid("1000", 100));
}

TEST_WITH(only_an_open_socket_has_an_owner, NULL, NULL)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    int diag = socket_owner_open(), listener = socket(AF_INET, SOCK_STREAM, 0);
    if (diag < 0) /* qemu-user has no sock_diag. */
        return;
    assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    for (int resets = 0; resets < 2; resets++) {
        const struct linger linger = {.l_onoff = resets};
        int client = socket(AF_INET, SOCK_STREAM, 0);
        uid_t uid = ANN;
        assert_int_equal(connect(client, (struct sockaddr *)&address, size), 0);
        int accepted = accept(listener, NULL, NULL);
        assert_int_equal(socket_owner_find(diag, accepted, &uid), 0);
        assert_int_equal(uid, geteuid());
        assert_int_equal(setsockopt(client, SOL_SOCKET, SO_LINGER, &linger, sizeof linger), 0);
        (void)close(client);
        assert_int_equal(socket_owner_find(diag, accepted, &uid), ENOTCONN);
        (void)close(accepted);
    }
    (void)close(listener);
    (void)close(diag);
}
