/* SPDX-License-Identifier: Apache-2.0 */
/* Looks at Apache Kafka's data directory before the node writes even its lock there. */
#include "config/node/data_origin.h"
#include "daemon/data.h"
#include "daemon/remote_logins.h"
#include "daemon/takeover/kraft_log.h"
#include "handle/security/access.h"
#include "log/properties.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

/* After an unknown error the log counts as present, so that reading it reports the error. */
static bool has_metadata_log(const char *directory)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof path, "%s/" KRAFT_DIRECTORY, directory);
    return size > 0 && (size_t)size < sizeof path &&
           (access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR && errno != EACCES));
}

/* The data directory's own log comes first: in a copy's configuration, metadata.log.dir may still
 * name the original. *ret_storage stays NULL if the key is of no use. */
static enum error metadata_open(const struct settings *settings, const struct log_identity *own,
                                struct storage **ret_storage, struct failure *failure)
{
    const char *path = config_node_value(settings->config, "metadata.log.dir", NULL);
    struct properties found;
    if (path == NULL || path[0] == '\0' || has_metadata_log(settings->data_directory) ||
        !has_metadata_log(path))
        return ERROR_NONE;
    enum error error = storage_directory_open(path, ret_storage);
    if (error == ERROR_NONE)
        error = properties_read(*ret_storage, &found);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "metadata.log.dir=%s: " PROPERTIES_NAME, path);
    if (!uuid_equals(&found.identity.cluster_id, &own->cluster_id))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "metadata.log.dir=%s belongs to another cluster", path);
    return ERROR_NONE;
}

static enum error survey(const struct settings *settings, struct storage *storage,
                         struct takeover **ret_takeover, struct failure *failure)
{
    struct properties found;
    struct storage *other = NULL;
    enum error error = properties_read_any(storage, &found);
    if (error != ERROR_NONE)
        return failure_at(failure, error, PROPERTIES_NAME);
    error = data_check_identity(settings, &found.identity, failure);
    if (error == ERROR_NONE)
        error = metadata_open(settings, &found.identity, &other, failure);
    struct takeover_source source = {
        .storage = storage,
        .metadata_storage = other != NULL ? other : storage,
        .identity = found.identity,
        .is_of_zookeeper = found.version == PROPERTIES_VERSION_ZOOKEEPER,
        .config = settings->config,
        .wall_clock_ms = (int64_t)time(NULL) * 1000,
    };
    if (error == ERROR_NONE)
        error = takeover_survey(&source, ret_takeover, failure);
    if (other != NULL)
        storage_directory_close(other);
    return error;
}

static enum error doubts_tell(const struct settings *settings, const struct doubts *doubts,
                              const struct background *background, struct failure *failure)
{
    struct text text = {0};
    doubts_show(doubts, TAKEOVER_ACCEPT_KEY "=", &text);
    for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0')
            background_note(background, line);
    text_done(&text);
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "the takeover from Apache Kafka has doubts that " TAKEOVER_ACCEPT_KEY
                           " does not accept. Nothing was changed in %s",
                           settings->data_directory);
}

enum error data_survey(const struct settings *settings, const struct background *background,
                       struct takeover **ret_takeover, struct failure *failure)
{
    const char *directory = settings->data_directory;
    bool is_alone = settings->cluster.node_count == 0;
    struct storage *storage = NULL;
    *ret_takeover = NULL;
    struct data_origin origin = data_origin_read(directory);
    int cause = origin.failed_errno != 0 ? origin.failed_errno : settings->data_origin.failed_errno;
    if (cause != 0)
        return failure_because(failure, ERROR_STORAGE, "cannot tell which files %s has: %s; %s",
                               directory, strerror(cause), error_advice(ERROR_STORAGE));
    if (!origin.is_apache && !(is_alone && origin.is_formatted))
        return ERROR_NONE;
    if (!is_alone)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s holds data of Apache Kafka, and only a node that runs alone can "
                               "take it over",
                               directory);
    /* The catalog is still empty, so core_access.c would take this cluster for an unused one. */
    if (origin.is_apache && !access_is_configured(settings->config) &&
        remote_logins_need_decision(settings))
        return remote_logins_refuse(failure);
    if (data_is_locked(settings))
        return failure_because(failure, ERROR_EXISTS, "%s is in use by another node", directory);
    enum error error = storage_directory_open(directory, &storage);
    if (error == ERROR_NONE) {
        error = survey(settings, storage, ret_takeover, failure);
        storage_directory_close(storage);
    }
    if (error != ERROR_NONE)
        return failure_at(failure, error, "take over from Apache Kafka");
    const struct doubts *doubts = takeover_doubts(*ret_takeover);
    return doubts_refuse(doubts) ? doubts_tell(settings, doubts, background, failure) : ERROR_NONE;
}
