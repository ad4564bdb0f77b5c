/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when credentials are read again. One thread renews them, and the others go on with the
 * old ones meanwhile. Only the S3 server decides that they have expired: our clock may be wrong. */
#include "s3/credentials.h"

#include "base/clock.h"
#include "base/memory.h"
#include "base/typed_text.h"

#include <unistd.h>

enum {
    ASK_PAUSE_MS = 1000, /* Between two requests to a role's endpoint. */
    FAILED_PAUSE_MS = 10000,
    RENEW_MS_MAX = 1800000,
    RENEWAL_CHECK_MS = 10,
};

bool credentials_equal(const struct credentials *a, const struct credentials *b)
{
    return strcmp(a->key_id, b->key_id) == 0 && strcmp(a->secret, b->secret) == 0 &&
           strcmp(a->token, b->token) == 0;
}

bool credential_copy(char *out, size_t size, struct slice value)
{
    value = typed_trim(value);
    if (value.size >= size)
        return false;
    for (size_t i = 0; i < value.size; i++) {
        if (value.data[i] <= ' ' || value.data[i] > '~')
            return false;
        out[i] = (char)value.data[i];
    }
    out[value.size] = '\0';
    return true;
}

static enum error variables_read(const struct s3_settings *settings, struct credentials *fresh,
                                 struct failure *failure)
{
    if (credential_copy(fresh->key_id, sizeof fresh->key_id, slice_of(settings->key_id)) &&
        credential_copy(fresh->secret, sizeof fresh->secret, slice_of(settings->secret)) &&
        credential_copy(fresh->token, sizeof fresh->token,
                        slice_of(settings->token == NULL ? "" : settings->token)) &&
        fresh->key_id[0] != '\0')
        return ERROR_NONE;
    return failure_because(failure, ERROR_NOT_PERMITTED,
                           "the credentials in the AWS_* variables hold a blank, or are too long");
}

static enum error file_read(const struct s3_settings *settings, struct credentials *fresh,
                            struct failure *failure)
{
    char *text;
    size_t size;
    if (settings->is_default_file && access(settings->file, F_OK) != 0)
        return failure_because(failure, ERROR_NOT_PERMITTED,
                               "no credentials: set topicfs.backup.s3.credentials.file, or "
                               "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    enum error error =
        watched_file_read(settings->file, CREDENTIALS_FILE_BYTES_MAX, &text, &size, failure);
    if (error == ERROR_INVALID_CONFIG) {
        failure->code = ERROR_NOT_PERMITTED;
        return failure_at(failure, ERROR_NOT_PERMITTED, "no credentials");
    }
    if (error != ERROR_NONE)
        return error;
    error = credentials_parse(slice_from(text, size), settings->profile, fresh, failure);
    memory_free(text);
    return error == ERROR_NONE ? error
                               : failure_at(failure, error, "no credentials: %s", settings->file);
}

static bool is_role(const struct s3_settings *settings)
{
    return settings->source != CREDENTIALS_FILE && settings->source != CREDENTIALS_VARIABLES;
}

/* With the mutex, which it releases meanwhile. */
static void renew(struct credentials_cache *cache, const struct s3_channel *channel)
{
    const struct s3_settings *settings = channel->settings;
    struct credentials fresh = {0};
    struct failure failure = {0};
    int64_t expiry_s = 0;
    cache->is_renewing = true;
    (void)pthread_mutex_unlock(&cache->mutex);
    enum error error = is_role(settings) ? role_fetch(channel, &fresh, &expiry_s, &failure)
                       : settings->source == CREDENTIALS_FILE
                           ? file_read(settings, &fresh, &failure)
                           : variables_read(settings, &fresh, &failure);
    if (error != ERROR_NONE && failure.code == ERROR_NONE)
        (void)failure_at(&failure, error, "read the credentials");
    (void)pthread_mutex_lock(&cache->mutex);
    cache->is_renewing = false;
    cache->failure = failure;
    if (error == ERROR_NONE)
        cache->current = fresh;
    int64_t half_ms = expiry_s == 0 ? RENEW_MS_MAX : (expiry_s - time(NULL)) * 500;
    /* These two say nothing about the endpoint, so the next request asks again. */
    bool is_own = error == ERROR_INTERRUPTED || error == ERROR_OUT_OF_MEMORY;
    cache->asked_ms = clock_now_ms() - (is_own ? ASK_PAUSE_MS : 0);
    cache->renew_ms = cache->asked_ms + (error != ERROR_NONE      ? FAILED_PAUSE_MS
                                         : half_ms < RENEW_MS_MAX ? half_ms
                                                                  : RENEW_MS_MAX);
}

static bool are_usable(const struct credentials_cache *cache, const struct credentials *refused)
{
    return cache->current.key_id[0] != '\0' &&
           (refused == NULL || !credentials_equal(&cache->current, refused));
}

enum error credentials_get(struct credentials_cache *cache, const struct s3_channel *channel,
                           const struct credentials *refused, struct credentials *ret_credentials,
                           struct failure *failure)
{
    const struct s3_settings *settings = channel->settings;
    struct file_state file =
        file_state_of(settings->source == CREDENTIALS_FILE ? settings->file : NULL);
    (void)pthread_mutex_lock(&cache->mutex);
    while (cache->is_renewing && !are_usable(cache, refused)) {
        (void)pthread_mutex_unlock(&cache->mutex);
        if (!job_wait(channel->job, RENEWAL_CHECK_MS))
            return failure_at(failure, ERROR_INTERRUPTED, "wait for credentials");
        (void)pthread_mutex_lock(&cache->mutex);
    }
    bool is_due = !are_usable(cache, refused);
    if (is_role(settings))
        is_due = (is_due || clock_now_ms() >= cache->renew_ms) &&
                 (cache->asked_ms == 0 || clock_now_ms() - cache->asked_ms >= ASK_PAUSE_MS);
    else
        is_due =
            is_due || cache->failure.code != ERROR_NONE || !file_state_equals(&file, &cache->file);
    if (is_due && !cache->is_renewing) {
        cache->file = file;
        renew(cache, channel);
    }
    enum error error = are_usable(cache, refused) ? ERROR_NONE : cache->failure.code;
    if (error != ERROR_NONE)
        *failure = cache->failure;
    *ret_credentials = cache->current;
    (void)pthread_mutex_unlock(&cache->mutex);
    return error;
}
