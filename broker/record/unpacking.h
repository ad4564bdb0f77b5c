/* SPDX-License-Identifier: Apache-2.0 */
/* A walk for readers that can wait. A small batch may unpack to a hundred megabytes, and many
 * threads may unpack at once. So a batch beyond a small part of the free memory needs a grant,
 * which its reader has counted in the account. */
#ifndef BROKER_RECORD_UNPACKING_H
#define BROKER_RECORD_UNPACKING_H

#include "base/account.h"
#include "base/numbers.h"
#include "record/walk.h"

/* Both are sizes of unpacked records. Unpacking them takes up to twice as much. Zero-initialised.
 */
struct unpacking {
    size_t granted;
    size_t wanted; /* The grant for the next attempt or the next batch. 0: none is needed. */
};

/* As record_walk_init. OVERLOADED: try again when `wanted` is granted. */
static inline enum error unpacking_walk_init(struct unpacking *unpacking, struct record_walk *walk,
                                             const struct batch_header *header,
                                             struct codec_context *codecs)
{
    enum { STEP_BYTES = 1 << 20, UNGRANTED_PART = 32, MOST = CODEC_DECOMPRESSED_BYTES_MAX };
    bool is_packed = batch_codec(header) != CODEC_NONE;
    int64_t part = is_packed ? (int64_t)(account_share(ACCOUNT_UNPACKING) / UNGRANTED_PART) : MOST;
    int64_t ungranted = clamp(part, STEP_BYTES, MOST);
    int64_t most = larger(ungranted, (int64_t)unpacking->granted);
    if (is_packed && most > ungranted && codecs->scratch == NULL) /* Growing leaves holes. */
        codecs->scratch = buffer_new((size_t)most + 1);
    enum error error = record_walk_init(walk, header, codecs, (size_t)most);
    if (error == ERROR_OUT_OF_MEMORY && !account_admits(ACCOUNT_UNPACKING, 2 * (size_t)most)) {
        unpacking->wanted = (size_t)most;
        return ERROR_OVERLOADED;
    }
    if (error == ERROR_TOO_LARGE && most < MOST) {
        unpacking->wanted = (size_t)clamp(2 * most, (int64_t)unpacking->wanted, MOST);
        return ERROR_OVERLOADED;
    }
    int64_t size = error == ERROR_NONE ? walk->end - walk->next : 0;
    unpacking->wanted = size > ungranted ? (size_t)smaller(size + STEP_BYTES, MOST) : 0;
    return error;
}

#endif
