/* SPDX-License-Identifier: Apache-2.0 */
/* Message sets of magic 0 and 1, which brokers before Kafka 4 serve from old segments, as batches.
 *
 *   | offset | length | crc | magic | attributes | timestamp (magic 1) | key | value |
 *
 * The value of a compressed message is a message set again (KIP-31, KIP-32). Any thread. */
#ifndef BROKER_RECORD_OLD_MESSAGES_H
#define BROKER_RECORD_OLD_MESSAGES_H

#include "base/text.h"
#include "record/codec.h"

/* Whether fetched bytes hold such a message. A log may change its format in the middle. */
bool old_messages_found(struct slice bytes);

/* Adds the fetched bytes to `out` as whole batches: each message becomes one, and batches are
 * copied. It stops before an entry that is cut short or damaged, and once it has added
 * `size_wanted` bytes; the reader fetches the rest again. An error means that nothing was added:
 * CORRUPT_MESSAGE, OUT_OF_MEMORY. */
enum error old_messages_convert(struct slice bytes, size_t size_wanted,
                                struct codec_context *codecs, struct text *out);

#endif
