/* SPDX-License-Identifier: Apache-2.0 */
/* The objects of a backup: their keys, and the trailer that each has.
 *
 *   GENERATION/format             whose backup this is
 *   GENERATION/checkpoints/NAME   checkpoint.h
 *   GENERATION/manifests/ID       manifest.h
 *   GENERATION/pieces/ID          log/piece.h
 *   GENERATION/tails/ID           tail.h
 *
 *   object = payload | uint8 kind | uint8 version | uint16 0 | uint32 CRC-32C | "TFSB"
 *
 * Ids are hexadecimal, with a '/' behind the first two digits. The checksum covers the key too, so
 * an object under another's key counts as damaged. Every object is written once. */
#ifndef BROKER_BACKUP_OBJECT_H
#define BROKER_BACKUP_OBJECT_H

#include "base/bucket.h"
#include "base/procedure.h"
#include "base/slice.h"
#include "base/uuid.h"

enum object_kind {
    OBJECT_FORMAT = 1,
    OBJECT_CHECKPOINT,
    OBJECT_MANIFEST,
    OBJECT_PIECE,
    OBJECT_TAIL
};

enum { OBJECT_TRAILER_BYTES = 12, OBJECT_HEX_BYTES = 2 * UUID_BYTES + 1 /* With the NUL. */ };

void object_hex(const struct uuid *id, char ret_text[OBJECT_HEX_BYTES]);
/* Reads 32 digits, whatever follows them. */
bool object_hex_read(const char *text, struct uuid *ret_id);

/* "GENERATION/pieces/"; for OBJECT_FORMAT the whole key. */
void object_folder(enum object_kind kind, const struct uuid *generation,
                   char ret_key[BUCKET_KEY_BYTES]);
/* These two are for manifests, pieces and tails. False: it is no such key. */
void object_key(enum object_kind kind, const struct uuid *generation, const struct uuid *id,
                char ret_key[BUCKET_KEY_BYTES]);
bool object_key_read(const char *key, enum object_kind *ret_kind, struct uuid *ret_generation,
                     struct uuid *ret_id);

/* Appends the trailer, for which the buffer has room. Any thread. */
void object_seal(struct buffer *object, enum object_kind kind, const char *key);

/* Checks the trailer, in any thread. CORRUPT_MESSAGE; UNSUPPORTED_VERSION: a later release wrote
 * it. The failure names the key. */
enum error object_open(struct slice object, enum object_kind kind, const char *key,
                       struct slice *ret_payload, struct failure *failure);

/* Prepares a GET whose `arrived` checks the trailer and cuts it off, so `body` is the payload. */
void object_get_init(struct bucket_request *request, struct bucket *bucket, const char *key);

#endif
