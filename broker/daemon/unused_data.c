/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises an unused data directory, and says which of its files move. */
#include "daemon/unused_data.h"

#include "base/report.h"
#include "base/topic_name.h"
#include "catalog/solitude.h"
#include "daemon/data_move.h"
#include "log/set_aside.h"

#include <fnmatch.h>
#include <stdio.h>

#define PREFIX "topicfs.unused."
#define MOVING PREFIX "moving"

/* An old copy of the metadata log may not know a topic whose records are here. */
static void partition_note(void *is_used, const char *topic, int32_t partition)
{
    (void)partition;
    *(bool *)is_used |= !topic_name_internal(slice_of(topic));
}

bool unused_data_is(const struct data *data, const struct catalog *stored)
{
    bool is_used = true;
    if (set_aside_look(data->storage, &is_used) != ERROR_NONE)
        return false;
    log_directory_each_present(data->directory, partition_note, &is_used);
    return !is_used && solitude_is_unused(stored);
}

enum error unused_data_leave(const struct data *data, const char *reason, struct failure *failure)
{
    enum error error = storage_make_directory(data->storage, MOVING);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "make " MOVING);
    report(
        REPORT_NOTICE, "unused_data_moved", "",
        "reason=\"this node has only run alone and holds nothing of a user, and %s\" "
        "lost=nothing do=\"nothing: it starts as a new node, and its earlier files are in " PREFIX
        "N in log.dirs\"",
        reason);
    return ERROR_NONE;
}

/* Only a cluster's own files move. An operator may keep others here, such as the token. */
static bool belongs_to_cluster(const char *name)
{
    static const char *const patterns[] = {"meta.properties*",
                                           "raft",
                                           "__*-[0-9]*",
                                           "__cluster_metadata.adopted",
                                           "*-checkpoint",
                                           ".kafka_cleanshutdown",
                                           "files.cache",
                                           "topicfs.applied",
                                           "topicfs.checksums-delete",
                                           "topicfs.founding",
                                           "topicfs.incomplete",
                                           "topicfs.instance",
                                           "topicfs.journal.*",
                                           "topicfs.registration",
                                           "topicfs.scrub",
                                           "topicfs.takeover*"};
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (fnmatch(patterns[i], name, 0) == 0)
            return true;
    return false;
}

enum error unused_data_finish(const struct data *data, struct failure *failure)
{
    char moved[sizeof PREFIX + 12];
    bool any;
    enum error error = data_move_look(data->storage, MOVING, belongs_to_cluster, &any);
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    for (unsigned number = 1; error == ERROR_NONE; number++) {
        (void)snprintf(moved, sizeof moved, PREFIX "%u", number);
        error = data_move_look(data->storage, moved, belongs_to_cluster, &any);
    }
    if (error == ERROR_NOT_FOUND)
        error = data_move_finish(data->storage,
                                 &(struct data_move){"", MOVING, moved, belongs_to_cluster});
    return error == ERROR_NONE ? error : failure_at(failure, error, "finish the move to " MOVING);
}
