/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as 64 characters of text, with padding (RFC 4648 section 4). Pure; any thread. */
#ifndef BROKER_BASE_BASE64_H
#define BROKER_BASE_BASE64_H

#include "base/slice.h"

/* With the NUL behind it. */
#define BASE64_TEXT_BYTES(size_) (((size_) + 2) / 3 * 4 + 1)

/* Writes BASE64_TEXT_BYTES(bytes.size) and returns `text`. */
const char *base64_encode(struct slice bytes, char *text);

/* False: not base64, or more than `size_max` bytes. Blanks, missing padding and bits that no byte
 * has count as wrong: bytes have one text. It may decode in place. */
bool base64_decode(struct slice text, uint8_t *ret_bytes, size_t size_max, size_t *ret_size);

/* The same with '-' and '_' instead of '+' and '/', and without padding (RFC 4648 section 5). */
const char *base64url_encode(struct slice bytes, char *text);
bool base64url_decode(struct slice text, uint8_t *ret_bytes, size_t size_max, size_t *ret_size);

#endif
