/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and checks the checkpoint files. A crash after any step leaves files that the sums accept:
 *
 *   the sums accept the old and the new files --> files --> copies --> only the new ones
 *
 * The sums fit into one sector, so overwriting them is atomic and needs no free block:
 *
 *   uint64 era, uint8 is_running, for each file uint64 stored and next, CRC-32C */
#include "log/checkpoint_store.h"

#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/report.h"
#include "log/checkpoint_file.h"
#include "log/file_name.h"

#include <stdio.h>

#define SUMS_PATH CHECKSUMS_FOLDER "/sums"

enum {
    RUNNING_AT = 8,
    PAIRS_AT = 9,
    PAIR_BYTES = 16,
    CRC_AT = PAIRS_AT + CHECKPOINT_KINDS * PAIR_BYTES,
    SUMS_BYTES = CRC_AT + 4,
    COPY_FREE_BYTES_MIN = 2 << 20, /* A start on a full disk needs its reserve for other files. */
};

static const char *const names[CHECKPOINT_KINDS] = {
    [CHECKPOINT_RECOVERY_POINT] = "recovery-point-offset-checkpoint",
    [CHECKPOINT_START_OFFSET] = "log-start-offset-checkpoint",
    [CHECKPOINT_HIGH_WATERMARK] = "replication-offset-checkpoint",
    [CHECKPOINT_CLEANED_OFFSET] = "cleaner-offset-checkpoint",
};

/* ---- the sums ---- */

static uint64_t sum_of(struct slice text)
{
    return (uint64_t)text.size << 32 | crc32c(0, text.data, text.size);
}

static bool is_accepted(const struct checkpoint_sums *sums, uint64_t sum)
{
    return sum == sums->stored || sum == sums->next;
}

/* The era stays 0 if the file is missing or damaged. */
static enum error sums_load(struct checkpoint_store *store)
{
    char *text;
    size_t size;
    enum error error = storage_read_whole(store->storage, SUMS_PATH, SUMS_BYTES, &text, &size);
    if (error != ERROR_NONE)
        return error_is_shortage(error) ? error : ERROR_NONE;
    const uint8_t *bytes = (const uint8_t *)text;
    store->has_file = size == SUMS_BYTES && load_be32(bytes + CRC_AT) == crc32c(0, bytes, CRC_AT);
    if (store->has_file) {
        store->era = load_be64(bytes);
        store->is_running = bytes[RUNNING_AT] != 0;
        for (size_t kind = 0; kind < CHECKPOINT_KINDS; kind++) {
            const uint8_t *pair = bytes + PAIRS_AT + kind * PAIR_BYTES;
            store->sums[kind] = (struct checkpoint_sums){load_be64(pair), load_be64(pair + 8)};
        }
    }
    memory_free(text);
    return ERROR_NONE;
}

static enum error sums_overwrite(struct storage *storage, const uint8_t *bytes)
{
    struct storage_file *file = NULL;
    enum error error = storage_open(storage, SUMS_PATH, STORAGE_WRITE, &file);
    if (error == ERROR_NONE)
        error = storage_write(file, 0, bytes, SUMS_BYTES);
    if (error == ERROR_NONE)
        error = storage_sync(file);
    storage_close(file);
    return error;
}

/* The sync also keeps checkpoints that a killed program has renamed. */
static enum error sums_create(struct storage *storage, const uint8_t *bytes)
{
    enum error error = storage_make_directory(storage, CHECKSUMS_FOLDER);
    if (error == ERROR_NONE || error == ERROR_EXISTS)
        error = storage_sync_directory(storage, "");
    return error == ERROR_NONE ? storage_write_whole(storage, SUMS_PATH, bytes, SUMS_BYTES) : error;
}

static enum error sums_store(struct checkpoint_store *store)
{
    uint8_t bytes[SUMS_BYTES];
    store_be64(bytes, store->era);
    bytes[RUNNING_AT] = store->is_running;
    for (size_t kind = 0; kind < CHECKPOINT_KINDS; kind++) {
        uint8_t *pair = bytes + PAIRS_AT + kind * PAIR_BYTES;
        store_be64(pair, store->sums[kind].stored);
        store_be64(pair + 8, store->sums[kind].next);
    }
    store_be32(bytes + CRC_AT, crc32c(0, bytes, CRC_AT));
    enum error error = store->has_file ? sums_overwrite(store->storage, bytes) : ERROR_NOT_FOUND;
    if (error == ERROR_NONE || error_is_shortage(error))
        return error;
    error = sums_create(store->storage, bytes);
    store->has_file = error == ERROR_NONE;
    return error;
}

enum error checkpoint_store_mark(struct checkpoint_store *store, bool is_running)
{
    store->is_running = is_running;
    return sums_store(store);
}

/* ---- files and copies ---- */

struct found_file {
    struct checkpoint_reader reader;
    struct slice text;
    uint64_t sum;     /* 0: it is missing, unreadable, or no checkpoint. */
    enum error error; /* It could not be read. */
};

static struct found_file file_find(struct storage *storage, const char *path)
{
    struct found_file found = {0};
    enum error error = checkpoint_open(storage, path, CHECKPOINT_TEXT_BYTES_MAX, &found.reader);
    if (error == ERROR_NONE) {
        found.text = slice_from(found.reader.text, (size_t)(found.reader.end - found.reader.text));
        found.sum = sum_of(found.text);
    } else if (error != ERROR_NOT_FOUND && error != ERROR_MALFORMED && error != ERROR_TOO_LARGE) {
        found.error = error;
    }
    return found;
}

/* A copy is not synced, and may fail. It counts only with its sum, and each start renews it. */
static void copy_store(struct storage *storage, enum checkpoint_kind kind, struct slice text)
{
    char path[FILE_PATH_BYTES];
    struct storage_space space;
    file_path_in(CHECKSUMS_FOLDER, names[kind], path);
    (void)storage_remove(storage, path); /* ext4 would flush a file that replaces another. */
    if (text.size > 0 && storage_space(storage, &space) == ERROR_NONE &&
        space.free_bytes > COPY_FREE_BYTES_MIN + 2 * text.size)
        (void)storage_replace_whole(storage, path, text.data, text.size);
}

/* ---- opening ---- */

/* If this fails, the next start finds the same damage. */
static void file_mend(struct storage *storage, enum checkpoint_kind kind, struct slice text)
{
    char subject[FILE_PATH_BYTES];
    enum error error = text.size > 0
                           ? storage_write_whole(storage, names[kind], text.data, text.size)
                           : storage_remove(storage, names[kind]);
    (void)snprintf(subject, sizeof subject, "file=%s", names[kind]);
    report(REPORT_WARNING, "checkpoint_damaged", subject,
           "offsets_from=%s mended=%s lost=nothing do=\"check the disk\"",
           text.size > 0 ? "copy" : "logs",
           error == ERROR_NONE || error == ERROR_NOT_FOUND ? "yes" : "no");
}

/* Returns the one that counts, or NULL. */
static const struct found_file *file_choose(struct checkpoint_store *store,
                                            enum checkpoint_kind kind,
                                            const struct found_file *file,
                                            const struct found_file *copy)
{
    struct checkpoint_sums *sums = &store->sums[kind];
    if (store->has_file && file->error == ERROR_NONE && is_accepted(sums, file->sum))
        return file;
    if (!store->has_file || (file->sum != 0 && file->sum == copy->sum)) {
        *sums = (struct checkpoint_sums){file->sum, file->sum};
        store->era = 0; /* Sums that are out of date may be from another era. */
        return file;
    }
    if (is_accepted(sums, copy->sum))
        return copy;
    *sums = (struct checkpoint_sums){0};
    return NULL;
}

static enum error kind_take(struct checkpoint_store *store, enum checkpoint_kind kind,
                            const struct found_file *file, const struct found_file *copy,
                            struct checkpoint_table *table)
{
    /* Without sums the logs' own lists do not count, so only this file has their starts. */
    if (error_is_shortage(file->error) || (file->error != ERROR_NONE && !store->has_file))
        return file->error;
    if (error_is_shortage(copy->error))
        return copy->error;
    const struct found_file *chosen = file_choose(store, kind, file, copy);
    if (chosen != file)
        file_mend(store->storage, kind, chosen != NULL ? chosen->text : (struct slice){0});
    else if (copy->sum != file->sum)
        copy_store(store->storage, kind, file->text);
    if (chosen == NULL || chosen->sum == 0)
        return ERROR_NONE;
    enum error error = checkpoint_table_take(table, kind, &chosen->reader);
    /* Apache Kafka too starts from nothing where it cannot parse a checkpoint. */
    return error == ERROR_MALFORMED ? ERROR_NONE : error;
}

enum error checkpoint_store_open(struct checkpoint_store *store, struct storage *storage,
                                 struct executor *executor, struct checkpoint_table *table,
                                 struct failure *failure)
{
    *store = (struct checkpoint_store){.storage = storage};
    enum error error = sums_load(store);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "%s", SUMS_PATH);
    if (!store->has_file) /* For the copies. sums_create meets the same error. */
        (void)storage_make_directory(storage, CHECKSUMS_FOLDER);
    for (int kind = 0; kind < CHECKPOINT_KINDS; kind++) {
        char path[FILE_PATH_BYTES];
        file_path_in(CHECKSUMS_FOLDER, names[kind], path);
        struct found_file file = file_find(storage, names[kind]);
        struct found_file copy = file_find(storage, path);
        if (file.error != ERROR_NONE) /* A passing error must not cost the file. */
            file = file_find(storage, names[kind]);
        error = kind_take(store, kind, &file, &copy, table);
        checkpoint_close(&file.reader);
        checkpoint_close(&copy.reader);
        if (error != ERROR_NONE)
            return failure_at(failure, error, "%s", names[kind]);
    }
    store->is_new_era = store->era == 0;
    if (store->is_new_era)
        store->era = executor_random(executor) | 1;
    /* A killed process may have renamed the sums without the sync. */
    if (store->has_file && store->is_running)
        store->has_file = storage_sync_directory(storage, CHECKSUMS_FOLDER) == ERROR_NONE;
    return ERROR_NONE;
}

/* ---- writing ---- */

/* After an error or a crash, the disk may have either file. */
static enum error sums_settle(struct checkpoint_store *store, enum checkpoint_kind kind)
{
    struct checkpoint_sums *sums = &store->sums[kind];
    if (sums->stored == sums->next)
        return ERROR_NONE;
    enum error error = storage_sync_directory(store->storage, "");
    if (error != ERROR_NONE)
        return error;
    struct found_file file = file_find(store->storage, names[kind]);
    checkpoint_close(&file.reader);
    if (file.sum == sums->next)
        sums->stored = sums->next;
    return error_is_shortage(file.error) ? file.error : ERROR_NONE;
}

static enum error texts_write(struct checkpoint_store *store, const struct slice *texts)
{
    enum error error = sums_store(store);
    for (int kind = 0; error == ERROR_NONE && kind < CHECKPOINT_KINDS; kind++) {
        if (texts[kind].size == 0)
            continue;
        error =
            storage_write_whole(store->storage, names[kind], texts[kind].data, texts[kind].size);
        if (error != ERROR_NONE)
            return error;
        store->sums[kind].stored = store->sums[kind].next;
        copy_store(store->storage, kind, texts[kind]);
    }
    return error == ERROR_NONE ? sums_store(store) : error;
}

enum error checkpoint_store_write(struct checkpoint_store *store,
                                  const struct checkpoint_copy *rows,
                                  const bool changes[CHECKPOINT_KINDS])
{
    char *owned[CHECKPOINT_KINDS] = {0};
    struct slice texts[CHECKPOINT_KINDS] = {0};
    enum error error = ERROR_NONE;
    for (int kind = 0; kind < CHECKPOINT_KINDS; kind++) {
        size_t size = 0;
        if (!changes[kind])
            continue;
        owned[kind] = checkpoint_copy_format(rows, kind, &size);
        error = owned[kind] == NULL ? ERROR_OUT_OF_MEMORY : sums_settle(store, kind);
        if (error != ERROR_NONE)
            break;
        texts[kind] = slice_from(owned[kind], size);
        store->sums[kind].next = sum_of(texts[kind]);
    }
    if (error == ERROR_NONE)
        error = texts_write(store, texts);
    for (int kind = 0; kind < CHECKPOINT_KINDS; kind++)
        memory_free(owned[kind]);
    return error;
}
