/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of streams groups, shared by the files of this folder. */
#ifndef BROKER_GROUP_STREAMS_INSIDE_H
#define BROKER_GROUP_STREAMS_INSIDE_H

#include "group/epochs/epochs.h"
#include "group/streams/sticky.h"
#include "group/streams/streams.h"
#include "group/streams/topology.h"

enum { STREAMS_TAGS_BYTES_MAX = 16 << 10 }; /* All client tags of a member. */

/* An instance of the application. Each of its threads is a member. */
struct streams_process {
    UT_hash_handle hh;
    struct list members;
    uint32_t index; /* For the assignor. */
    struct slice id;
};

struct streams_member {
    struct epoch_member core;
    struct streams_process *process; /* NULL only until its first heartbeat or record is read. */
    struct list process_link;
    int32_t topology_epoch;
    struct slice host; /* The host for interactive queries. Null: it has none. */
    int32_t port;
    struct slice tags; /* Keys and values in turn, as compact strings. Null: none. */
    /* These are not stored. */
    struct task_offsets offsets, end_offsets;
};

struct streams_group {
    struct epoch_group core;
    struct topology *topology;         /* NULL only if the log has lost it. */
    struct streams_process *processes; /* By id. */
    /* These two are stored with the group epoch, and a change raises it. */
    int32_t ready_topology_epoch; /* -1: the topics do not fit the topology. */
    int32_t standby_replicas;
    /* The rest is not stored. */
    bool is_laid_out;
    int64_t laid_out_hash;
    int32_t endpoints_epoch;
    int64_t assign_after_ms, create_after_ms; /* Monotonic. */
    struct slice shutdown_member_id;          /* Null: no shutdown was requested. */
};

static inline struct streams_member *streams_member_of(const struct epoch_member *member)
{
    return container_of(member, struct streams_member, core);
}

static inline struct streams_group *streams_group_of(const struct epoch_group *group)
{
    return container_of(group, struct streams_group, core);
}

static inline struct executor *streams_executor(const struct streams_group *group)
{
    return group->core.base->coordinator->options.executor;
}

static inline bool streams_group_is_ready(const struct streams_group *group)
{
    return group->is_laid_out && group->topology->status == STREAMS_READY;
}

/* ---- member.c ---- */

/* These mark the member's record if the value is another. */
enum error streams_member_set_process(struct streams_member *member, struct slice id);
enum error streams_member_set_endpoint(struct streams_member *member, struct slice host,
                                       uint16_t port);
/* Every message has its own struct for a tag, each with a key and a value. */
enum error streams_member_set_tags(struct streams_member *member, const void *tags, uint32_t count,
                                   struct arena *arena);
/* A copy in the arena, as such structs. NULL: out of memory. */
void *streams_member_tags(const struct streams_member *member, struct arena *arena,
                          uint32_t *ret_count);
/* Replaces `offsets` unless `list` is NULL. Subtopologies that the topology lacks are left out. */
enum error streams_offsets_set(struct task_offsets *offsets, const struct topology *topology,
                               const struct streams_group_heartbeat_request_task_offset *list,
                               uint32_t count);
/* Members learn the endpoints again with their next heartbeat. */
void streams_endpoints_changed(struct streams_group *group);
/* These have the meaning of the entries of struct epoch_type. */
void streams_member_clear(struct epoch_member *core);
enum error streams_member_leaves(struct epoch_member *core);
bool streams_member_may_take(const struct epoch_member *core, const struct unit *unit);

/* ---- tasks.c: units as the lists of messages ---- */

/* Every message has its own struct for the tasks of a subtopology, and each begins like this one.
 */
struct task_ids {
    struct slice subtopology_id;
    int32_t *partitions;
    uint32_t partitions_count;
};

/* The units of one role as an array of such structs, each of `size` bytes, all in the arena. The
 * epochs of a struct's tasks lie behind its partitions. NULL: out of memory. */
void *streams_tasks_list(const struct topology *topology, const struct units *units,
                         enum unit_role role, struct arena *arena, size_t size,
                         uint32_t *ret_count);
/* The reverse, with epochs of 0 and without sorting. False: out of memory. */
bool streams_tasks_read(const void *list, uint32_t count, size_t size, enum unit_role role,
                        struct units *units);

/* For a field `list` of a message, which has its `list_count` beside it. False: out of memory. */
#define TASKS_LIST(list, topology, units, role, arena)                                             \
    (((list) = streams_tasks_list(topology, units, role, arena, sizeof *(list), &list##_count)) != \
     NULL)
#define TASKS_READ(list, role, units)                                                              \
    streams_tasks_read(list, list##_count, sizeof *(list), role, units)

/* ---- checks.c ---- */

/* All that can be checked without the group. INVALID_REQUEST, with a message. */
enum error streams_check_request(const struct streams_group_heartbeat_request *request,
                                 struct group_call *call);
/* The request's tasks exist in a topology that is laid out. INVALID_REQUEST, with a message. */
enum error streams_check_tasks(const struct topology *topology,
                               const struct streams_group_heartbeat_request *request,
                               struct group_call *call);
/* TOPIC_AUTHORIZATION_FAILED unless the user may describe every topic. */
enum error streams_check_access(const struct topology *topology, struct group_call *call);

/* ---- endpoints.c ---- */

/* Fills PartitionsByUserEndpoint. False: out of memory. */
bool streams_list_endpoints(const struct streams_group *group, struct arena *arena,
                            struct streams_group_heartbeat_response *response);

#endif
