/* SPDX-License-Identifier: Apache-2.0 */
/* Each file of a log gets each fault, while the log is closed and while it is open. Every answer
 * must be the original one or an error, and a patch must bring all answers back. */
#include "log/cleaning_fixture.h"
#include "log/log_state.h"

#include "base/arena.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "tests/test.h"

#include <stdio.h>

enum { FILES_MAX = 80, FILE_BYTES_MAX = 8192, OFFSETS_MAX = 400, START = 5, HOUR_MS = 3600000 };
enum fault { MISSING, EMPTY, CUT, ZEROED, OLDER, FLIPPED };
enum asking { BY_OFFSET, BY_TIME, BY_TEXT, ASKINGS };

#define PATCH_PATH "patch"

struct file {
    char path[96];
    uint64_t size;
    uint8_t bytes[FILE_BYTES_MAX];
};

struct image {
    struct file files[FILES_MAX];
    int count;
};

struct trial {
    struct fixture fixture;
    struct log_config config;
    struct image older, image;
    int64_t end;
    uint64_t text_bytes;
    uint64_t era;
    int64_t answers[OFFSETS_MAX][ASKINGS];
    int32_t epochs[OFFSETS_MAX];
    char name[200];
};

#define HOLDS(condition)                                                                           \
    do {                                                                                           \
        if (!(condition))                                                                          \
            fail_msg("%s: %s", trial->name, #condition);                                           \
    } while (0)

/* ---- the sound log ---- */

static void name_add(void *context, const struct storage_entry *entry)
{
    struct image *image = context;
    assert_true(image->count < FILES_MAX);
    struct file *file = &image->files[image->count];
    (void)snprintf(file->path, sizeof file->path, FIXTURE_DIRECTORY "/%s", entry->name);
    image->count += strstr(entry->name, DELETED_SUFFIX) == NULL;
}

static int by_path(const void *left, const void *right)
{
    return strcmp(left, right);
}

static void image_take(struct fixture *fixture, struct image *image)
{
    assert_int_equal(storage_list(fixture->storage, FIXTURE_DIRECTORY, name_add, image),
                     ERROR_NONE);
    qsort(image->files, image->count, sizeof *image->files, by_path);
    for (struct file *file = image->files; file < image->files + image->count; file++) {
        const uint8_t *bytes = simulated_storage_contents(fixture->disk, file->path, &file->size);
        assert_true(file->size <= FILE_BYTES_MAX);
        if (file->size > 0)
            memcpy(file->bytes, bytes, file->size);
    }
}

static bool is_segment(const struct file *file)
{
    return strstr(file->path, LOG_SUFFIX) != NULL;
}

/* In place, so that an open file shows it too. */
static void file_put(struct trial *trial, const char *path, uint64_t at, const struct file *file)
{
    struct storage_file *opened;
    HOLDS(storage_open(trial->fixture.storage, path, STORAGE_WRITE | STORAGE_CREATE, &opened) ==
          ERROR_NONE);
    HOLDS(storage_truncate(opened, at) == ERROR_NONE);
    HOLDS(file->size == 0 || storage_write(opened, at, file->bytes, file->size) == ERROR_NONE);
    storage_close(opened);
}

static void image_put(struct trial *trial)
{
    uint64_t patch_size = 0;
    fixture_done(&trial->fixture);
    fixture_init(&trial->fixture, 1);
    HOLDS(storage_make_directory(trial->fixture.storage, FIXTURE_DIRECTORY) == ERROR_NONE);
    for (int i = 0; i < trial->image.count; i++) {
        const struct file *file = &trial->image.files[i];
        file_put(trial, file->path, 0, file);
        if (is_segment(file)) {
            file_put(trial, PATCH_PATH, patch_size, file);
            patch_size += file->size;
        }
    }
}

static struct log_open_options options_of(const struct trial *trial)
{
    return (struct log_open_options){.storage = trial->fixture.storage,
                                     .executor = trial->fixture.executor,
                                     .directory = FIXTURE_DIRECTORY,
                                     .config = trial->config,
                                     .topic_id = {{1, 2, 3}},
                                     .clean = true,
                                     .recovery_point = trial->end,
                                     .log_start_offset = START,
                                     .era = trial->era};
}

static struct log *trial_open(struct trial *trial)
{
    struct log_open_options options = options_of(trial);
    HOLDS(log_open(&options, &trial->fixture.log, NULL) == ERROR_NONE);
    log_visible_advance(trial->fixture.log, trial->end);
    return trial->fixture.log;
}

static void trial_close(struct trial *trial)
{
    HOLDS(fixture_sync(trial->fixture.log) == ERROR_NONE);
    fixture_close(&trial->fixture, true);
}

/* A checksum of the first batch with records, and of whether it is aborted. */
static enum error batch_answer(struct log *log, int64_t offset, int64_t *ret_answer)
{
    struct log_slice slice;
    struct batch_header header = {0};
    uint8_t bytes[FILE_BYTES_MAX];
    for (size_t size; header.record_count == 0; offset = batch_last_offset(&header) + 1) {
        enum error error = log_read(log, offset, 1, true, LOG_READ_VISIBLE, NULL, &slice);
        if (error != ERROR_NONE || slice.size == 0)
            return error;
        assert_int_equal(storage_read(slice.file, slice.position, bytes, slice.size, &size), 0);
        log_slice_release(&slice);
        assert_int_equal(batch_header_read(bytes, size, &header), ERROR_NONE);
    }
    struct arena arena;
    struct log_aborted *aborted;
    uint32_t count = 0;
    arena_init(&arena, 1 << 20);
    if (batch_is_transactional(&header) && !batch_is_control(&header))
        assert_int_equal(log_aborted_between(log, offset - 1, offset, &arena, &aborted, &count), 0);
    arena_done(&arena);
    *ret_answer = crc32c(count, bytes, header.size);
    return ERROR_NONE;
}

/* Where the committed text of the offset leads back to. */
static enum error text_answer(struct log *log, int64_t offset, int64_t *ret_answer)
{
    uint64_t text;
    struct log_text_location location;
    enum error error = log_view_of_offset(log, LOG_VIEW_COMMITTED, offset, NULL, &text);
    if (error == 0 && log_damage_holds_stable(log) && text == log_view_end(log, LOG_VIEW_COMMITTED))
        return ERROR_CORRUPT_MESSAGE; /* As partition_end_error tells readers. */
    if (error == ERROR_NONE)
        error = log_view_locate(log, LOG_VIEW_COMMITTED, text, NULL, &location);
    if (error != ERROR_NONE)
        return error;
    *ret_answer =
        location.slice.base_offset * FILE_BYTES_MAX + (int64_t)(text - location.text_position);
    log_slice_release(&location.slice);
    return ERROR_NONE;
}

static enum error answer(struct log *log, int64_t offset, enum asking asking, int64_t *ret_answer)
{
    struct log_found found = {0};
    *ret_answer = -1;
    if (asking != BY_TIME)
        return (asking == BY_OFFSET ? batch_answer : text_answer)(log, offset, ret_answer);
    enum error error = log_find_timestamp(log, fixture_timestamp(offset), NULL, &found);
    *ret_answer = found.offset;
    return error;
}

static void transactions_append(struct log *log)
{
    for (int i = 0; i < 6; i++) {
        keyed_append_transactional(log, 7, 2 * i, i);
        fixture_append(log, 2, 0);
        keyed_append_transactional(log, 7, 2 * i + 1, i);
        keyed_append_marker(log, &(struct transaction_marker){7, 0, 1, i % 2 == 0, 1});
    }
}

/* The older image is from before the last appends, and from before the compaction. */
static struct trial *trial_new(bool compacts)
{
    struct trial *trial = memory_allocate(sizeof *trial);
    struct fixture *fixture = &trial->fixture;
    int64_t cleaned = 0;
    fixture_init(fixture, 1);
    fixture->config = compacts ? keyed_config() : fixture_config();
    fixture->config.segment_bytes = 900;
    fixture->config.index_interval_bytes = 150;
    trial->config = fixture->config;
    fixture_open(fixture, false, -1);
    if (!compacts)
        transactions_append(fixture->log);
    for (int i = 0; i < (compacts ? 40 : 14); i++) {
        if (i == (compacts ? 30 : 6))
            image_take(fixture, &trial->older);
        if (compacts)
            HOLDS(keyed_append(fixture->log, NULL, (int[]){i % 3 == 0 ? i : 1}, 1, CODEC_NONE) ==
                  0);
        else
            fixture_append(fixture->log, 2, 2 * (i / 4));
    }
    for (int round = 0; compacts && round < 2; round++) { /* The second merges segments. */
        HOLDS(keyed_settle(fixture->log) == ERROR_NONE);
        HOLDS(keyed_clean(fixture->log, 0, KEYED_MAP_BYTES, &cleaned) == ERROR_NONE);
        HOLDS(keyed_append(fixture->log, NULL, (int[]){1}, 1, CODEC_NONE) == ERROR_NONE);
    }
    trial->end = log_end_offset(fixture->log);
    log_visible_advance(fixture->log, trial->end);
    HOLDS(log_start_advance(fixture->log, START) == ERROR_NONE);
    for (int64_t offset = START; offset < trial->end; offset++) {
        trial->epochs[offset] = log_epoch_at(fixture->log, offset);
        for (enum asking asking = 0; asking < ASKINGS; asking++)
            HOLDS(answer(fixture->log, offset, asking, &trial->answers[offset][asking]) == 0);
    }
    trial->text_bytes = log_text_end(fixture->log) - log_text_start(fixture->log);
    trial_close(trial);
    image_take(fixture, &trial->image);
    return trial;
}

static void trial_free(struct trial *trial)
{
    fixture_done(&trial->fixture);
    memory_free(trial);
}

/* ---- the sweep ---- */

/* Returns the last offset that cannot be read; -1: every answer came. */
static int64_t answers_compare(struct trial *trial)
{
    struct log *log = trial->fixture.log;
    int64_t failed = -1, got;
    HOLDS(log_start_offset(log) == START && log_end_offset(log) == trial->end);
    for (int64_t offset = START; offset < trial->end; offset++) {
        HOLDS(log_epoch_at(log, offset) == trial->epochs[offset]);
        for (enum asking asking = 0; asking < ASKINGS; asking++) {
            enum error error = answer(log, offset, asking, &got);
            if (error == ERROR_CORRUPT_MESSAGE && (asking == BY_OFFSET || failed < 0))
                failed = offset;
            if (error != ERROR_CORRUPT_MESSAGE &&
                (error != ERROR_NONE || got != trial->answers[offset][asking]))
                fail_msg("%s: answer %d at offset %d is wrong: %s", trial->name, asking,
                         (int)offset, error_text(error));
        }
    }
    return failed;
}

static void fault_apply(struct trial *trial, const struct file *sound, enum fault fault, size_t at)
{
    struct file file = *sound;
    const struct file *older =
        bsearch(sound, trial->older.files, trial->older.count, sizeof *older, by_path);
    if (fault == EMPTY || fault == CUT)
        file.size = fault == CUT ? at : 0;
    else if (fault == ZEROED)
        memset(file.bytes + at, 0, 128);
    else if (fault == FLIPPED)
        file.bytes[at] ^= (uint8_t)(1 << at % 3);
    file_put(trial, file.path, 0, fault == OLDER && older != NULL ? older : &file);
    HOLDS(fault != MISSING || storage_remove(trial->fixture.storage, file.path) == ERROR_NONE);
}

/* What a partition does with its scrub and its suspicions. */
static void inspect(struct trial *trial)
{
    struct log *log = trial->fixture.log;
    struct log_damage damage;
    for (int64_t offset = 0; offset >= 0;)
        HOLDS(log_segment_check(log, offset, LOG_CHECK_SUMS, NULL, &offset) == ERROR_NONE);
    for (int64_t offset; (offset = log_suspicion_take(log)) >= 0;) {
        HOLDS(log_verify(log, offset, 1, &damage) == ERROR_NONE);
        HOLDS(damage.offset < 0 || log_damage_remember(log, &damage) == ERROR_NONE);
    }
}

static void case_run(struct trial *trial, const struct file *file, enum fault fault, size_t at,
                     bool is_open)
{
    (void)snprintf(trial->name, sizeof trial->name, "%s, fault %d at %zu, open %d", file->path,
                   fault, at, is_open);
    image_put(trial);
    if (is_open) {
        (void)trial_open(trial);
        HOLDS(answers_compare(trial) < 0);
        simulated_executor_run_for(trial->fixture.time, HOUR_MS);
    }
    fault_apply(trial, file, fault, at);
    struct log *log = is_open ? trial->fixture.log : trial_open(trial);
    int64_t failed = answers_compare(trial);
    HOLDS(failed < 0 || is_segment(file));
    if (failed >= 0) /* The later segments stay readable. */
        HOLDS(log->segments[log_segment_index(log, failed)]->place.base_offset <=
              strtoll(file->path + sizeof FIXTURE_DIRECTORY, NULL, 10));
    inspect(trial);
    trial_close(trial);
    log = trial_open(trial);
    HOLDS((answers_compare(trial) >= 0) == (log_damage(log).offset >= 0));
    if (log_damage(log).offset >= 0) {
        struct log_open_options options = options_of(trial);
        HOLDS(is_segment(file));
        /* A lost marker gets one byte of text. */
        HOLDS(fault == OLDER || log_damage(log).offset == START ||
              log_text_end(log) - log_text_start(log) - trial->text_bytes <= 1);
        int64_t middle = (log_damage(log).offset + log_damage(log).end_offset) / 2;
        trial_close(trial);
        if (is_open) { /* The rest of the hole must stay an error. */
            const struct log_patch half = {
                .offset = START, .end_offset = middle, .path = PATCH_PATH};
            HOLDS(log_patch(&options, &half, NULL) == 0);
            log = trial_open(trial);
            HOLDS((answers_compare(trial) >= 0) == (log_damage(log).offset >= 0));
            trial_close(trial);
        }
        const struct log_patch whole = {
            .offset = START, .end_offset = trial->end, .path = PATCH_PATH};
        HOLDS(log_patch(&options, &whole, NULL) == 0);
        log = trial_open(trial);
        HOLDS(answers_compare(trial) < 0);
    }
    HOLDS(log_damage(log).offset < 0 && log_suspicion_take(log) < 0);
}

static void sweep_run(bool compacts)
{
    struct trial *trial = trial_new(compacts);
    size_t step = getenv("EVERY_BYTE") != NULL ? 1 : 37;
    for (int i = 0; i < 2 * trial->image.count; i++) {
        const struct file *file = &trial->image.files[i / 2];
        for (enum fault fault = 0; fault < FLIPPED; fault++)
            case_run(trial, file, fault, file->size / 2, i % 2);
        for (size_t at = i % step; at < file->size; at += step)
            case_run(trial, file, FLIPPED, at, i % 2);
        /* The CRC leaves out the offset and the epoch, and a file can end between batches. */
        for (size_t at = 0; is_segment(file) && at < file->size;
             at += BATCH_LENGTH_ENDS_AT + load_be32(file->bytes + at + BATCH_LENGTH_AT)) {
            case_run(trial, file, FLIPPED, at + BATCH_LENGTH_AT - 1, i % 2);
            case_run(trial, file, FLIPPED, at + BATCH_MAGIC_AT - 1, i % 2);
            case_run(trial, file, CUT, at, i % 2);
        }
    }
    trial_free(trial);
}

TEST(no_fault_changes_an_answer_of_a_log_with_transactions)
{
    sweep_run(false);
}

TEST(no_fault_changes_an_answer_of_a_compacted_log)
{
    sweep_run(true);
}

/* ---- single cases ---- */

/* Closes the log, and removes all files of some segments. Returns the offset behind them. */
static int64_t segments_lose(struct trial *trial, uint32_t first, uint32_t count)
{
    struct log *log = trial_open(trial);
    int64_t end = log->segments[first + count - 1]->next_offset;
    for (uint32_t i = first; i < first + count; i++)
        HOLDS(segment_remove_files(&log->segments[i]->place, "") == ERROR_NONE);
    fixture_close(&trial->fixture, false);
    return end;
}

TEST(an_accepted_loss_shows_no_aborted_record)
{
    struct trial *trial = trial_new(false);
    int64_t end = segments_lose(trial, 1, 2), got;
    struct log *log = trial_open(trial);
    struct log_damage damage = log_damage(log);
    uint32_t count = log_segment_count(log);
    HOLDS(damage.offset < log->segments[1]->place.base_offset && damage.end_offset == end);
    trial_close(trial);
    struct log_open_options options = options_of(trial);
    HOLDS(log_patch(&options, &(struct log_patch){.offset = damage.offset, .end_offset = end},
                    NULL) == ERROR_NONE);
    log = trial_open(trial);
    HOLDS(log_damage(log).offset < 0 && log_segment_count(log) == count - 1);
    HOLDS(log_stable_offset(log) == trial->end);
    for (int64_t offset = START; offset < trial->end; offset++) {
        HOLDS(answer(log, offset, BY_OFFSET, &got) == ERROR_NONE);
        bool is_same = got == trial->answers[offset][BY_OFFSET];
        HOLDS(offset < damage.offset || offset >= end ? is_same
                                                      : offset > damage.offset || !is_same);
    }
    trial_free(trial);
}

TEST(appends_go_on_behind_a_lost_active_segment)
{
    struct trial *trial = trial_new(false);
    uint32_t count = log_segment_count(trial_open(trial));
    trial_close(trial);
    int64_t end = segments_lose(trial, count - 1, 1);
    struct log *log = trial_open(trial);
    HOLDS(fixture_try_append(log, 1, 9) == ERROR_CORRUPT_MESSAGE);
    log_damage_tolerate(log, true);
    fixture_append(log, 3, 9);
    trial_close(trial);
    trial->end += 3;
    log = trial_open(trial);
    HOLDS(log_damage(log).end_offset == end && fixture_verify(log, end) == end + 3);
    HOLDS(log_start_advance(log, end) == ERROR_NONE && log_damage(log).offset < 0);
    trial_free(trial);
}

TEST(no_record_goes_into_a_file_that_is_gone)
{
    struct trial *trial = trial_new(false);
    struct log *log = trial_open(trial);
    int64_t next, end = trial->end + 1;
    fixture_append(log, 1, 9);
    HOLDS(file_remove(&log_active(log)->place, LOG_SUFFIX) == ERROR_NONE);
    HOLDS(log_segment_check(log, end, LOG_CHECK_SIZES, NULL, &next) == ERROR_NONE);
    fixture_append(log, 1, 9);
    trial_close(trial);
    trial->end = end + 1;
    log = trial_open(trial);
    HOLDS(log_damage(log).end_offset == end && fixture_verify(log, end) == end + 1);
    trial_free(trial);
}

TEST(fresh_records_are_read_only_after_a_failed_send)
{
    struct trial *trial = trial_new(false);
    struct log *log = trial_open(trial);
    struct log_slice slice;
    fixture_append(log, 1, 9);
    simulated_storage_fail(trial->fixture.disk,
                           &(struct simulated_fault){.operations = SIMULATED_READ,
                                                     .error = ERROR_STORAGE,
                                                     .persistent = true});
    HOLDS(log_read(log, trial->end, 1, true, LOG_READ_END, NULL, &slice) == ERROR_NONE);
    slice.file->has_failed_send = true;
    log_slice_release(&slice);
    HOLDS(log_read(log, trial->end, 1, true, LOG_READ_END, NULL, &slice) == ERROR_STORAGE);
    HOLDS(log_suspicion_take(log) >= 0);
    trial_free(trial);
}

TEST(an_older_copy_stays_a_hole_if_its_patch_fails)
{
    struct trial *trial = trial_new(true);
    const struct file *file = trial->image.files;
    while (!is_segment(file))
        file++;
    fault_apply(trial, file, OLDER, 0);
    struct log_open_options options = options_of(trial);
    struct log_damage damage = log_damage(trial_open(trial));
    HOLDS(damage.offset == START);
    trial_close(trial);
    simulated_storage_fail(trial->fixture.disk,
                           &(struct simulated_fault){.operations = SIMULATED_RENAME,
                                                     .path_part = LOG_SUFFIX,
                                                     .error = ERROR_STORAGE});
    HOLDS(log_patch(&options, &(struct log_patch){.offset = START, .end_offset = trial->end},
                    NULL) == ERROR_STORAGE);
    HOLDS(log_damage(trial_open(trial)).offset == START);
    trial_free(trial);
}

TEST(a_segment_that_is_put_back_ends_the_damage)
{
    struct trial *trial = trial_new(true);
    (void)segments_lose(trial, 0, 1);
    HOLDS(log_damage(trial_open(trial)).offset == START);
    trial_close(trial);
    for (const struct file *file = trial->image.files; file->path[0] != '\0'; file++) {
        if (is_segment(file))
            file_put(trial, file->path, 0, file);
    }
    HOLDS(log_damage(trial_open(trial)).offset < 0 && answers_compare(trial) < 0);
    trial_free(trial);
}

TEST(another_programs_retention_is_no_damage)
{
    struct trial *trial = trial_new(false);
    int64_t start = segments_lose(trial, 0, 1);
    trial->era = 2;
    struct log *log = trial_open(trial);
    HOLDS(log_damage(log).offset < 0 && log_start_offset(log) == start);
    trial_close(trial);
    (void)segments_lose(trial, 0, 1);
    HOLDS(log_damage(trial_open(trial)).offset == start); /* It has a new list. */
    trial_close(trial);
    trial->era = 3;
    HOLDS(log_damage(trial_open(trial)).offset == start); /* Known damage stays. */
    trial_free(trial);
}

TEST(retention_frees_a_disk_that_refuses_the_list)
{
    struct trial *trial = trial_new(false);
    trial->config.retention_bytes = 1000;
    struct log *log = trial_open(trial);
    uint32_t deleted;
    simulated_storage_fail(trial->fixture.disk,
                           &(struct simulated_fault){.operations = SIMULATED_WRITE,
                                                     .error = ERROR_DISK_FULL,
                                                     .persistent = true});
    HOLDS(log_retention(log, 0, &deleted) == ERROR_NONE && deleted > 1);
    int64_t start = log_start_offset(log);
    fixture_close(&trial->fixture, false);
    simulated_storage_fail_end(trial->fixture.disk);
    log = trial_open(trial);
    HOLDS(log_damage(log).offset < 0 && log_start_offset(log) == start);
    trial_free(trial);
}
