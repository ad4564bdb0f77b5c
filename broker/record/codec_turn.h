/* SPDX-License-Identifier: Apache-2.0 */
/* Threads that decompress large batches take turns when memory is short.
 *
 * Between codec_turn_begin and codec_turn_end, the buffers that this thread decompresses into count
 * as ACCOUNT_UNPACKING. One thread at a time may pass that kind's share, and the others block until
 * it ends. So nothing between the two calls may enter the monitor, await or read a file. They do
 * not nest. */
#ifndef BROKER_RECORD_CODEC_TURN_H
#define BROKER_RECORD_CODEC_TURN_H

#include <stddef.h>

void codec_turn_begin(void);
void codec_turn_end(void);

/* For codec.c, before it makes a buffer. It does nothing outside the two calls above. */
void codec_turn_grow(size_t capacity);

/* Frees the idle decoders of Zstandard that exceed the share of ACCOUNT_CACHES. Any thread. */
void zstd_decoders_trim(void);

#endif
