/* SPDX-License-Identifier: Apache-2.0 */
/* Manifests are stored and loaded, and share their pages. They are kept as a note about the
 * cluster here, so that the node's own uploader leaves them alone. */
#include "backup/fixture.h"
#include "backup/manifest/format.h"
#include "base/memory.h"
#include "tests/test.h"

#include <stdlib.h>

enum { PAGE = MANIFEST_PAGE_PIECES, PIECES = 12 * PAGE };

static struct simulated_store *store;
static struct backup_node *node;
static struct log_piece pieces[PIECES];
static struct uuid generation;
static uint64_t requests[BUCKET_REMOVE + 1]; /* For manifests. */
static struct failure last_failure;

static enum error count(void *context, const struct bucket_request *request)
{
    (void)context;
    requests[request->verb] += strstr(request->key, "/manifests/") != NULL;
    return ERROR_NONE;
}

static int set_up(void **state)
{
    (void)state;
    store = simulated_store_new(1);
    node = backup_node_new(
        store, 1, (struct node_setting[]){{"topicfs.backup.interval.ms", "86400000"}, {0}});
    backup_node_run(node, 1000);
    simulated_store_watcher(store)->refuse = count;
    generation = uuid_random(node->bucket->executor);
    for (int64_t i = 0; i < PIECES; i++)
        pieces[i] = (struct log_piece){.generation = generation,
                                       .id = uuid_random(node->bucket->executor),
                                       .object_bytes = 2000,
                                       .batch_bytes = 1000,
                                       .base_offset = 10 * i,
                                       .end_offset = 10 * i + 10,
                                       .last_epoch = (int32_t)(i / 100)};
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

static bool is_done;

/* Either the store or the load has a bucket. */
struct job {
    struct procedure procedure;
    struct manifest_store store;
    struct manifest_load load;
    enum error error;
};

static void job_run(struct procedure *self)
{
    struct job *job = container_of(self, struct job, procedure);
    struct failure failure;
    job->error = job->store.bucket != NULL ? manifest_store_await(self, &job->store, &failure)
                                           : manifest_load_await(self, &job->load, &failure);
    last_failure = failure;
    is_done = true;
}

static void job_start(struct job *job)
{
    procedure_start(&job->procedure, node->bucket->executor, job_run, NULL);
}

static struct manifest_head noted(void)
{
    return manifest_head_of(node->node.catalog, &UUID_ZERO, -1);
}

/* The last piece is given as an added one. */
static struct job store_of(const struct manifest *known, uint32_t first, uint32_t end)
{
    uint32_t added = end > first;
    return (struct job){.store = {.bucket = node->bucket,
                                  .catalog = node->node.catalog,
                                  .generation = generation,
                                  .partition = -1,
                                  .leader_epoch = -1,
                                  .known = known,
                                  .pieces = pieces + first,
                                  .piece_count = end - first - added,
                                  .added = pieces + end - added,
                                  .added_count = added}};
}

static void wait_for_done(void)
{
    is_done = false;
    backup_node_until_set(node, &is_done);
}

static struct manifest *stored(const struct manifest *known, uint32_t first, uint32_t end)
{
    struct job job = store_of(known, first, end);
    memset(requests, 0, sizeof requests);
    job_start(&job);
    wait_for_done();
    assert_int_equal(job.error, ERROR_NONE);
    return job.store.manifest;
}

static enum error load(struct manifest_head head, const struct manifest *known, bool omits,
                       struct manifest **ret_manifest)
{
    struct job job = {
        .load = {.bucket = node->bucket, .head = head, .known = known, .omits_known = omits}};
    memset(requests, 0, sizeof requests);
    job_start(&job);
    wait_for_done();
    assert_true((job.load.manifest == NULL) == (job.error != ERROR_NONE));
    *ret_manifest = job.load.manifest;
    return job.error;
}

static void expect_noted(const struct manifest *known, uint32_t first, uint32_t end)
{
    struct manifest *manifest;
    assert_int_equal(load(noted(), known, false, &manifest), ERROR_NONE);
    assert_int_equal(manifest->piece_count, end - first);
    assert_int_equal(manifest->head.batch_bytes, 1000 * (end - first));
    for (uint32_t i = first; i < end; i++) {
        assert_true(uuid_equals(&manifest->pieces[i - first].id, &pieces[i].id));
        assert_int_equal(manifest->pieces[i - first].end_offset, pieces[i].end_offset);
    }
    manifest_free(manifest);
}

TEST(test_any_range_is_read_back_and_only_new_pages_are_written)
{
    static const struct {
        uint32_t first, end, puts;
    } steps[] = {{0, 1, 1},
                 {0, PAGE, 1},
                 {0, PAGE + 1, 2},
                 {0, 11 * PAGE + 5, 11},
                 {0, 11 * PAGE + 6, 1},
                 {1, 11 * PAGE + 6, 1},
                 {3 * PAGE - 1, PIECES, 1},
                 {3 * PAGE, 7 * PAGE, 1},
                 {6 * PAGE + 9, 7 * PAGE, 1},
                 {0, 0, 0}};
    struct manifest *known = NULL;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct manifest *next = stored(known, steps[i].first, steps[i].end);
        assert_int_equal(requests[BUCKET_PUT], steps[i].puts);
        expect_noted(known, steps[i].first, steps[i].end);
        assert_int_equal(requests[BUCKET_GET], steps[i].puts);
        expect_noted(NULL, steps[i].first, steps[i].end);
        manifest_free(known);
        known = next;
    }
    struct manifest_head head = noted();
    assert_true(uuid_is_zero(&head.id));
    manifest_free(known);
}

static void expect_pieces(const struct manifest *manifest, uint32_t first, uint32_t end)
{
    assert_int_equal(manifest->piece_count, end - first);
    assert_int_equal(manifest->head.batch_bytes, 1000 * (end - first));
    for (uint32_t i = first; i < end; i++)
        assert_true(uuid_equals(&manifest->pieces[i - first].id, &pieces[i].id));
}

/* As an upload: the known pieces from `first` on stay, and one comes behind them. */
static struct manifest *continued(const struct manifest *known, uint32_t first, uint32_t end)
{
    struct job job = store_of(known, first, end);
    job.store.pieces = known->pieces + known->piece_count - job.store.piece_count;
    job_start(&job);
    wait_for_done();
    assert_int_equal(job.error, ERROR_NONE);
    return job.store.manifest;
}

TEST(test_one_more_piece_copies_none_of_the_others)
{
    uint32_t first = 0, end = 4 * PAGE - 9, copies = 0;
    struct manifest *written = stored(NULL, first, end), *read, *next;
    assert_int_equal(load(noted(), NULL, false, &read), ERROR_NONE);
    while (end < 5 * PAGE + 30) {
        first += end % 2;
        next = continued(written, first, ++end);
        copies += next->array != written->array;
        manifest_free(written);
        expect_pieces(written = next, first, end);
        assert_int_equal(load(noted(), read, false, &next), ERROR_NONE);
        copies += next->array != read->array;
        manifest_free(read);
        expect_pieces(read = next, first, end);
    }
    assert_int_equal(copies, 4); /* Each side grows by a quarter, twice. */

    /* Neither a replaced piece nor a second continuation changes a manifest that is in use. */
    struct manifest *last = continued(written, first, end + 1);
    struct uuid last_id = pieces[end].id, replaced_id = pieces[end - 1].id;
    pieces[end].id = uuid_random(node->bucket->executor);
    next = continued(written, first, end + 1);
    expect_pieces(next, first, end + 1);
    assert_true(uuid_equals(&last->pieces[end - first].id, &last_id));
    pieces[end - 1].id = uuid_random(node->bucket->executor);
    manifest_free(stored(next, first, end + 1));
    expect_noted(read, first, end + 1);
    assert_true(uuid_equals(&read->pieces[end - 1 - first].id, &replaced_id));
    manifest_free(last);
    manifest_free(next);
    manifest_free(written);
    manifest_free(read);
}

TEST(test_a_walk_over_roots_gets_only_what_differs)
{
    struct manifest *old = stored(NULL, 0, 4 * PAGE + 1), *new = stored(old, 2, 5 * PAGE + 3);
    struct manifest *first, *second;
    assert_int_equal(load(new->head, old, true, &first), ERROR_NONE);
    assert_int_equal(requests[BUCKET_GET], 2);
    assert_int_equal(first->page_count, 4);
    assert_int_equal(first->piece_count, (PAGE - 2) + PAGE + 3);
    assert_int_equal(load(new->head, first, true, &second), ERROR_NONE);
    assert_int_equal(requests[BUCKET_GET], 1);
    assert_int_equal(second->piece_count, (PAGE - 2) + 3);
    expect_noted(second, 2, 5 * PAGE + 3);

    /* The collector may have removed the pages of a manifest that the catalog no longer has. */
    manifest_free(stored(old, 0, 4 * PAGE + 1));
    assert_int_equal(requests[BUCKET_PUT], 5);
    manifest_free(first);
    manifest_free(second);
    manifest_free(old);
    manifest_free(new);
}

TEST(test_a_damaged_or_missing_object_is_named)
{
    struct manifest *manifest = stored(NULL, 0, PIECES), *got;
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_MANIFEST, &generation, &manifest->pages[9].id, key);
    simulated_store_damage(store, key, 100);
    assert_int_equal(load(manifest->head, NULL, false, &got), ERROR_CORRUPT_MESSAGE);
    assert_non_null(strstr(last_failure.where, key));
    simulated_store_remove(store, key);
    assert_int_equal(load(manifest->head, NULL, false, &got), ERROR_NOT_FOUND);
    assert_non_null(strstr(last_failure.where, key));
    struct manifest_head other = manifest->head;
    other.end_offset++;
    assert_int_equal(load(other, manifest, false, &got), ERROR_CORRUPT_MESSAGE);
    manifest_free(manifest);
}

TEST(test_a_late_cancelled_or_overtaken_store_changes_nothing)
{
    struct job late = store_of(NULL, 0, 3), cancelled = late, overtaken = late;
    simulated_store_faults(store)->held = "/manifests/";
    late.store.deadline_ms = executor_monotonic_ms(node->bucket->executor) + 50;
    job_start(&late);
    job_start(&cancelled);
    backup_node_run(node, 100);
    procedure_cancel(&cancelled.procedure);
    simulated_store_faults(store)->held = NULL;
    backup_node_run(node, 5000);
    assert_int_equal(late.error, ERROR_REQUEST_TIMED_OUT);
    assert_int_equal(cancelled.error, ERROR_INTERRUPTED);
    expect_noted(NULL, 0, 0);

    struct job rival = store_of(NULL, 0, 3);
    job_start(&rival);
    job_start(&overtaken);
    backup_node_run(node, 1000);
    assert_int_equal(rival.error + overtaken.error, ERROR_INVALID_UPDATE_VERSION);
    manifest_free(rival.store.manifest);
    manifest_free(overtaken.store.manifest);

    struct job huge = store_of(NULL, 0, 3);
    huge.store.piece_count = MANIFEST_PIECES_MAX;
    job_start(&huge);
    wait_for_done();
    assert_int_equal(huge.error, ERROR_TOO_LARGE);
}

TEST(test_each_request_and_allocation_may_fail)
{
    manifest_free(stored(NULL, 0, 3 * PAGE));
    struct manifest_head head = noted();
    /* A root and two pages are read, and as many are written. The quorum has sweeps of its own. */
    enum { REQUESTS = 6, ALLOCATIONS = 12 };
    for (long nth = 0; nth < REQUESTS + ALLOCATIONS; nth++) {
        struct manifest *got = NULL;
        if (nth < REQUESTS)
            simulated_store_fail(store, (uint64_t)nth + 1, ERROR_NETWORK, nth % 2 == 0);
        memory_fault_arm(nth - REQUESTS);
        enum error error = load(head, NULL, false, &got);
        if (error == ERROR_NONE) {
            struct job job = store_of(NULL, 1, 3 * PAGE);
            job_start(&job);
            wait_for_done();
            error = job.error;
        }
        assert_int_equal(error, nth < REQUESTS ? ERROR_NETWORK : ERROR_OUT_OF_MEMORY);
        assert_int_equal(last_failure.code, error);
        manifest_free(got);
        expect_noted(NULL, 0, 3 * PAGE);
    }
}
