/* SPDX-License-Identifier: Apache-2.0 */
/* max.decompressed.message.bytes bounds each record of a compressed batch, without its length
 * field. It applies to writers. A follower, a mirror and a restore copy any record that is stored.
 * A limit of 0 is none. */
#ifndef BROKER_RECORD_RECORD_LIMIT_H
#define BROKER_RECORD_RECORD_LIMIT_H

#include "base/varint.h"
#include "record/validate.h"

static inline bool record_limit_allows_batch(int32_t limit, const struct batch_facts *facts)
{
    return limit == 0 || batch_codec(&facts->header) == CODEC_NONE ||
           facts->record_bytes_max <= (uint32_t)limit;
}

/* `size` is the result of record_size, which counts the length field. */
static inline bool record_limit_allows(int32_t limit, enum codec codec, size_t size)
{
    return limit == 0 || codec == CODEC_NONE || size <= (size_t)limit + varint_size(limit);
}

#endif
