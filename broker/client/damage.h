/* SPDX-License-Identifier: Apache-2.0 */
/* Where a reader met damaged records, and which side found the damage. */
#ifndef BROKER_CLIENT_DAMAGE_H
#define BROKER_CLIENT_DAMAGE_H

#include "base/error.h"

#include <stdbool.h>
#include <stdint.h>

enum client_damage_kind {
    CLIENT_DAMAGE_NONE,
    CLIENT_DAMAGE_REPORTED,    /* The broker answered CORRUPT_MESSAGE. */
    CLIENT_DAMAGE_RECEIVED,    /* The broker sent a batch that the reader cannot decode. */
    CLIENT_DAMAGE_NO_PROGRESS, /* The broker keeps sending batches that lie before the offset. */
};

struct client_damage {
    enum client_damage_kind kind;
    int32_t node_id; /* The broker that answered. */
    int32_t partition;
    int64_t offset; /* The first one that the reader did not get. -1: not known. */
};

/* For the error of decoding a batch. The codecs call a damaged stream MALFORMED. */
static inline bool client_error_is_damage(enum error error)
{
    return error == ERROR_CORRUPT_MESSAGE || error == ERROR_MALFORMED;
}

#endif
