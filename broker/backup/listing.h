/* SPDX-License-Identifier: Apache-2.0 */
/* Lists a whole folder of the bucket, page by page. */
#ifndef BROKER_BACKUP_LISTING_H
#define BROKER_BACKUP_LISTING_H

#include "base/bucket.h"

/* Zero-initialised, then filled. It serves for one listing. */
struct bucket_listing {
    struct bucket *bucket;
    char folder[BUCKET_KEY_BYTES]; /* With its '/', or "". */
    char after[BUCKET_KEY_BYTES];  /* Only later keys; "": all. It moves with each entry. */
    bool has_enough;               /* The caller sets it to end the listing with its page. */
    bool lists_folders;            /* Only what lies directly in the folder. */
    int64_t first_timeout_ms;      /* Of the first page. 0: that of any request. */
    /* The rest belongs to listing.c. */
    struct failure failure;
    struct bucket_request request;
    uint32_t next_entry;
};

/* Returns each entry once, in byte order. It is valid until the next call. NULL: the folder has
 * ended, or the listing has failed. */
const struct bucket_entry *bucket_listing_next_await(struct procedure *self,
                                                     struct bucket_listing *listing);

/* The caller could not take an entry. The listing returns no more, and ends with this error. */
void bucket_listing_fail(struct bucket_listing *listing, enum error error);

/* Frees the listing, at any entry. After an error the entries were only a part of the folder. */
enum error bucket_listing_end(struct bucket_listing *listing, struct failure *ret_failure);

#endif
