/* SPDX-License-Identifier: Apache-2.0 */
/* Keys and trailers of objects. */
#include "backup/object.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/hex.h"

#include <stdio.h>

enum { VERSION = 1, KIND_AT = 0, VERSION_AT = 1, CRC_AT = 4, MAGIC_AT = 8, HEX = 2 * UUID_BYTES };

static const uint8_t magic[] = {'T', 'F', 'S', 'B'};
static const char *const folders[] = {[OBJECT_FORMAT] = "format",
                                      [OBJECT_CHECKPOINT] = "checkpoints/",
                                      [OBJECT_MANIFEST] = "manifests/",
                                      [OBJECT_PIECE] = "pieces/",
                                      [OBJECT_TAIL] = "tails/"};

void object_hex(const struct uuid *id, char ret_text[OBJECT_HEX_BYTES])
{
    (void)hex_write(slice_from(id->bytes, UUID_BYTES), ret_text);
    ret_text[HEX] = '\0';
}

bool object_hex_read(const char *text, struct uuid *ret_id)
{
    return hex_read(slice_from(text, strnlen(text, HEX)), ret_id->bytes, UUID_BYTES);
}

void object_folder(enum object_kind kind, const struct uuid *generation,
                   char ret_key[BUCKET_KEY_BYTES])
{
    char hex[OBJECT_HEX_BYTES];
    object_hex(generation, hex);
    (void)snprintf(ret_key, BUCKET_KEY_BYTES, "%s/%s", hex, folders[kind]);
}

void object_key(enum object_kind kind, const struct uuid *generation, const struct uuid *id,
                char ret_key[BUCKET_KEY_BYTES])
{
    ASSERT(kind >= OBJECT_MANIFEST);
    char hex[OBJECT_HEX_BYTES];
    object_hex(id, hex);
    object_folder(kind, generation, ret_key);
    size_t size = strlen(ret_key);
    (void)snprintf(ret_key + size, BUCKET_KEY_BYTES - size, "%.2s/%s", hex, hex + 2);
}

/* The kind whose folder the key lies in; 0: none. */
static enum object_kind kind_of_key(const char *key, struct uuid *ret_generation)
{
    if (!object_hex_read(key, ret_generation) || key[HEX] != '/')
        return 0;
    for (enum object_kind kind = OBJECT_FORMAT; kind <= OBJECT_TAIL; kind++)
        if (strncmp(key + HEX + 1, folders[kind], strlen(folders[kind])) == 0)
            return kind;
    return 0;
}

bool object_key_read(const char *key, enum object_kind *ret_kind, struct uuid *ret_generation,
                     struct uuid *ret_id)
{
    *ret_kind = kind_of_key(key, ret_generation);
    if (*ret_kind < OBJECT_MANIFEST)
        return false;
    const char *id = key + HEX + 1 + strlen(folders[*ret_kind]);
    if (strlen(id) != HEX + 1 || id[2] != '/')
        return false;
    char hex[OBJECT_HEX_BYTES];
    (void)snprintf(hex, sizeof hex, "%.2s%.30s", id, id + 3);
    return object_hex_read(hex, ret_id);
}

static uint32_t checksum(const char *key, const uint8_t *bytes, size_t payload_size)
{
    return crc32c(crc32c(0, key, strlen(key)), bytes, payload_size + CRC_AT);
}

void object_seal(struct buffer *object, enum object_kind kind, const char *key)
{
    ASSERT(object->capacity - object->size >= OBJECT_TRAILER_BYTES);
    uint8_t *trailer = object->data + object->size;
    memset(trailer, 0, OBJECT_TRAILER_BYTES);
    trailer[KIND_AT] = (uint8_t)kind;
    trailer[VERSION_AT] = VERSION;
    store_be32(trailer + CRC_AT, checksum(key, object->data, object->size));
    memcpy(trailer + MAGIC_AT, magic, sizeof magic);
    object->size += OBJECT_TRAILER_BYTES;
}

enum error object_open(struct slice object, enum object_kind kind, const char *key,
                       struct slice *ret_payload, struct failure *failure)
{
    if (object.size < OBJECT_TRAILER_BYTES ||
        memcmp(object.data + object.size - sizeof magic, magic, sizeof magic) != 0)
        return failure_because(failure, ERROR_CORRUPT_MESSAGE, "%s is damaged: its end is missing",
                               key);
    size_t size = object.size - OBJECT_TRAILER_BYTES;
    const uint8_t *trailer = object.data + size;
    if (load_be32(trailer + CRC_AT) != checksum(key, object.data, size) || trailer[KIND_AT] != kind)
        return failure_because(failure, ERROR_CORRUPT_MESSAGE,
                               "%s is damaged: its checksum is wrong", key);
    if (trailer[VERSION_AT] != VERSION)
        return failure_because(failure, ERROR_UNSUPPORTED_VERSION,
                               "%s was written by a later release of topicfs", key);
    *ret_payload = slice_from(object.data, size);
    return ERROR_NONE;
}

static void got(struct bucket_request *request)
{
    struct uuid generation;
    struct slice payload = SLICE_NULL;
    request->error = object_open(slice_from(request->body->data, request->body->size),
                                 kind_of_key(request->key, &generation), request->key, &payload,
                                 &request->failure);
    request->body->size = payload.size;
}

void object_get_init(struct bucket_request *request, struct bucket *bucket, const char *key)
{
    bucket_request_init(request, bucket, BUCKET_GET, key);
    request->arrived = got;
}
