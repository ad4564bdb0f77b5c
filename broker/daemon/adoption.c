/* SPDX-License-Identifier: Apache-2.0 */
/* From Apache Kafka's partition directories to topics. */
#include "daemon/adoption.h"

#include "base/table.h"

#include <string.h>

#define METADATA_TOPIC "__cluster_metadata"

struct adopted_topic {
    UT_hash_handle hh;
    struct uuid id;
    int32_t leader_epoch; /* Above all that its partitions have seen. */
    uint32_t partition_count;
    char name[];
};

struct adoption {
    struct storage *storage;
    struct adopted_topic *topics;
    struct adopted_topic *next;
    uint32_t partition_count_most;
    struct catalog_assignment *assignments; /* One a partition, all alike. */
    struct catalog_pair setting;            /* The setting of an internal topic. */
    struct failure *failure;                /* While the directories are looked at. */
    enum error error;
    struct work work;
    void (*done)(void *context, enum error error);
    void *context;
};

bool adoption_is_metadata(const char *topic)
{
    return strcmp(topic, METADATA_TOPIC) == 0;
}

static struct adopted_topic *topic_of(struct adoption *adoption, const char *name)
{
    struct adopted_topic *topic;
    size_t size = strlen(name);
    HASH_FIND(hh, adoption->topics, name, size, topic);
    if (topic != NULL)
        return topic;
    topic = memory_allocate(sizeof *topic + size + 1);
    if (topic == NULL)
        return NULL;
    memcpy(topic->name, name, size);
    HASH_ADD_KEYPTR(hh, adoption->topics, topic->name, size, topic);
    if (topic->hh.tbl == NULL) {
        memory_free(topic);
        return NULL;
    }
    return topic;
}

static enum error partition_add(struct adoption *adoption, const char *name, int32_t index,
                                const char *directory)
{
    struct log_origin origin = {.leader_epoch = -1};
    if (index >= CATALOG_COMMAND_PARTITIONS_MAX)
        return ERROR_TOO_LARGE;
    enum error error = log_origin_read(adoption->storage, directory, &origin);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return error;
    struct adopted_topic *topic = topic_of(adoption, name);
    if (topic == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (!uuid_is_zero(&origin.topic_id))
        topic->id = origin.topic_id;
    if (topic->leader_epoch <= origin.leader_epoch)
        topic->leader_epoch = origin.leader_epoch + 1;
    if (topic->partition_count <= (uint32_t)index)
        topic->partition_count = (uint32_t)index + 1;
    if (adoption->partition_count_most < topic->partition_count)
        adoption->partition_count_most = topic->partition_count;
    return ERROR_NONE;
}

static void partition_found(void *context, const char *name, int32_t index, const char *directory)
{
    struct adoption *adoption = context;
    if (adoption->error != ERROR_NONE || adoption_is_metadata(name))
        return;
    adoption->error = partition_add(adoption, name, index, directory);
    if (adoption->error != ERROR_NONE)
        (void)failure_at(adoption->failure, adoption->error, "%s", directory);
}

static void other_found(void *context, const char *name)
{
    (void)context;
    (void)name;
}

enum error adoption_new(struct storage *storage, struct log_directory *directory,
                        struct adoption **ret_adoption, struct failure *failure)
{
    struct adoption *adoption = memory_allocate(sizeof *adoption);
    if (adoption == NULL)
        return ERROR_OUT_OF_MEMORY;
    adoption->storage = storage;
    adoption->failure = failure;
    enum error error = log_directory_each(directory, partition_found, other_found, adoption);
    if (error == ERROR_NONE)
        error = adoption->error;
    if (error == ERROR_NONE) {
        adoption->assignments =
            memory_allocate_array(adoption->partition_count_most, sizeof *adoption->assignments);
        error = adoption->assignments == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    }
    if (error != ERROR_NONE) {
        adoption_free(adoption);
        return error;
    }
    adoption->next = adoption->topics;
    *ret_adoption = adoption;
    return ERROR_NONE;
}

void adoption_free(struct adoption *adoption)
{
    if (adoption == NULL)
        return;
    for (struct adopted_topic *topic = adoption->topics, *next; topic != NULL; topic = next) {
        next = topic->hh.next;
        HASH_DELETE(hh, adoption->topics, topic);
        memory_free(topic);
    }
    memory_free(adoption->assignments);
    memory_free(adoption);
}

uint32_t adoption_topic_count(const struct adoption *adoption)
{
    return HASH_COUNT(adoption->topics);
}

bool adoption_next(struct adoption *adoption, int32_t node_id, struct catalog_command *ret_command)
{
    const struct adopted_topic *topic = adoption->next;
    if (topic == NULL)
        return false;
    adoption->next = topic->hh.next;
    for (uint32_t i = 0; i < topic->partition_count; i++)
        adoption->assignments[i] =
            (struct catalog_assignment){.replicas = {node_id}, .replica_count = 1};
    /* The state of a share group is a snapshot and all later updates, which share one key. */
    if (strcmp(topic->name, "__share_group_state") == 0)
        adoption->setting = (struct catalog_pair){slice_of("retention.ms"), slice_of("-1")};
    else
        adoption->setting = (struct catalog_pair){slice_of("cleanup.policy"), slice_of("compact")};
    *ret_command = (struct catalog_command){
        .kind = CATALOG_TOPIC_CREATE,
        .topic_name = slice_of(topic->name),
        .topic_id = topic->id,
        .leader_epoch = topic->leader_epoch,
        .assignments = adoption->assignments,
        .assignment_count = topic->partition_count,
        .pairs = &adoption->setting,
        .pair_count = topic_name_internal(slice_of(topic->name)) ? 1 : 0,
    };
    return true;
}

static void rename_metadata(struct work *work)
{
    struct adoption *adoption = container_of(work, struct adoption, work);
    adoption->error =
        storage_rename(adoption->storage, METADATA_TOPIC "-0", METADATA_TOPIC ".adopted");
    if (adoption->error == ERROR_NONE)
        adoption->error = storage_sync_directory(adoption->storage, "");
}

static void renamed(struct work *work)
{
    struct adoption *adoption = container_of(work, struct adoption, work);
    adoption->done(adoption->context, adoption->error);
}

void adoption_end(struct adoption *adoption, struct executor *executor,
                  void (*done)(void *context, enum error error), void *context)
{
    adoption->done = done;
    adoption->context = context;
    adoption->work = (struct work){.run = rename_metadata, .done = renamed};
    executor_work_as(executor, WORK_LOG, &adoption->work);
}
