/* SPDX-License-Identifier: Apache-2.0 */
/* Verifying what a node has saved, and the request Backup by which it is made to save. */
#include "backup/verify.h"

#include "backup/fixture.h"
#include "backup/rounds.h"
#include "base/memory.h"
#include "handle/cluster/backup_request.h"
#include "tests/test.h"
#include "wire/api_backup.h"

enum { FILLED = 23, FAULTS_MAX = 64 };

struct scene {
    struct simulated_store *store;
    struct backup_node *node;
    struct checkpoint_name names[2];
    struct backup_verify verify;
    bool is_done;
    struct verify_fault faults[FAULTS_MAX];
    char topics[FAULTS_MAX][16];
    int needs;
};

/* The error. `ret_text` gets the checkpoint or the error's message. */
static enum error ask(struct backup_node *node, struct backup_request request,
                      char ret_text[sizeof(struct failure)])
{
    struct exchange exchange;
    *(struct backup_request *)backup_node_request(node, &exchange, API_BACKUP, 0) = request;
    const struct backup_response *response = backup_node_answer(node, &exchange);
    enum error error = error_from_kafka(response->error_code);
    struct slice text = error == ERROR_NONE ? response->checkpoint : response->error_message;
    (void)snprintf(ret_text, sizeof(struct failure), "%.*s", SLICE_PRINT(text));
    exchange_done(&exchange);
    return error;
}

static struct checkpoint_name save(struct scene *s, int64_t id)
{
    char text[sizeof(struct failure)] = "";
    for (int i = 0; text[0] == '\0'; i++) {
        assert_in_range(i, 0, 1000);
        assert_int_equal(
            ask(s->node, (struct backup_request){.action = BACKUP_SAVE, .save_id = id}, text),
            ERROR_NONE);
        backup_node_run(s->node, 10);
    }
    struct checkpoint_name name;
    assert_true(checkpoint_key_read(simulated_store_next(s->store, text, NULL)->key, &name));
    assert_true(name.is_whole);
    return name;
}

/* Both checkpoints have pieces and tails. */
static int scene_make(void **state)
{
    struct scene *s = *state = calloc(1, sizeof *s);
    s->store = simulated_store_new(1);
    s->node = backup_node_new(s->store, 1, NULL);
    backup_node_topic(s->node, "orders", 2, "");
    backup_node_fill(s->node, "orders", 1, FILLED);
    backup_node_checkpoint(s->node);
    backup_node_produce(s->node, "orders", 0, "first-record second-record");
    s->names[0] = save(s, 1);
    backup_node_produce(s->node, "orders", 0, "third-record");
    s->names[1] = save(s, 2);
    backup_node_checkpoint(s->node);
    return 0;
}

static int scene_free(void **state)
{
    struct scene *s = *state;
    backup_node_free(s->node);
    simulated_store_free(s->store);
    free(s);
    return 0;
}

FIXTURE(scene_make, scene_free);

static void fault_keep(struct backup_verify *verify, const struct verify_fault *fault)
{
    struct scene *s = container_of(verify, struct scene, verify);
    size_t at = verify->fault_count - 1;
    assert_in_range(at, 0, FAULTS_MAX - 1);
    s->faults[at] = *fault;
    (void)snprintf(s->topics[at], sizeof s->topics[at], "%s", fault->topic ? fault->topic : "");
}

static void verified(struct backup_verify *verify)
{
    container_of(verify, struct scene, verify)->is_done = true;
}

static struct backup_verify *verify_prepare(struct scene *s, uint32_t first, uint32_t count)
{
    backup_node_enter(s->node);
    s->is_done = false;
    s->verify = (struct backup_verify){.bucket = s->node->bucket,
                                       .checkpoints = s->names + first,
                                       .checkpoint_count = count,
                                       .fault = fault_keep,
                                       .done = verified};
    return &s->verify;
}

static enum error verify_run(struct scene *s, struct backup_verify *verify)
{
    backup_verify_start(verify);
    backup_node_until_set(s->node, &s->is_done);
    return verify->error;
}

static uint64_t faults_of_newest(struct scene *s)
{
    assert_int_equal(verify_run(s, verify_prepare(s, 1, 1)), ERROR_NONE);
    return s->verify.fault_count;
}

TEST(a_sound_backup_is_read_once)
{
    struct scene *s = *state;
    assert_int_equal(faults_of_newest(s), 0);
    assert_int_equal(s->verify.records, FILLED + 3);
    assert_true(s->verify.pieces > 1 && s->verify.extents > 1);
    assert_int_equal(s->verify.bytes, s->verify.expected_bytes);
    struct backup_verify *both = verify_prepare(s, 0, 2);
    both->memory_bytes = 1;
    assert_int_equal(verify_run(s, both), ERROR_NONE);
    assert_int_equal(both->fault_count, 0);
    assert_int_equal(both->checkpoints_done, 2);
    assert_int_equal(both->records, FILLED + 3);
}

TEST(every_damaged_piece_is_named_with_its_offsets)
{
    struct scene *s = *state;
    size_t count = simulated_store_count(s->store, "/pieces/");
    for (struct simulated_object *piece = NULL;
         (piece = simulated_store_next(s->store, "/pieces/", piece)) != NULL;)
        simulated_store_damage(s->store, piece->key, 70);
    char missing[BUCKET_KEY_BYTES];
    memcpy(missing, simulated_store_next(s->store, "/pieces/", NULL)->key, sizeof missing);
    simulated_store_remove(s->store, missing);
    assert_int_equal(faults_of_newest(s), count);
    int64_t covered = 0, end = 0;
    for (size_t i = 0; i < count; i++) {
        const struct verify_fault *fault = &s->faults[i];
        assert_string_equal(s->topics[i], "orders");
        assert_int_equal(fault->partition, 1);
        assert_int_equal(fault->failure.code, strstr(fault->failure.where, missing) != NULL
                                                  ? ERROR_NOT_FOUND
                                                  : ERROR_CORRUPT_MESSAGE);
        covered += fault->to_offset - fault->from_offset;
        end = fault->to_offset > end ? fault->to_offset : end;
    }
    assert_true(covered == end && end > FILLED / 2);
}

/* The trailer is made anew, so only the batch's own checksum and offset can tell. */
TEST(a_bad_batch_in_a_well_sealed_piece_is_found)
{
    struct scene *s = *state;
    struct simulated_object *piece = simulated_store_next(s->store, "/pieces/", NULL);
    static const size_t places[] = {100, 5};
    for (size_t i = 0; i < 4; i++) {
        backup_node_enter(s->node);
        struct buffer *copy = buffer_new(piece->size);
        piece->bytes[places[i / 2]] ^= 1;
        copy->size = piece->size - OBJECT_TRAILER_BYTES;
        memcpy(copy->data, piece->bytes, copy->size);
        object_seal(copy, OBJECT_PIECE, piece->key);
        memcpy(piece->bytes, copy->data, copy->size);
        buffer_unref(copy);
        assert_int_equal(faults_of_newest(s), i % 2 == 0);
    }
}

TEST(damage_to_a_tail_costs_only_its_records)
{
    struct scene *s = *state;
    struct simulated_object *tail = NULL;
    uint8_t *record = NULL;
    while (record == NULL) {
        tail = simulated_store_next(s->store, "/tails/", tail);
        record = memmem(tail->bytes, tail->size, "third-record", strlen("third-record"));
    }
    *record ^= 1;
    assert_int_equal(faults_of_newest(s), 1);
    assert_non_null(strstr(s->faults[0].failure.where, tail->key));
    assert_true(s->faults[0].partition == 0 && s->faults[0].to_offset == 3);
    assert_int_equal(verify_run(s, verify_prepare(s, 0, 1)), ERROR_NONE);
    assert_int_equal(s->verify.fault_count, 0);
    *record ^= 1;
    tail->size /= 2;
    assert_true(faults_of_newest(s) >= 1);
    assert_non_null(strstr(s->faults[0].failure.where, tail->key));
}

TEST(a_damaged_manifest_or_checkpoint_does_not_end_the_run)
{
    struct scene *s = *state;
    char key[BUCKET_KEY_BYTES];
    for (struct simulated_object *manifest = NULL;
         (manifest = simulated_store_next(s->store, "/manifests/", manifest)) != NULL;)
        simulated_store_damage(s->store, manifest->key, 1);
    checkpoint_key(&s->names[0], key);
    simulated_store_damage(s->store, key, 1);
    assert_int_equal(verify_run(s, verify_prepare(s, 0, 2)), ERROR_NONE);
    assert_int_equal(s->verify.fault_count, 2);
    assert_string_equal(s->topics[0], "");
    assert_non_null(strstr(s->verify.first_fault.where, key));
    assert_non_null(strstr(s->faults[1].failure.where, "/manifests/"));
    assert_true(s->faults[1].from_offset == 0 && s->faults[1].to_offset > 0);
}

TEST(a_bucket_that_is_away_and_a_shortage_are_no_damage)
{
    struct scene *s = *state;
    uint64_t nth = 1;
    for (;; nth++) {
        simulated_store_fail(s->store, nth, ERROR_NETWORK, false);
        enum error error = verify_run(s, verify_prepare(s, 0, 2));
        assert_int_equal(s->verify.fault_count, 0);
        if (simulated_store_will_fail(s->store))
            break;
        assert_int_equal(error, ERROR_NETWORK);
    }
    assert_true(nth > 8 && s->verify.error == ERROR_NONE);
    simulated_store_fail(s->store, 0, ERROR_NONE, false);
    bool has_fired = true;
    for (long granted = 0; has_fired; granted++) {
        struct backup_verify *verify = verify_prepare(s, 0, 2);
        memory_fault_arm(granted);
        enum error error = verify_run(s, verify);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(verify->fault_count, 0);
        /* Without memory for a note an object is read twice. */
        assert_true(error == ERROR_NONE ? verify->records >= FILLED + 3
                                        : error == ERROR_OUT_OF_MEMORY && has_fired);
    }
    backup_verify_start(verify_prepare(s, 0, 2));
    backup_verify_cancel(&s->verify);
    backup_node_until_set(s->node, &s->is_done);
    assert_int_equal(s->verify.error, ERROR_INTERRUPTED);
}

static void need_count(struct backup_verify *verify, const struct checkpoint_name *checkpoint,
                       const struct uuid *generation)
{
    assert_true(uuid_equals(generation, &checkpoint->generation));
    container_of(verify, struct scene, verify)->needs++;
}

TEST(the_needs_are_found_without_reading_records)
{
    struct scene *s = *state;
    verify_prepare(s, 1, 1)->needs = need_count;
    assert_int_equal(verify_run(s, &s->verify), ERROR_NONE);
    assert_int_equal(s->needs, 1 + simulated_store_count(s->store, "/pieces/"));
    assert_int_equal(s->verify.bytes, 0);
}

TEST(the_request_refuses_nonsense_and_reports_a_bucket_that_refuses)
{
    struct scene *s = *state;
    char text[sizeof(struct failure)];
    const struct backup_request with_nul = {.action = BACKUP_RESTORE,
                                            .topic = slice_from("orders\0x", 8)};
    assert_int_equal(ask(s->node, with_nul, text), ERROR_INVALID_REQUEST);
    assert_int_equal(ask(s->node, (struct backup_request){.action = 9}, text),
                     ERROR_INVALID_REQUEST);
    assert_int_not_equal(ask(s->node, (struct backup_request){.action = BACKUP_CANCEL}, text),
                         ERROR_NONE);
    simulated_store_faults(s->store)->refusal = ERROR_NOT_PERMITTED;
    backup_node_produce(s->node, "orders", 0, "unsaved");
    const struct backup_request request = {.action = BACKUP_SAVE, .save_id = 3};
    for (int i = 0; ask(s->node, request, text) == ERROR_NONE; i++) {
        assert_true(text[0] == '\0' && i < 1000);
        backup_node_run(s->node, 100);
    }
    /* Saves that nobody waits for are bounded, and end with the node. */
    simulated_store_faults(s->store)->refusal = ERROR_NONE;
    simulated_store_faults(s->store)->held = "/";
    int64_t id = 10;
    while (ask(s->node, (struct backup_request){.action = BACKUP_SAVE, .save_id = id}, text) ==
           ERROR_NONE)
        assert_in_range(id++, 0, 100);
    assert_string_equal(text, "too many other saves are waiting");
}

/* Without transactions such a checkpoint counts as whole, so a restore takes it unasked. */
TEST(a_partition_that_was_behind_is_named)
{
    struct scene *s = *state;
    static char word[100001];
    memset(word, 'x', sizeof word - 1);
    assert_int_equal(faults_of_newest(s), 0);
    assert_int_equal(s->verify.behind.code, ERROR_NONE);
    backup_node_topic(s->node, "large", 1, "");
    simulated_store_faults(s->store)->is_away = true;
    for (int i = 0; i < 60; i++)
        backup_node_produce(s->node, "large", 0, word);
    backup_node_run(s->node, 100000);
    simulated_store_faults(s->store)->held = "/pieces/";
    simulated_store_faults(s->store)->is_away = false;
    backup_node_run(s->node, 60000);
    s->names[1] = rounds_newest(backup_node_enter(s->node))->name;
    assert_true(s->names[1].is_whole);
    simulated_store_faults(s->store)->held = NULL;
    assert_int_equal(faults_of_newest(s), 0);
    assert_non_null(strstr(s->verify.behind.where, "1 partition, such as large/0 from offset"));

    struct exchange exchange;
    *(struct backup_request *)backup_node_request(s->node, &exchange, API_BACKUP, 0) =
        (struct backup_request){.action = BACKUP_RESTORE,
                                .checkpoint = slice_of(s->names[1].text),
                                .topic = slice_of("large"),
                                .new_name = slice_of("copy")};
    const struct backup_response *response = backup_node_answer(s->node, &exchange);
    assert_int_equal(response->error_code, 0);
    assert_true(slice_equals_text(response->error_message, s->verify.behind.where));
    exchange_done(&exchange);
}
