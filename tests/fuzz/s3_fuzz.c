/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: the same bytes as a listing, an error, a credentials file, and the bucket's URL
 * with its endpoint on the second line. Nothing is contacted. */
#include "base/assertion.h"
#include "base/memory.h"
#include "s3/credentials.h"
#include "s3/listing.h"
#include "s3/open.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void answers_read(struct slice text)
{
    static struct libraries libraries;
    if (libraries.Parse == NULL) {
        enum error error = libraries_load(&libraries, NULL);
        ASSERT(error == ERROR_NONE);
    }
    struct job job = {.request = {.key = "f/", .after = "f/a"}};
    char token[XML_TEXT_BYTES];
    enum error error = listing_read(&libraries, text, "p/", &job, token);
    ASSERT(error == ERROR_NONE || job.request.entry_count == 0);
    for (uint32_t i = 0; i < job.request.entry_count; i++) {
        const struct bucket_entry *entry = &job.request.entries[i];
        ASSERT(strncmp(entry->key, "f/", 2) == 0 && strcmp(entry->key, "f/a") > 0);
        ASSERT(entry->size >= 0 && (i == 0 || strcmp(entry[-1].key, entry->key) <= 0));
    }
    bucket_request_done(&job.request);
    struct xml_refusal refusal = xml_refusal_of(&libraries, text);
    ASSERT(strpbrk(refusal.message, "\"\n") == NULL);
}

static void settings_read(struct slice text)
{
    char *url = memory_copy_text(text.data, text.size), *endpoint = url;
    struct config_set *config = config_set_new();
    ASSERT(url != NULL);
    (void)strsep(&endpoint, "\n");
    enum error error = config_set_put_agreed(config, CONFIG_NODE, "topicfs.backup.url", url);
    if (error == ERROR_NONE && endpoint != NULL)
        error = config_set_put_agreed(config, CONFIG_NODE, "topicfs.backup.s3.endpoint", endpoint);
    if (error == ERROR_NONE)
        error = bucket_check(config, NULL);
    ASSERT(error == ERROR_NONE || error == ERROR_INVALID_CONFIG);
    config_set_free(config);
    memory_free(url);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice text = slice_from(data, size);
    struct credentials credentials;
    answers_read(text);
    settings_read(text);
    if (credentials_parse(text, "default", &credentials, NULL) == ERROR_NONE)
        ASSERT(strpbrk(credentials.token, " \r\n") == NULL && credentials.secret[0] != '\0');
    return 0;
}
