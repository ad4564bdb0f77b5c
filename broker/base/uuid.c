/* SPDX-License-Identifier: Apache-2.0 */
/* Ids as 16 random bytes and as 22 characters of base64url (RFC 4648 section 5, no padding). */
#include "base/uuid.h"

#include "base/base64.h"
#include "base/byteorder.h"

enum { DASH_LETTER = 62 }; /* The value of '-' in base64url. */

struct uuid uuid_random(struct executor *executor)
{
    struct uuid uuid;
    do {
        store_be64(uuid.bytes, executor_random(executor));
        store_be64(uuid.bytes + 8, executor_random(executor));
        uuid.bytes[6] = (uint8_t)((uuid.bytes[6] & 0x0f) | 0x40); /* Version 4. */
        uuid.bytes[8] = (uint8_t)((uuid.bytes[8] & 0x3f) | 0x80); /* The RFC's variant. */
        /* A leading '-' would read as an option on a command line. */
    } while (uuid.bytes[0] >> 2 == DASH_LETTER);
    return uuid;
}

void uuid_to_text(const struct uuid *uuid, char ret_text[UUID_TEXT_BYTES])
{
    char text[BASE64_TEXT_BYTES(UUID_BYTES)];
    memcpy(ret_text, base64url_encode(slice_from(uuid->bytes, UUID_BYTES), text), UUID_TEXT_BYTES);
}

bool uuid_from_text(const char *text, struct uuid *ret_uuid)
{
    struct slice letters = slice_from(text, strnlen(text, UUID_TEXT_BYTES));
    size_t size;
    return letters.size == UUID_TEXT_BYTES - 1 &&
           base64url_decode(letters, ret_uuid->bytes, UUID_BYTES, &size);
}
