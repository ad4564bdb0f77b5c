/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and reads the copy of a provider's keys. */
#include "secure/saved_keys.h"

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/storage.h"
#include "secure/https.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    NAME_BYTES = 128,
    FILE_BYTES_MAX = 2 * HTTPS_BYTES_MAX,
    REWRITE_MS = 60000,       /* Strangers can cause fetches, and must not cause as many syncs. */
    CLOCK_STEP_SECONDS = 300, /* The clock may have been set back a little. */
};

static const char *name_of(const struct saved_keys *saved, char name[NAME_BYTES])
{
    (void)snprintf(name, NAME_BYTES, ".topicfs.%s.jwks", saved->listener);
    return name;
}

static enum error file_write(const struct saved_keys *saved, struct storage *storage,
                             struct slice answer)
{
    char name[NAME_BYTES];
    struct text text = {0};
    text_add(&text, "%lld %s\n", (long long)time(NULL), saved->address);
    text_add_bytes(&text, answer.data, answer.size);
    enum error error =
        text.failed ? ERROR_OUT_OF_MEMORY
                    : storage_write_whole(storage, name_of(saved, name), text.bytes, text.size);
    text_done(&text);
    return error;
}

void saved_keys_write(struct saved_keys *saved, struct slice answer)
{
    char name[NAME_BYTES];
    struct storage *storage;
    uint32_t checksum = crc32c(0, answer.data, answer.size);
    if (saved->directory == NULL ||
        (checksum == saved->checksum && clock_now_ms() < saved->next_write_ms))
        return;
    saved->checksum = checksum;
    saved->next_write_ms = clock_now_ms() + REWRITE_MS;
    enum error error = storage_directory_open(saved->directory, &storage);
    if (error == ERROR_NONE) {
        if (saved->age_max_ms > 0)
            error = file_write(saved, storage, answer);
        /* An earlier copy may have a key that the provider has withdrawn. */
        if (saved->age_max_ms == 0 || error != ERROR_NONE)
            (void)storage_remove(storage, name_of(saved, name));
        storage_directory_close(storage);
    }
    if (error != ERROR_NONE)
        report(REPORT_WARNING, "token_keys_not_saved", "",
               "listener=%s reason=\"%s\" lost=nothing do=\"%s\"", saved->listener,
               error_text(error), error_advice(error));
}

/* `text` has a NUL behind it. */
static struct jwks *file_parse(const struct saved_keys *saved, const char *text,
                               int64_t *ret_left_ms)
{
    char *rest;
    struct jwks *keys;
    int64_t now = time(NULL), fetched = strtoll(text, &rest, 10);
    size_t size = strlen(saved->address);
    if (fetched <= 0 || fetched > now + CLOCK_STEP_SECONDS || rest[0] != ' ' ||
        strncmp(rest + 1, saved->address, size) != 0 || rest[1 + size] != '\n')
        return NULL;
    *ret_left_ms = saved->age_max_ms - (fetched < now ? now - fetched : 0) * 1000;
    return *ret_left_ms > 0 && jwks_parse(slice_of(rest + 1 + size), &keys, NULL) == ERROR_NONE
               ? keys
               : NULL;
}

struct jwks *saved_keys_read(const struct saved_keys *saved, int64_t *ret_left_ms)
{
    char name[NAME_BYTES], *text;
    size_t size;
    struct storage *storage;
    if (saved->directory == NULL ||
        storage_directory_open(saved->directory, &storage) != ERROR_NONE)
        return NULL;
    enum error error =
        storage_read_whole(storage, name_of(saved, name), FILE_BYTES_MAX, &text, &size);
    storage_directory_close(storage);
    if (error != ERROR_NONE)
        return NULL;
    struct jwks *keys = file_parse(saved, text, ret_left_ms);
    memory_free(text);
    return keys;
}
