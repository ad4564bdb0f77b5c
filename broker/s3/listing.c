/* SPDX-License-Identifier: Apache-2.0 */
/* A listing decides what is removed, so a doubtful one is an error and never a shorter list. */
#include "s3/listing.h"

#include "base/calendar.h"
#include "base/percent.h"

struct page {
    const char *prefix;
    struct job *job;
    char *token;
    bool has_verdict; /* IsTruncated was there. */
    bool has_key;     /* These four are of the current element of Contents. */
    char key[BUCKET_KEY_BYTES];
    int64_t size, modified_ms;
};

/* The request asks for encoding-type=url, because XML cannot hold every foreign key. */
static void unescape(char *text)
{
    size_t size = percent_decode(slice_of(text), false, text).size;
    text[size] = '\0';
    /* A NUL would cut a foreign key down to one of ours. */
    for (size_t i = 0; i < size; i++)
        text[i] = text[i] == '\0' ? '%' : text[i];
}

/* Leaves page->key empty for a key that is not wanted. */
static enum error key_take(struct page *page, char *text, bool is_folder)
{
    const struct bucket_request *request = &page->job->request;
    size_t skipped = strlen(page->prefix);
    unescape(text);
    page->key[0] = '\0';
    if (strncmp(text, page->prefix, skipped) != 0 ||
        strncmp(text + skipped, request->key, strlen(request->key)) != 0)
        return ERROR_MALFORMED;
    const char *key = text + skipped;
    /* Consoles make an empty object with a slash at its end to show a folder. */
    if (bucket_key_valid(key) && strcmp(key, request->after) > 0 &&
        strcmp(key, request->key) != 0 && (key[strlen(key) - 1] == '/') == is_folder)
        memcpy(page->key, key, strlen(key) + 1);
    return ERROR_NONE;
}

static enum error entry_add(struct page *page, int64_t size, int64_t modified_ms)
{
    if (page->key[0] == '\0')
        return ERROR_NONE;
    if (size < 0 || modified_ms < 0 || page->job->request.entry_count == BUCKET_ENTRIES_MAX)
        return ERROR_MALFORMED;
    return job_add_entry(page->job, page->key, size, modified_ms);
}

static enum error object_visit(struct page *page, const char *path, char *text)
{
    struct calendar_time time;
    size_t digits = strspn(text, "0123456789");
    if (strcmp(path, "/Key") == 0) {
        page->has_key = true;
        return key_take(page, text, false);
    }
    if (strcmp(path, "/Size") == 0 && digits > 0 && digits <= 18 && text[digits] == '\0')
        page->size = strtoll(text, NULL, 10);
    if (strcmp(path, "/LastModified") == 0 && calendar_parse(slice_of(text), &time))
        page->modified_ms = time.seconds * 1000 + time.nanoseconds / 1000000;
    if (path[0] != '\0')
        return ERROR_NONE;
    enum error error =
        page->has_key ? entry_add(page, page->size, page->modified_ms) : ERROR_MALFORMED;
    page->has_key = false;
    page->size = page->modified_ms = -1;
    return error;
}

static enum error visit(void *context, const char *path, char *text)
{
    static const char contents[] = "/ListBucketResult/Contents";
    struct page *page = context;
    if (strncmp(path, contents, strlen(contents)) == 0)
        return object_visit(page, path + strlen(contents), text);
    if (strcmp(path, "/ListBucketResult/CommonPrefixes/Prefix") == 0) {
        enum error error = key_take(page, text, true);
        return error == ERROR_NONE ? entry_add(page, 0, 0) : error;
    }
    if (strcmp(path, "/ListBucketResult/IsTruncated") == 0) {
        page->job->request.is_truncated = strcmp(text, "true") == 0;
        page->has_verdict = page->job->request.is_truncated || strcmp(text, "false") == 0;
    } else if (strcmp(path, "/ListBucketResult/NextContinuationToken") == 0) {
        memcpy(page->token, text, strlen(text) + 1);
    }
    return ERROR_NONE;
}

static int entry_compare(const void *a, const void *b)
{
    return strcmp(((const struct bucket_entry *)a)->key, ((const struct bucket_entry *)b)->key);
}

enum error listing_read(const struct libraries *libraries, struct slice document,
                        const char *prefix, struct job *job, char ret_token[XML_TEXT_BYTES])
{
    struct bucket_request *request = &job->request;
    struct page page = {
        .prefix = prefix, .job = job, .token = ret_token, .size = -1, .modified_ms = -1};
    ret_token[0] = '\0';
    enum error error = xml_read(libraries, document, visit, &page);
    if (error == ERROR_NONE &&
        (!page.has_verdict ||
         (request->is_truncated && request->entry_count == 0 && ret_token[0] == '\0')))
        error = ERROR_MALFORMED;
    if (error != ERROR_NONE)
        request->entry_count = 0;
    if (request->entry_count > 0) /* Folders come after the objects. */
        qsort(request->entries, request->entry_count, sizeof *request->entries, entry_compare);
    return error;
}
