/* SPDX-License-Identifier: Apache-2.0 */
/* The credentials that sign requests, kept current. Any thread. */
#ifndef BROKER_S3_CREDENTIALS_H
#define BROKER_S3_CREDENTIALS_H

#include "base/watched_file.h"
#include "s3/channel.h"
#include "s3/xml.h"

#include <pthread.h>

enum { CREDENTIALS_FILE_BYTES_MAX = 1 << 20 };

struct credentials {
    char key_id[SECRET_BYTES]; /* Empty: there are none. */
    char secret[SECRET_BYTES];
    char token[XML_TEXT_BYTES]; /* May be empty. */
};

/* Zeroed, with an initialised mutex. */
struct credentials_cache {
    pthread_mutex_t mutex;
    struct credentials current;
    bool is_renewing;
    struct file_state file;
    int64_t asked_ms, renew_ms; /* A role's times, by clock_now_ms. */
    struct failure failure;     /* Of the last renewal. */
};

/* Renews them if that is due, or if they still equal `refused`, which may be NULL. Older ones stay
 * in use while a renewal fails, unless they were refused. NOT_PERMITTED; NETWORK and
 * REQUEST_TIMED_OUT from a role's endpoint; INTERRUPTED, OUT_OF_MEMORY. */
enum error credentials_get(struct credentials_cache *cache, const struct s3_channel *channel,
                           const struct credentials *refused, struct credentials *ret_credentials,
                           struct failure *failure);

bool credentials_equal(const struct credentials *a, const struct credentials *b);

/* Copies a value without the blanks around it. False: it is too long, or no header could hold it.
 */
bool credential_copy(char *out, size_t size, struct slice value);

/* credentials_file.c: reads a profile in the format of ~/.aws/credentials. NOT_PERMITTED: the
 * failure quotes nothing of the text. */
enum error credentials_parse(struct slice text, const char *profile,
                             struct credentials *ret_credentials, struct failure *failure);

/* role.c: asks the endpoint of the settings. `ret_expiry_s` is in seconds since 1970, or 0. */
enum error role_fetch(const struct s3_channel *channel, struct credentials *ret_credentials,
                      int64_t *ret_expiry_s, struct failure *failure);

#endif
