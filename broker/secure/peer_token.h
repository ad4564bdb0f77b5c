/* SPDX-License-Identifier: Apache-2.0 */
/* The secret that the nodes of a cluster share: whoever has it may join. */
#ifndef BROKER_SECURE_PEER_TOKEN_H
#define BROKER_SECURE_PEER_TOKEN_H

#include "base/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { PEER_TOKEN_BYTES_MIN = 16, PEER_TOKEN_BYTES_MAX = 4096 };

struct peer_token {
    uint8_t bytes[PEER_TOKEN_BYTES_MAX];
    size_t size;
    /* While the token is changed: the one before it, which is still accepted. NULL otherwise. */
    const struct peer_token *retiring;
};

/* A container has no other users, and a mounted Secret has mode 644 by default. So everybody may
 * read the file there. */
enum peer_token_place { PEER_TOKEN_ON_MACHINE, PEER_TOKEN_IN_CONTAINER };

/* Reads the file (topicfs.token.file); white space at its end is not part of the token.
 * INVALID_CONFIG with one line that says what to do: not a file, not readable, shorter or longer
 * than the bounds, or open to users other than its owner and group. */
enum error peer_token_read(const char *path, enum peer_token_place place,
                           struct peer_token *ret_token, struct failure *failure);

/* Reads `path` with ".retiring" appended into `ret_retiring`, and makes it `token->retiring`. It is
 * no error that the file does not exist. INVALID_CONFIG as above, and when both tokens are equal.
 */
enum error peer_token_read_retiring(const char *path, enum peer_token_place place,
                                    struct peer_token *token, struct peer_token *ret_retiring,
                                    struct failure *failure);

/* A number that tells two tokens apart; 0 for NULL only. A weak token could be guessed from it, so
 * it goes to proved nodes only and is never shown. OUT_OF_MEMORY. */
enum error peer_token_id(const struct peer_token *token, int64_t *ret_id);

/* Wipes it. */
void peer_token_done(struct peer_token *token);

#endif
