/* SPDX-License-Identifier: Apache-2.0 */
/* The pages of a folder, one after the other. */
#include "backup/listing.h"

#include <string.h>

static void page_await(struct procedure *self, struct bucket_listing *listing)
{
    struct bucket_request *page = &listing->request;
    if (page->is_truncated && strcmp(listing->after, page->after) == 0) {
        (void)failure_because(&listing->failure, ERROR_MALFORMED,
                              "the bucket's list does not get past '%s'", listing->after);
        return;
    }
    bucket_request_done(page);
    bucket_request_init(page, listing->bucket, BUCKET_LIST, listing->folder);
    memcpy(page->after, listing->after, sizeof page->after);
    page->lists_folders = listing->lists_folders;
    if (listing->after[0] == '\0' && listing->first_timeout_ms > 0)
        page->timeout_ms = listing->first_timeout_ms;
    if (bucket_await(self, page) != ERROR_NONE)
        listing->failure = page->failure;
    /* S3 names a folder again if the page before ended with it. */
    bool repeats = page->entry_count > 0 && strcmp(page->entries[0].key, listing->after) == 0;
    listing->next_entry = repeats ? 1 : 0;
}

const struct bucket_entry *bucket_listing_next_await(struct procedure *self,
                                                     struct bucket_listing *listing)
{
    const struct bucket_request *page = &listing->request;
    while (listing->failure.code == ERROR_NONE && listing->next_entry == page->entry_count) {
        bool has_begun = page->bucket != NULL;
        if (has_begun && (!page->is_truncated || listing->has_enough))
            return NULL;
        page_await(self, listing);
    }
    if (listing->failure.code != ERROR_NONE)
        return NULL;
    const struct bucket_entry *entry = &page->entries[listing->next_entry++];
    if (strcmp(entry->key, listing->after) <= 0) {
        (void)failure_because(&listing->failure, ERROR_MALFORMED,
                              "the bucket lists %s out of order", entry->key);
        return NULL;
    }
    memcpy(listing->after, entry->key, sizeof listing->after);
    return entry;
}

void bucket_listing_fail(struct bucket_listing *listing, enum error error)
{
    (void)failure_at(&listing->failure, error, "list %s", listing->folder);
}

enum error bucket_listing_end(struct bucket_listing *listing, struct failure *ret_failure)
{
    bucket_request_done(&listing->request);
    *ret_failure = listing->failure;
    return listing->failure.code;
}
