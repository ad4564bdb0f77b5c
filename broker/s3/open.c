/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the kind of bucket by its URL. */
#include "s3/open.h"

#include "s3/directory.h"
#include "s3/server.h"
#include "s3/settings.h"

#include <limits.h>

static const char *url_of(const struct config_set *config)
{
    const char *url = config_node_value(config, "topicfs.backup.url", NULL);
    return url == NULL || url[0] == '\0' ? NULL : url;
}

const char *bucket_directory(const struct config_set *config)
{
    const char *url = url_of(config);
    return url != NULL && url[0] == '/' ? url : NULL;
}

/* The URL is not shown: a wrong one may hold a password. */
enum error bucket_check(const struct config_set *config, struct failure *failure)
{
    const char *url = url_of(config);
    if (url == NULL)
        return ERROR_NONE;
    if (strncmp(url, "s3://", strlen("s3://")) == 0) {
        struct s3_settings settings;
        enum error error = s3_settings_read(config, &settings, failure);
        s3_settings_done(&settings);
        return error;
    }
    if (url[0] != '/')
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "topicfs.backup.url must be s3://BUCKET/PREFIX or an absolute path");
    if (url[strspn(url, "/")] == '\0' || strlen(url) >= PATH_MAX)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "topicfs.backup.url must name a directory below /, in fewer than %d "
                               "bytes",
                               PATH_MAX);
    return ERROR_NONE;
}

enum error bucket_open(const struct config_set *config, struct monitor *monitor,
                       struct bucket **ret_bucket, struct failure *failure)
{
    const char *url = url_of(config);
    struct store *store = NULL;
    *ret_bucket = NULL;
    enum error error = bucket_check(config, failure);
    if (error != ERROR_NONE || url == NULL)
        return error;
    error = url[0] == '/' ? directory_store_new(url, &store)
                          : server_store_new(config, &store, failure);
    if (error == ERROR_NONE)
        error = workers_new(store, monitor, url, ret_bucket);
    if (error == ERROR_NONE)
        (*ret_bucket)->is_read_only = config_node_boolean(config, "topicfs.backup.read.only");
    else if (error != ERROR_INVALID_CONFIG)
        (void)failure_at(failure, error, "open the backup's bucket");
    return error;
}

struct bucket_habits bucket_habits(struct bucket *bucket)
{
    const struct store *store = workers_store(bucket);
    return (struct bucket_habits){store->expires_objects, store->keeps_versions};
}

void bucket_close(struct bucket *bucket)
{
    if (bucket != NULL)
        workers_free(bucket);
}
