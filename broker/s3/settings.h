/* SPDX-License-Identifier: Apache-2.0 */
/* The keys and the AWS_* variables of an S3 bucket, checked. A key wins over a variable. */
#ifndef BROKER_S3_SETTINGS_H
#define BROKER_S3_SETTINGS_H

#include "base/arena.h"
#include "config/config.h"
#include "http/client/address.h"

enum credentials_source {
    CREDENTIALS_FILE,
    CREDENTIALS_VARIABLES,
    CREDENTIALS_WEB_IDENTITY,
    CREDENTIALS_CONTAINER,
    CREDENTIALS_INSTANCE,
};

enum s3_encryption { ENCRYPTION_NONE, ENCRYPTION_S3, ENCRYPTION_KMS, ENCRYPTION_CUSTOMER };

/* A text that is not set is NULL. */
struct s3_settings {
    struct arena arena;
    struct http_address server; /* Of the bucket: its name is in the host or in the path. */
    const char *bucket;
    const char *prefix; /* Empty, or ends with '/'. */
    const char *region;
    const char *ca_file, *ca_directory;

    enum credentials_source source;
    const char *file;     /* With the credentials, or with the token for a role. */
    bool is_default_file; /* Nothing names a source. */
    const char *profile;
    const char *key_id, *secret, *token; /* The token is the container's for that source. */
    struct http_address role_server;
    const char *role, *role_session;

    enum s3_encryption encryption;
    const char *kms_key_id, *customer_key_file;
};

/* Opens no file. s3_settings_done ends the result, also after an error. INVALID_CONFIG: the failure
 * does not show a value, which may hold a password by mistake. OUT_OF_MEMORY. */
enum error s3_settings_read(const struct config_set *config, struct s3_settings *ret_settings,
                            struct failure *failure);
void s3_settings_done(struct s3_settings *settings);

#endif
