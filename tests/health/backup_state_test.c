/* SPDX-License-Identifier: Apache-2.0 */
/* The backup's age and troubles, as `.health`, `.cluster/backup` and the metrics give them. */
#include "health/backup_state.h"

#include "handle/broker_fixture.h"
#include "handle/cluster/backup_service.h"
#include "health/lines_text.h"
#include "tests/test.h"

enum { MINUTE_MS = 60000 };

static void write_health(struct text *text, const struct broker *broker)
{
    lines_text(backup_write_health, text, broker);
}

static void write_metrics(struct text *text, const struct broker *broker)
{
    struct backup_figures figures = backup_figures_take(broker);
    backup_write_metrics(text, &figures);
}

/* An empty `part` asks for an empty text. */
static void expect(struct broker_fixture *f, void (*write)(struct text *, const struct broker *),
                   const char *part)
{
    struct text text = {0};
    write(&text, &f->broker);
    assert_false(text.failed);
    if (part[0] == '\0')
        assert_int_equal(text.size, 0);
    else if (text.size == 0 || strstr(text.bytes, part) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", part, text.size == 0 ? "" : text.bytes);
    text_done(&text);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(without_a_bucket_there_is_nothing_to_tell)
{
    expect(*state, write_health, "");
    expect(*state, write_metrics, "");
    expect(*state, backup_write_file, "url none\n");
}

TEST(an_old_backup_is_a_fault)
{
    struct broker_fixture *f = *state;
    struct bucket bucket = {.url = "s3://b/p", .requests = 7};
    struct backup_service service = {.status = {.bucket = &bucket}};
    struct backup_status *status = &service.status;
    int64_t now_ms = executor_wall_clock_ms(f->broker.executor);
    f->broker.backup = &service;
    status->started_ms = now_ms - MINUTE_MS;
    expect(f, write_health, "");
    expect(f, backup_write_file, "url s3://b/p\nmode write\ncheckpoint -\nage_seconds -\n");
    status->started_ms = now_ms - 10 * MINUTE_MS;
    expect(f, write_health, "not been complete for 600 s or longer");

    status->current_ms = status->whole_ms = now_ms - 4000;
    expect(f, write_health, "");
    expect(f, backup_write_file, "age_seconds 4\n");
    expect(f, write_metrics, "\ntopicfs_backup_age_seconds 4\n");
    expect(f, write_metrics, "\ntopicfs_backup_requests_total 7\n");
    status->whole_ms = now_ms - 6 * MINUTE_MS;
    expect(f, write_health, "no checkpoint has had whole transactions for 360 s");
    status->current_ms = status->whole_ms;
    (void)failure_because(&status->round, ERROR_NETWORK, "the bucket is away");
    expect(f, write_health, "backup behind: by 360 s, since 20");
    expect(f, write_health, "Z: the bucket is away; ");

    bucket.is_read_only = true;
    expect(f, write_health, "");
    (void)failure_because(&status->troubles[BACKUP_JOB_READS], ERROR_STORAGE, "two\nlines");
    expect(f, write_health, "backup fails: reads, on node ");
    expect(f, write_health, ": two lines\n");
    f->broker.backup = NULL;
}

TEST(the_backup_of_another_cluster_is_no_fault_of_an_empty_one)
{
    struct broker_fixture *f = *state;
    struct bucket bucket = {.url = "s3://b/p"};
    struct backup_service service = {.status = {.bucket = &bucket}};
    struct text text = {0};
    service.status.started_ms = executor_wall_clock_ms(f->broker.executor) - 10 * MINUTE_MS;
    (void)failure_because(&service.status.troubles[BACKUP_JOB_ACCESS], ERROR_INVALID_CONFIG,
                          "the prefix is taken");
    service.status.found_stranger[BACKUP_JOB_ACCESS] = true;
    f->broker.backup = &service;
    write_health(&text, &f->broker);
    assert_string_equal(text.bytes,
                        "backup waits: this cluster is empty, and the prefix is taken\n");
    text_done(&text);
    f->broker.backup = NULL;
    (void)fixture_topic(f, "orders", 1);
    f->broker.backup = &service;
    expect(f, write_health, "backup fails: access, on node 1: the prefix");
    expect(f, write_health, "backup behind");
    f->broker.backup = NULL;
}
