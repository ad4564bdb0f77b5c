/* SPDX-License-Identifier: Apache-2.0 */
/* The contract of base/bucket.h. Without arguments it runs on a directory, with the cases that only
 * a directory has. tests/backup/s3_contract.sh gives it the KEY=VALUE settings of a server. */
#include "base/memory.h"
#include "s3/open.h"

#include <cmocka.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

static struct config_set *config;
static struct monitor *monitor;
static struct bucket *bucket;
static char root[256];
static int ended; /* An eventfd. */

static void count_done(struct bucket_request *request)
{
    (void)request;
    assert_int_equal(eventfd_write(ended, 1), 0);
}

static void wait_for_requests(uint64_t count)
{
    while (count > 0) {
        struct pollfd readable = {.fd = ended, .events = POLLIN};
        eventfd_t more = 0;
        if (poll(&readable, 1, 100) == 1)
            assert_int_equal(eventfd_read(ended, &more), 0);
        assert_true(more <= count);
        count -= more;
        monitor_run_timers(monitor);
    }
}

static void run_all(struct bucket_request *requests, size_t count)
{
    monitor_enter(monitor);
    for (size_t i = 0; i < count; i++) {
        requests[i].done = count_done;
        bucket_start(&requests[i]);
    }
    monitor_leave(monitor);
    wait_for_requests(count);
}

static void expect(struct bucket_request *request, enum error error)
{
    run_all(request, 1);
    if (request->error != error)
        fail_msg("%s: %s", error_name(request->error), request->failure.where);
    if (error != ERROR_NONE)
        bucket_request_done(request);
}

static uint8_t byte_at(size_t position)
{
    return (uint8_t)(position * 2654435761U >> 13);
}

static void put_init(struct bucket_request *request, const char *key, size_t size)
{
    bucket_request_init(request, bucket, BUCKET_PUT, key);
    long countdown = memory_fault_pause();
    request->body = buffer_new(size);
    memory_fault_resume(countdown);
    assert_non_null(request->body);
    for (; request->body->size < size; request->body->size++)
        request->body->data[request->body->size] = byte_at(request->body->size);
}

static void put(const char *key, size_t size)
{
    struct bucket_request request;
    put_init(&request, key, size);
    expect(&request, ERROR_NONE);
    bucket_request_done(&request);
}

static void assert_body(struct bucket_request *request, size_t position, size_t size)
{
    assert_int_equal(request->error, ERROR_NONE);
    assert_int_equal(request->body->size, size);
    size_t same = 0;
    while (same < size && request->body->data[same] == byte_at(position + same))
        same++;
    assert_int_equal(same, size);
    bucket_request_done(request);
}

static void simple(enum bucket_verb verb, const char *key, enum error error)
{
    struct bucket_request request;
    bucket_request_init(&request, bucket, verb, key);
    expect(&request, error);
    bucket_request_done(&request);
}

static void assert_listing(const char *folder, const char *after, bool folders, const char *keys)
{
    struct bucket_request request;
    char found[1024] = "";
    bucket_request_init(&request, bucket, BUCKET_LIST, folder);
    (void)snprintf(request.after, sizeof request.after, "%s", after);
    request.lists_folders = folders;
    expect(&request, ERROR_NONE);
    for (uint32_t i = 0; i < request.entry_count; i++)
        (void)snprintf(found + strlen(found), sizeof found - strlen(found), "%s%s",
                       i == 0 ? "" : " ", request.entries[i].key);
    assert_string_equal(found, keys);
    assert_false(request.is_truncated);
    bucket_request_done(&request);
}

/* ---- every bucket ---- */

static void objects_come_back_until_they_are_removed(void **state)
{
    (void)state;
    static const size_t sizes[] = {0, 1, 70000, (5 << 20) + 3};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct bucket_request request;
        char key[32];
        (void)snprintf(key, sizeof key, "round/trip/%zu", i);
        simple(BUCKET_GET, key, ERROR_NOT_FOUND);
        put(key, sizes[i]);
        put(key, sizes[i]);
        bucket_request_init(&request, bucket, BUCKET_GET, key);
        expect(&request, ERROR_NONE);

        assert_body(&request, 0, sizes[i]);
        simple(BUCKET_REMOVE, key, ERROR_NONE);
        simple(BUCKET_REMOVE, key, ERROR_NONE);
        simple(BUCKET_GET, key, ERROR_NOT_FOUND);
    }
    assert_listing("round/", "", false, "");
}

static void ranges_and_limits_are_exact(void **state)
{
    (void)state;
    static const struct {
        bool is_range;
        size_t position, size;
        enum error error;
    } cases[] = {{false, 0, 1000, ERROR_NONE},     {false, 0, 999, ERROR_TOO_LARGE},
                 {true, 0, 1000, ERROR_NONE},      {true, 999, 1, ERROR_NONE},
                 {true, 17, 300, ERROR_NONE},      {true, 999, 2, ERROR_MALFORMED},
                 {true, 0, 1001, ERROR_MALFORMED}, {true, 1000, 1, ERROR_MALFORMED},
                 {true, 1000, 0, ERROR_NONE},      {true, 1001, 0, ERROR_MALFORMED},
                 {true, 0, 0, ERROR_NONE},         {true, SIZE_MAX, 9, ERROR_MALFORMED}};
    put("range", 1000);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct bucket_request request;
        bucket_request_init(&request, bucket, BUCKET_GET, "range");
        request.is_range = cases[i].is_range;
        request.position = cases[i].position;
        request.size = cases[i].size;
        expect(&request, cases[i].error);
        if (cases[i].error == ERROR_NONE)
            assert_body(&request, cases[i].position, cases[i].size);
        else
            assert_non_null(strstr(request.failure.where, "range"));
    }
}

static void listings_are_in_byte_order(void **state)
{
    (void)state;
    static const char *const keys[] = {"l/a0", "l/a/z", "l/a-b", "l/a/b/c", "l/b/0", "l-x", "l0"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        put(keys[i], 3);
    assert_listing("l/", "", false, "l/a-b l/a/b/c l/a/z l/a0 l/b/0");
    assert_listing("l/", "l/a/b/c", false, "l/a/z l/a0 l/b/0");
    assert_listing("l/", "l/a/", false, "l/a/b/c l/a/z l/a0 l/b/0");
    assert_listing("l/", "l/a/c", false, "l/a/z l/a0 l/b/0");
    assert_listing("l/", "l/b/0", false, "");
    assert_listing("l/", "a", false, "l/a-b l/a/b/c l/a/z l/a0 l/b/0");
    assert_listing("l/", "m", false, "");
    assert_listing("l/", "", true, "l/a-b l/a/ l/a0 l/b/");
    assert_listing("l/", "l/a/", true, "l/a0 l/b/");
    assert_listing("nothing/here/", "", false, "");

    struct bucket_request request;
    bucket_request_init(&request, bucket, BUCKET_LIST, "");
    expect(&request, ERROR_NONE);
    assert_string_equal(request.entries[0].key, "l-x");
    assert_int_equal(request.entries[0].size, 3);
    int64_t now_ms = executor_wall_clock_ms(bucket->executor);
    assert_in_range(request.entries[0].modified_ms, now_ms - 600000, now_ms + 2000);
    bucket_request_done(&request);
}

static void refuse_outside(struct bucket_request *request)
{
    bool is_right = !monitor_is_inside(monitor) && request->body->size == 9;
    request->error = is_right ? ERROR_CORRUPT_MESSAGE : ERROR_UNKNOWN_SERVER;
}

static void arrived_runs_outside_the_monitor_and_may_refuse(void **state)
{
    (void)state;
    struct bucket_request request;
    put("sum", 9);
    bucket_request_init(&request, bucket, BUCKET_GET, "sum");
    request.arrived = refuse_outside;
    expect(&request, ERROR_CORRUPT_MESSAGE);
}

static void cancelled_requests_end_once(void **state)
{
    (void)state;
    enum { COUNT = 40 };
    struct bucket_request requests[COUNT];
    put("wanted", 1 << 20);
    monitor_enter(monitor);
    for (size_t i = 0; i < COUNT; i++) {
        bucket_request_init(&requests[i], bucket, BUCKET_GET, "wanted");
        requests[i].done = count_done;
        bucket_start(&requests[i]);
    }
    for (size_t i = 0; i < COUNT; i++)
        bucket_cancel(&requests[i]);
    monitor_leave(monitor);
    wait_for_requests(COUNT);
    assert_int_equal(requests[COUNT - 1].error, ERROR_INTERRUPTED);
    for (size_t i = 0; i < COUNT; i++) {
        if (requests[i].error != ERROR_INTERRUPTED)
            assert_body(&requests[i], 0, 1 << 20);
    }
}

static void slow_refused_allocations_are_errors(void **state)
{
    (void)state;
    static const enum bucket_verb verbs[] = {BUCKET_PUT, BUCKET_GET, BUCKET_LIST, BUCKET_REMOVE};
    bucket_close(bucket); /* Abandoned jobs of other cases would take the refusal. */
    assert_int_equal(bucket_open(config, monitor, &bucket, NULL), ERROR_NONE);
    for (size_t i = 0; i < 4; i++) {
        for (long countdown = 0;; countdown++) {
            struct bucket_request request;
            if (verbs[i] == BUCKET_PUT)
                put_init(&request, "memory/a/b", 5);
            else
                bucket_request_init(&request, bucket, verbs[i],
                                    verbs[i] == BUCKET_LIST ? "memory/" : "memory/a/b");
            memory_fault_arm(countdown);
            run_all(&request, 1);
            bool fired = memory_fault_fired();
            memory_fault_arm(-1);
            assert_int_equal(request.error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
            assert_int_equal(request.entry_count, !fired && verbs[i] == BUCKET_LIST);
            bucket_request_done(&request);
            if (!fired)
                break;
        }
    }
}

/* ---- a server that never answers for keys below "hangs/" ---- */

static void small_requests_pass_large_ones_that_hang(void **state)
{
    (void)state;
    enum { COUNT = 40 };
    struct bucket_request requests[COUNT];
    monitor_enter(monitor);
    for (size_t i = 0; i < COUNT; i++) {
        if (i % 2 == 0)
            put_init(&requests[i], "hangs/large", 300000);
        else
            bucket_request_init(&requests[i], bucket, BUCKET_GET, "hangs/large");
        requests[i].size = 16 << 20;
        requests[i].done = count_done;
        bucket_start(&requests[i]);
    }
    monitor_leave(monitor);
    put("small", 10);
    simple(BUCKET_GET, "small", ERROR_NONE);
    monitor_enter(monitor);
    for (size_t i = 0; i < COUNT; i++)
        bucket_cancel(&requests[i]);
    monitor_leave(monitor);
    wait_for_requests(COUNT);
    for (size_t i = 0; i < COUNT; i++) {
        assert_int_equal(requests[i].error, ERROR_INTERRUPTED);
        bucket_request_done(&requests[i]);
    }
}

static void running_and_queued_requests_time_out(void **state)
{
    (void)state;
    enum { COUNT = 100 };
    static struct bucket_request requests[COUNT];
    for (size_t i = 0; i < COUNT; i++) {
        bucket_request_init(&requests[i], bucket, BUCKET_REMOVE, "hangs/small");
        requests[i].timeout_ms = 100;
    }
    run_all(requests, COUNT);
    for (size_t i = 0; i < COUNT; i++) {
        assert_int_equal(requests[i].error, ERROR_REQUEST_TIMED_OUT);
        assert_non_null(strstr(requests[i].failure.where, "hangs/small"));
    }
}

/* The proxy answers the second attempt. */
static void a_stalled_attempt_is_repeated(void **state)
{
    (void)state;
    struct bucket_request request;
    put_init(&request, "stalls/once", 10);
    request.timeout_ms = 3000;
    expect(&request, ERROR_NONE);
    bucket_request_done(&request);
}

static void a_listing_of_endless_empty_pages_times_out(void **state)
{
    (void)state;
    struct bucket_request request;
    bucket_request_init(&request, bucket, BUCKET_LIST, "endless/");
    request.timeout_ms = 150;
    expect(&request, ERROR_REQUEST_TIMED_OUT);
}

/* ---- a directory ---- */

static const char *path_of(const char *name)
{
    static char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", root, name);
    return path;
}

static void touch(const char *name, time_t age_s)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = time(NULL) - age_s}};
    int file = open(path_of(name), O_WRONLY | O_CREAT, 0600);
    assert_true(file >= 0);
    assert_int_equal(futimens(file, times), 0);
    assert_int_equal(close(file), 0);
}

static unsigned mode_of(const char *name)
{
    struct stat status;
    return lstat(path_of(name), &status) == 0 ? status.st_mode & 0777 : 0;
}

static void files_are_private_and_left_overs_go(void **state)
{
    (void)state;
    touch(".incoming/old", 7200);
    touch(".incoming/of-another-node", 60);
    bucket_close(bucket);
    assert_int_equal(bucket_open(config, monitor, &bucket, NULL), ERROR_NONE);
    put("private/a/b", 1);
    assert_int_equal(mode_of("private"), 0700);
    assert_int_equal(mode_of("private/a/b"), 0600);
    assert_int_equal(mode_of(".incoming/old"), 0);
    assert_int_equal(mode_of(".incoming/of-another-node"), 0600);
    simple(BUCKET_REMOVE, "private/a/b", ERROR_NONE);
    assert_int_equal(mode_of("private"), 0);
}

static void foreign_files_and_empty_folders_are_left_out(void **state)
{
    (void)state;
    put("mixed/z/object", 1);
    touch("mixed/README.txt", 0);
    assert_int_equal(mkdir(path_of("mixed/empty"), 0700), 0);
    assert_int_equal(mkdir(path_of("mixed/empty/too"), 0700), 0);
    assert_int_equal(mkfifo(path_of("mixed/pipe"), 0600), 0);
    assert_int_equal(symlink("z", path_of("mixed/link")), 0);
    assert_listing("mixed/", "", false, "mixed/z/object");
    assert_listing("mixed/", "", true, "mixed/z/");
    simple(BUCKET_GET, "mixed/pipe", ERROR_NOT_FOUND);
    simple(BUCKET_REMOVE, "mixed/link/object", ERROR_STORAGE);
    simple(BUCKET_GET, "mixed/z/object", ERROR_NONE);
}

static void assert_pages(const char *folder, size_t count)
{
    char after[BUCKET_KEY_BYTES] = "";
    size_t seen = 0;
    for (bool has_more = true; has_more;) {
        struct bucket_request request;
        bucket_request_init(&request, bucket, BUCKET_LIST, folder);
        memcpy(request.after, after, sizeof after);
        expect(&request, ERROR_NONE);
        assert_in_range(request.entry_count, 1, BUCKET_ENTRIES_MAX);
        for (uint32_t i = 0; i < request.entry_count; i++, seen++) {
            assert_true(strcmp(after, request.entries[i].key) < 0);
            memcpy(after, request.entries[i].key, sizeof after);
        }
        has_more = request.is_truncated;
        bucket_request_done(&request);
    }
    assert_int_equal(seen, count);
}

static void a_large_folder_is_listed_whole(void **state)
{
    (void)state;
    enum { COUNT = 3 * BUCKET_ENTRIES_MAX, EMPTY = 2100 };
    assert_int_equal(mkdir(path_of("large"), 0700), 0);
    for (int i = 0; i < COUNT + EMPTY; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "large/%c%d", i < COUNT ? 'b' : 'a', i);
        if (i < COUNT)
            touch(name, 0);
        else
            assert_int_equal(mkdir(path_of(name), 0700), 0);
    }
    assert_pages("large/", COUNT);
}

static void a_missing_root_is_not_an_empty_bucket(void **state)
{
    (void)state;
    char away[sizeof root + 8];
    struct bucket_request request;
    (void)snprintf(away, sizeof away, "%s.away", root);
    assert_int_equal(rename(root, away), 0);
    simple(BUCKET_LIST, "", ERROR_NOT_PERMITTED);
    simple(BUCKET_GET, "range", ERROR_NOT_PERMITTED);
    simple(BUCKET_REMOVE, "range", ERROR_NOT_PERMITTED);
    put_init(&request, "range", 1000);
    expect(&request, ERROR_NOT_PERMITTED);
    assert_non_null(strstr(request.failure.where, "does not exist"));
    assert_int_equal(access(root, F_OK), -1);
    assert_int_equal(rename(away, root), 0);
    simple(BUCKET_GET, "range", ERROR_NONE);
}

static void puts_survive_the_removal_of_their_empty_folder(void **state)
{
    (void)state;
    for (int round = 0; round < 50; round++) {
        struct bucket_request requests[4];
        put_init(&requests[0], "race/a/b/kept", 1);
        for (int i = 1; i < 4; i++)
            bucket_request_init(&requests[i], bucket, BUCKET_REMOVE, "race/a/b/other");
        run_all(requests, 4);
        assert_body(&requests[0], 0, 1);
        simple(BUCKET_GET, "race/a/b/kept", ERROR_NONE);
        simple(BUCKET_REMOVE, "race/a/b/kept", ERROR_NONE);
    }
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)status, (void)type, (void)place;
    return remove(path);
}

static bool set(const char *key, const char *value)
{
    char reason[CONFIG_REASON_BYTES];
    return config_set_put(config, CONFIG_NODE, key, value, reason) == ERROR_NONE;
}

/* The endpoint is a port of this test, spelled so that a proxy applies. The retries use a handle
 * whose last request got no connection. */
static void the_password_of_a_malformed_proxy_is_not_shown(void **state)
{
    (void)state;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    int port = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(port, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(port, (struct sockaddr *)&address, &size), 0);
    char text[64];
    (void)snprintf(text, sizeof text, "http://[::ffff:127.0.0.1]:%d", ntohs(address.sin_port));
    assert_true(set("topicfs.backup.url", "s3://bucket") &&
                set("topicfs.backup.s3.endpoint", text));
    (void)snprintf(text, sizeof text, "http://user:hid#den@127.0.0.1:%d", ntohs(address.sin_port));
    assert_int_equal(clearenv(), 0);
    assert_int_equal(setenv("http_proxy", text, 1) | setenv("AWS_ACCESS_KEY_ID", "a", 1) |
                         setenv("AWS_SECRET_ACCESS_KEY", "b", 1),
                     0);
    bucket_close(bucket);
    assert_int_equal(bucket_open(config, monitor, &bucket, NULL), ERROR_NONE);
    struct bucket_request request;
    bucket_request_init(&request, bucket, BUCKET_GET, "any");
    request.timeout_ms = 300;
    run_all(&request, 1);
    assert_int_not_equal(request.error, ERROR_NONE);
    assert_null(strstr(request.failure.where, "hid#den"));
    if (request.error != ERROR_REQUEST_TIMED_OUT) /* A busy machine. */
        assert_non_null(strstr(request.failure.where, "cannot use the proxy"));
    assert_int_equal(close(port), 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest every[] = {
        cmocka_unit_test(objects_come_back_until_they_are_removed),
        cmocka_unit_test(ranges_and_limits_are_exact),
        cmocka_unit_test(listings_are_in_byte_order),
        cmocka_unit_test(arrived_runs_outside_the_monitor_and_may_refuse),
        cmocka_unit_test(cancelled_requests_end_once),
        cmocka_unit_test(slow_refused_allocations_are_errors),
    };
    const struct CMUnitTest directory[] = {
        cmocka_unit_test(files_are_private_and_left_overs_go),
        cmocka_unit_test(foreign_files_and_empty_folders_are_left_out),
        cmocka_unit_test(a_large_folder_is_listed_whole),
        cmocka_unit_test(a_missing_root_is_not_an_empty_bucket),
        cmocka_unit_test(puts_survive_the_removal_of_their_empty_folder),
        cmocka_unit_test(the_password_of_a_malformed_proxy_is_not_shown), /* It ends the bucket. */
    };
    const struct CMUnitTest hanging[] = {
        cmocka_unit_test(a_stalled_attempt_is_repeated),
        cmocka_unit_test(a_listing_of_endless_empty_pages_times_out),
        cmocka_unit_test(small_requests_pass_large_ones_that_hang),
        cmocka_unit_test(running_and_queued_requests_time_out),
    };
    struct failure failure = {0};
    ended = eventfd(0, 0);
    config = config_set_new();
    bool is_ready = monitor_new(1, NULL, NULL, &monitor) == ERROR_NONE;
    for (int i = 1; is_ready && i < argc; i++) {
        const char *key = strsep(&argv[i], "=");
        is_ready = argv[i] != NULL && set(key, argv[i]);
    }
    if (is_ready && argc == 1) {
        /* In memory where possible: the cases make thousands of syncs. */
        (void)snprintf(root, sizeof root, "%s/topicfs-bucket.XXXXXX",
                       access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
        is_ready = mkdtemp(root) != NULL && set("topicfs.backup.url", root);
    }
    if (!is_ready || bucket_open(config, monitor, &bucket, &failure) != ERROR_NONE) {
        (void)fprintf(stderr, "cannot open the bucket: %s\n", failure.where);
        return 1;
    }
    if (getenv("SKIPPED_CASES") != NULL)
        cmocka_set_skip_filter(getenv("SKIPPED_CASES"));
    int failed = getenv("SERVER_HANGS") != NULL ? cmocka_run_group_tests(hanging, NULL, NULL)
                                                : cmocka_run_group_tests(every, NULL, NULL);
    if (argc == 1) {
        failed += cmocka_run_group_tests(directory, NULL, NULL);
        failed += nftw(root, remove_entry, 16, FTW_DEPTH | FTW_PHYS) != 0;
    }
    bucket_close(bucket);
    monitor_free(monitor);
    config_set_free(config);
    return failed;
}
