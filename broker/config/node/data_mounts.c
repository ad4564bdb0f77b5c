/* SPDX-License-Identifier: Apache-2.0 */
/* Checks each directory that a node needs at its start. The backup's bucket checks its own, so that
 * a share that is away does not stop the node. */
#include "config/node/data_mounts.h"

#include "base/expected_mounts.h"
#include "config/node/data_origin.h"

static enum error directory_check(const char *key, const char *path, struct failure *failure)
{
    enum error error =
        path == NULL || path[0] == '\0' ? ERROR_NONE : expected_mounts_check(path, failure);
    return error == ERROR_NONE ? error : failure_at(failure, error, "%s", key);
}

static enum error key_check(const struct settings *settings, const char *key,
                            struct failure *failure)
{
    return directory_check(key, config_node_value(settings->config, key, NULL), failure);
}

enum error data_mounts_check(const struct settings *settings, struct failure *failure)
{
    enum error error = directory_check("log.dirs", settings->data_directory, failure);
    if (error == ERROR_NONE)
        error = key_check(settings, "topicfs.journal.dir", failure);
    if (error == ERROR_NONE && data_origin_read(settings->data_directory).is_apache)
        error = key_check(settings, "metadata.log.dir", failure);
    return error;
}
