/* SPDX-License-Identifier: Apache-2.0 */
/* A copy of a provider's public keys in the data directory, for a node that starts while the
 * provider is away. Each listener has a file .topicfs.LISTENER.jwks:
 *
 *   SECONDS ADDRESS\n        when and where the keys were fetched
 *   {"keys":[...]}           the provider's answer
 *
 * The functions block on the disk. One thread at a time. */
#ifndef BROKER_SECURE_SAVED_KEYS_H
#define BROKER_SECURE_SAVED_KEYS_H

#include "secure/jwks.h"

struct saved_keys {
    const char *directory; /* NULL: nothing is saved. */
    const char *listener, *address;
    int64_t age_max_ms; /* 0: nothing is saved, and an earlier copy is removed. */
    uint32_t checksum;  /* These two are of the last attempt to write. */
    int64_t next_write_ms;
};

/* Saves an answer that was just fetched, and reports a failure. */
void saved_keys_write(struct saved_keys *saved, struct slice answer);

/* Returns the keys, and how long they may still be used. NULL: the copy is missing, damaged, too
 * old, or of another address. */
struct jwks *saved_keys_read(const struct saved_keys *saved, int64_t *ret_left_ms);

#endif
