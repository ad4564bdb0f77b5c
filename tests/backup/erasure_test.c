/* SPDX-License-Identifier: Apache-2.0 */
/* A key that is deleted from a quiet compacted topic leaves the log and the bucket, although
 * nothing is written any more. The backup stays sound, and the log is not uploaded over and over.
 */
#include "backup/verify.h"
#include "fixture.h"
#include "tests/test.h"

#include <string.h>

enum { GRACE_MS = 4000, KEEP_MS = 12000, LAG_MS = 5000 };
/* The partition's turn, the life of the last checkpoint with the old pieces, and the sweeps. */
enum { LEAVING_MS = 2 * KEEP_MS + KEEP_MS / 2 + 4 * GRACE_MS };

static const struct node_setting settings[] = {
    {"topicfs.backup.grace.ms", "4000"},        {"topicfs.backup.keep.ms", "12000"},
    {"log.cleaner.backoff.ms", "500"},          {"log.flush.offset.checkpoint.interval.ms", "500"},
    {"log.retention.check.interval.ms", "500"}, {0}};

static struct simulated_store *store;
static struct backup_node *node;
static int uploads; /* Of pieces. */

static enum error watch(void *context, const struct bucket_request *request)
{
    (void)context;
    uploads += request->verb == BUCKET_PUT && strstr(request->key, "/pieces/") != NULL;
    return ERROR_NONE;
}

static bool bucket_has(const char *text)
{
    for (const struct simulated_object *object = NULL;
         (object = simulated_store_next(store, "/", object)) != NULL;)
        if (memmem(object->bytes, object->size, text, strlen(text)) != NULL)
            return true;
    return false;
}

static bool log_has(const char *text)
{
    return strstr(backup_node_read(node, "t", 0, false), text) != NULL;
}

static int set_up(void **state)
{
    (void)state;
    store = simulated_store_new(1);
    simulated_store_watcher(store)->refuse = watch;
    node = backup_node_new(store, 1, settings);
    (void)backup_node_topic(
        node, "t", 1, "cleanup.policy=compact max.compaction.lag.ms=5000 delete.retention.ms=1000");
    (void)backup_node_produce(node, "t", 0, "ann=secret bob=stays");
    backup_node_fill(node, "t", 0, 10);
    backup_node_run(node, 3 * LAG_MS);
    assert_true(bucket_has("secret"));
    (void)backup_node_produce(node, "t", 0, "ann=");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    backup_node_free(node);
    simulated_store_free(store);
    return 0;
}

FIXTURE(set_up, tear_down);

static bool is_verified;

static void verified(struct backup_verify *verify)
{
    (void)verify;
    is_verified = true;
}

static void assert_newest_is_sound(void)
{
    struct checkpoint_name name;
    struct backup_verify verify = {
        .bucket = node->bucket, .checkpoints = &name, .checkpoint_count = 1, .done = verified};
    assert_true(checkpoint_key_read(backup_node_checkpoint(node), &name));
    is_verified = false;
    backup_verify_start(&verify);
    backup_node_until_set(node, &is_verified);
    assert_int_equal(verify.error, ERROR_NONE);
    assert_string_equal(verify.first_fault.where, "");
    assert_true(bucket_has("stays"));
}

TEST(the_value_leaves_and_then_its_key)
{
    backup_node_run(node, LAG_MS + 2000);
    assert_false(log_has("secret"));
    assert_true(log_has("ann="));
    backup_node_run(node, LAG_MS + 1000);
    assert_false(log_has("ann="));
    assert_true(bucket_has("secret")); /* The older checkpoints have not expired yet. */

    backup_node_run(node, LEAVING_MS);
    assert_false(bucket_has("secret"));
    assert_false(bucket_has("\6ann"));
    assert_newest_is_sound();

    uploads = 0;
    backup_node_stop(node);
    backup_node_start(node);
    backup_node_run(node, 3 * KEEP_MS);
    assert_int_equal(uploads, 0);
}

TEST(restarts_do_not_keep_it)
{
    for (int i = 0; i < 100 && log_has("secret"); i++)
        backup_node_run(node, 100);
    for (int i = 0; i < 3; i++) {
        backup_node_stop(node);
        backup_node_start(node);
        backup_node_run(node, LEAVING_MS / 2);
    }
    assert_false(bucket_has("secret"));
    assert_newest_is_sound();
}
