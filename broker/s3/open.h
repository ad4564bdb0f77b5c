/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the bucket that topicfs.backup.url names: a directory, or a prefix on an S3 server. */
#ifndef BROKER_S3_OPEN_H
#define BROKER_S3_OPEN_H

#include "base/bucket.h"
#include "base/monitor.h"
#include "config/config.h"

/* Checks the keys of config_rows_bucket.inc and the AWS_* variables, and contacts nothing.
 * INVALID_CONFIG: the failure names the mistake. */
enum error bucket_check(const struct config_set *config, struct failure *failure);

/* The path if the bucket is a directory, else NULL. */
const char *bucket_directory(const struct config_set *config);

/* Outside the monitor. It makes the same checks, and succeeds while the bucket is away. The result
 * is NULL if topicfs.backup.url is not set. `config` is not used afterwards. The caller must run
 * the monitor's timers: they end the requests to a directory that hangs. */
enum error bucket_open(const struct config_set *config, struct monitor *monitor,
                       struct bucket **ret_bucket, struct failure *failure);

/* A server tells these in its answers to uploads, so they need no right to read its settings. */
struct bucket_habits {
    bool expires_objects, keeps_versions;
};

/* Covers the uploads since bucket_open. */
struct bucket_habits bucket_habits(struct bucket *bucket);

/* Outside the monitor, after the last `done` and before monitor_free. Accepts NULL. */
void bucket_close(struct bucket *bucket);

#endif
