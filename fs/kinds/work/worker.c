/* SPDX-License-Identifier: Apache-2.0 */
/* A file as a member of its group: its partitions, and what its readers have done committed. */
#include "fs/kinds/work/worker_state.h"

#include "base/memory.h"
#include "client/groups.h"
#include "fs/tree/kept.h"
#include "fs/tree/tree.h"
#include "fs/tree/values.h"
#include "wire/api_offset_commit.h"

enum { OFFSET_COMMIT_VERSION = 9, ANSWER_WAIT_MS = 3000, RETRY_MS = 50 };

static void seek(struct worker *worker);

static struct place *place_find(const struct worker *worker, int32_t partition)
{
    list_for_each(link, &worker->places)
    {
        struct place *place = container_of(link, struct place, link);
        if (place->partition == partition)
            return place;
    }
    return NULL;
}

/* ---- the end ---- */

static void free_if_over(struct worker *worker)
{
    struct tree *tree = worker->tree;
    if (!worker->closing || worker->is_member || worker->places_ending > 0 || worker->ask.running)
        return;
    memory_free(worker->job);
    memory_free(worker->names);
    inode_unref(&tree->inodes, worker->inode, 1);
    memory_free(worker);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

static void membership_ended(struct membership *membership)
{
    struct worker *worker = container_of(membership, struct worker, membership);
    worker->is_member = false;
    free_if_over(worker);
}

static void place_ended(struct place *place)
{
    struct worker *worker = place->owner;
    worker->places_ending--;
    memory_free(place);
    free_if_over(worker);
}

static bool is_dirty(const struct place *place)
{
    return place->confirmed > place->committed;
}

/* Its records are another member's now. */
static void place_give_up(struct worker *worker, struct place *place)
{
    bool is_begun = worker->job != NULL && worker->job->place == place && worker->given > 0;
    worker->has_lost = worker->has_lost || is_begun || is_dirty(place);
    if (worker->job != NULL && worker->job->place == place)
        worker->job->place = NULL;
    list_remove(&place->link);
    worker->places_ending++;
    place_end(place);
}

/* ---- committing ---- */

bool worker_owes_commit(const struct worker *worker)
{
    list_for_each(link, &worker->places)
    {
        if (is_dirty(container_of(link, struct place, link)))
            return true;
    }
    return false;
}

/* What was done is committed; now the places can go, and then the member. */
static void leave(struct worker *worker)
{
    while (!list_empty(&worker->places))
        place_give_up(worker, container_of(worker->places.next, struct place, link));
    membership_leave(&worker->membership); /* May free the worker. */
}

static void acks_answer(struct worker *worker, enum error error)
{
    for (struct list *link; (link = list_take(&worker->acks)) != NULL;)
        op_complete(&container_of(link, struct worker_op, link)->op, error, NULL);
}

static void retry_due(struct timer *timer)
{
    struct worker *worker = container_of(timer, struct worker, retry);
    if (worker->ask.running)
        return; /* Partitions came meanwhile: what is asked for them goes on by itself. */
    if (worker->seeking)
        seek(worker);
    else
        worker_commit(worker);
}

static void retry_later(struct worker *worker)
{
    worker->retry.fire = retry_due;
    executor_timer_start(tree_executor(worker->tree), &worker->retry, RETRY_MS);
}

static void note_committed(struct worker *worker, const struct offset_commit_request *body)
{
    const struct offset_commit_request_topic *topic = &body->topics[0];
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        struct place *place = place_find(worker, topic->partitions[i].partition_index);
        if (place != NULL && place->committed < topic->partitions[i].committed_offset)
            place->committed = topic->partitions[i].committed_offset;
    }
}

/* The first refusal, or NONE. */
static enum error commit_error(const struct ask *ask)
{
    const struct offset_commit_response *response = ask->request.response;
    if (ask->error != ERROR_NONE)
        return ask->error;
    if (response->topics_count != 1)
        return ERROR_NETWORK;
    for (uint32_t i = 0; i < response->topics[0].partitions_count; i++) {
        if (response->topics[0].partitions[i].error_code != 0)
            return error_from_kafka(response->topics[0].partitions[i].error_code);
    }
    return ERROR_NONE;
}

static void committed(struct ask *ask)
{
    struct worker *worker = container_of(ask, struct worker, ask);
    enum error error = commit_error(ask);
    if (error == ERROR_NONE)
        note_committed(worker, ask->request.body);
    ask_done(ask);
    if (worker->closing) {
        leave(worker); /* One attempt: somebody may be killed while it hangs. */
        return;
    }
    if (worker->seeking) {
        seek(worker);
        return;
    }
    bool doubts = error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_ILLEGAL_GENERATION ||
                  error == ERROR_REBALANCE_IN_PROGRESS;
    if (doubts)
        membership_doubt(&worker->membership);
    if (doubts || error == ERROR_OUT_OF_MEMORY || error_is_retriable(error))
        retry_later(worker);
    else if (error != ERROR_NONE)
        worker->error = error;
    else
        worker_commit(worker);
    if (worker->error != ERROR_NONE || !worker_owes_commit(worker))
        acks_answer(worker, worker->error);
    worker_serve(worker);
}

static bool commit_fill(const struct worker *worker, struct offset_commit_request *body,
                        struct arena *arena)
{
    uint32_t count = 0;
    list_for_each(link, &worker->places) count += is_dirty(container_of(link, struct place, link));
    struct offset_commit_request_topic *topic = arena_allocate(arena, sizeof *topic);
    struct offset_commit_request_partition *partitions =
        arena_allocate_array(arena, count, sizeof *partitions);
    body->member_id = arena_copy(arena, worker->membership.member_id);
    if (topic == NULL || partitions == NULL || slice_is_null(body->member_id))
        return false;
    offset_commit_request_topic_init(topic);
    body->group_id = worker->membership.group;
    body->generation_id_or_member_epoch = worker->membership.generation;
    topic->name = worker->membership.topic;
    topic->partitions = partitions;
    list_for_each(link, &worker->places)
    {
        const struct place *place = container_of(link, struct place, link);
        if (!is_dirty(place))
            continue;
        offset_commit_request_partition_init(partitions);
        partitions->partition_index = place->partition;
        partitions->committed_offset = place->confirmed;
        partitions->committed_metadata = SLICE_EMPTY;
        partitions++;
        topic->partitions_count++;
    }
    body->topics = topic;
    body->topics_count = 1;
    return true;
}

/* One at a time; what comes meanwhile goes with the next. */
void worker_commit(struct worker *worker)
{
    struct ask *ask = &worker->ask;
    struct tree *tree = worker->tree;
    if (worker->is_tx || ask->running || worker->seeking || !worker_owes_commit(worker))
        return;
    int32_t node_id = ask_coordinator(tree, worker->membership.group);
    if (worker->membership.generation < 0 || node_id < 0) {
        retry_later(worker); /* Once it is a member again. */
        return;
    }
    if (ask_init(ask, tree, worker->caller, API_OFFSET_COMMIT, OFFSET_COMMIT_VERSION) !=
            ERROR_NONE ||
        !commit_fill(worker, ask->request.body, &ask->request.arena)) {
        ask_done(ask);
        retry_later(worker);
        return;
    }
    ask->done = committed;
    ask_start(ask, node_id, ANSWER_WAIT_MS);
}

/* ---- assignments ---- */

static void place_arrived(struct place *place)
{
    struct worker *worker = place->owner;
    if (place->error != ERROR_NONE && worker->error == ERROR_NONE)
        worker->error = place->error;
    worker_serve(worker);
}

static bool place_add(struct worker *worker, int32_t partition)
{
    struct place *place = memory_allocate(sizeof *place);
    if (place == NULL)
        return false;
    place_init(place, worker->tree);
    place->owner = worker;
    place->caller = worker->caller;
    place->topic_id = worker->topic_id;
    place->topic = worker->membership.topic;
    place->partition = partition;
    place->format = worker->format;
    place->arrived = place_arrived;
    place->ended = place_ended;
    list_push(&worker->places, &place->link);
    return true;
}

static bool is_among(int32_t partition, const int32_t *partitions, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (partitions[i] == partition)
            return true;
    }
    return false;
}

/* Keeps what it has where nobody else can have read on in the meantime. */
static void assigned(struct membership *membership, const int32_t *partitions, uint32_t count,
                     bool continues)
{
    struct worker *worker = container_of(membership, struct worker, membership);
    list_for_each_safe(link, &worker->places)
    {
        struct place *place = container_of(link, struct place, link);
        if (!continues || !is_among(place->partition, partitions, count))
            place_give_up(worker, place);
    }
    bool whole = true;
    for (uint32_t i = 0; i < count; i++)
        whole = (place_find(worker, partitions[i]) != NULL || place_add(worker, partitions[i])) &&
                whole;
    if (!whole)
        worker->error = ERROR_OUT_OF_MEMORY;
    worker->seeking = true;
    if (!worker->ask.running) /* Else the commit goes on with it. */
        seek(worker);
}

/* Reading goes on at the record that was begun, though it is not committed. */
static void past_seek(struct worker *worker)
{
    struct past_job *past = &worker->past;
    struct place *place = past->is_due ? place_find(worker, past->partition) : NULL;
    past->is_due = place != NULL && place->next <= past->offset + 1 && list_empty(&place->jobs);
    if (past->is_due)
        place->next = past->offset;
}

static void sought(struct ask *ask)
{
    struct worker *worker = container_of(ask, struct worker, ask);
    const struct offset_fetch_response *response = ask->request.response;
    enum error error = ask->error;
    const group_offsets *offsets = error == ERROR_NONE ? response->groups : NULL;
    if (error == ERROR_NONE)
        error = response->groups_count == 1 ? error_from_kafka(offsets->error_code) : ERROR_NETWORK;
    for (uint32_t i = 0; error == ERROR_NONE && i < offsets->topics_count; i++) {
        if (!slice_equals(offsets->topics[i].name, worker->membership.topic))
            continue; /* The group reads others, too. */
        for (uint32_t k = 0; k < offsets->topics[i].partitions_count; k++) {
            const struct offset_fetch_response_partitions *known =
                &offsets->topics[i].partitions[k];
            struct place *place = place_find(worker, known->partition_index);
            if (place == NULL || place->is_known)
                continue;
            if (known->error_code != 0) { /* A transaction that commits an offset is not over. */
                error = error_from_kafka(known->error_code);
                break;
            }
            place->next = known->committed_offset;
            place->committed = known->committed_offset;
        }
    }
    ask_done(ask);
    if (worker->closing) {
        leave(worker);
        return;
    }
    if (error != ERROR_NONE) {
        if (error_is_retriable(error) || error == ERROR_OUT_OF_MEMORY ||
            error == ERROR_UNSTABLE_OFFSET_COMMIT)
            retry_later(worker);
        else
            worker->error = error;
        worker_serve(worker);
        return;
    }
    worker->seeking = false;
    list_for_each(link, &worker->places) container_of(link, struct place, link)->is_known = true;
    past_seek(worker);
    worker_note(worker);
    worker_commit(worker);
    worker_serve(worker);
}

/* By name: a first offset that a transaction has not committed yet is in no list of all. */
static bool seek_fill(const struct worker *worker, struct offset_fetch_request *body,
                      struct arena *arena)
{
    uint32_t count = 0;
    list_for_each(link, &worker->places) count++;
    struct offset_fetch_request_group *group = arena_allocate(arena, sizeof *group);
    struct offset_fetch_request_topics *topic = arena_allocate(arena, sizeof *topic);
    int32_t *indexes = arena_allocate_array(arena, count, sizeof *indexes);
    if (group == NULL || topic == NULL || indexes == NULL)
        return false;
    offset_fetch_request_group_init(group);
    offset_fetch_request_topics_init(topic);
    topic->name = worker->membership.topic;
    topic->partition_indexes = indexes;
    list_for_each(link, &worker->places) indexes[topic->partition_indexes_count++] =
        container_of(link, struct place, link)->partition;
    group->group_id = worker->membership.group;
    group->topics = topic;
    group->topics_count = 1;
    body->groups = group;
    body->groups_count = 1;
    body->require_stable = true;
    return true;
}

/* Where the group is in the partitions that are new here. */
static void seek(struct worker *worker)
{
    struct ask *ask = &worker->ask;
    struct tree *tree = worker->tree;
    int32_t node_id = ask_coordinator(tree, worker->membership.group);
    if (node_id < 0 ||
        ask_init(ask, tree, worker->caller, API_OFFSET_FETCH, OFFSET_FETCH_VERSION) != ERROR_NONE) {
        if (node_id >= 0)
            ask_done(ask);
        retry_later(worker);
        return;
    }
    if (!seek_fill(worker, ask->request.body, &ask->request.arena)) {
        ask_done(ask);
        retry_later(worker);
        return;
    }
    ask->done = sought;
    ask_start(ask, node_id, ANSWER_WAIT_MS);
}

static void membership_failed(struct membership *membership, enum error error)
{
    struct worker *worker = container_of(membership, struct worker, membership);
    worker->error = error;
    worker_serve(worker);
}

/* ---- opening and closing ---- */

static struct worker *worker_new(struct tree *tree, struct inode *inode, struct principal *caller)
{
    struct worker *worker = memory_allocate(sizeof *worker);
    if (worker == NULL)
        return NULL;
    worker->tree = tree;
    worker->inode = inode_ref(inode);
    worker->caller = caller;
    worker->is_member = true;
    list_init(&worker->places);
    list_init(&worker->waiting);
    list_init(&worker->acks);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    worker->membership = (struct membership){
        .tree = tree,
        .caller = caller,
        .assigned = assigned,
        .failed = membership_failed,
        .ended = membership_ended,
    };
    return worker;
}

static void past_take(struct worker *worker, struct slice past)
{
    struct kept_work was;
    struct slice member = kept_read(past, &was, sizeof was);
    if (slice_is_null(member))
        return;
    worker->past = (struct past_job){.is_due = was.partition >= 0,
                                     .partition = was.partition,
                                     .offset = was.offset,
                                     .begin = was.begin,
                                     .given = was.given};
    worker->membership.past_id = member;
}

void worker_keep(struct worker *worker, uint64_t file)
{
    worker->file = file;
    worker_note(worker);
}

void worker_note(struct worker *worker)
{
    const struct job *job = worker->job;
    struct kept_work value = {.size = sizeof value, .partition = -1};
    if (worker->file == 0 || worker->is_tx || worker->past.is_due)
        return;
    if (job != NULL && job->place != NULL && worker->given > 0) {
        value.partition = job->place->partition;
        value.offset = job->offset;
        value.begin = worker->begin;
        value.given = worker->given;
    }
    kept_put_with(worker->tree->kept, KEPT_WORK, worker->file, &value, sizeof value,
                  worker->membership.member_id);
}

enum error worker_open(struct tree *tree, struct inode *inode, struct principal *caller,
                       struct slice past, struct worker **ret_worker)
{
    struct worker *worker = worker_new(tree, inode, caller);
    if (worker == NULL)
        return ERROR_OUT_OF_MEMORY;
    worker->topic_id = inode->topic_id;
    worker->takes = inode->class == &take_class || inode->class == &take_json_class;
    if (inode->class == &next_json_class || inode->class == &take_json_class)
        worker->format = &json_format;
    worker->membership.group = inode_name(inode->parent->parent);
    worker->membership.topic = inode_name(inode->parent);
    past_take(worker, past);
    *ret_worker = worker;
    membership_begin(&worker->membership);
    worker->membership.past_id = SLICE_NULL;
    return ERROR_NONE;
}

/* ---- the reader of `.tx` ---- */

enum error worker_open_tx(struct tree *tree, struct inode *inode, struct principal *caller,
                          struct slice group, const struct catalog_topic *topic,
                          struct worker **ret_worker)
{
    size_t topic_size = strlen(topic->name);
    char *names = memory_allocate(group.size + topic_size + 1);
    struct worker *worker = names == NULL ? NULL : worker_new(tree, inode, caller);
    if (worker == NULL) {
        memory_free(names);
        return ERROR_OUT_OF_MEMORY;
    }
    memcpy(names, group.data, group.size);
    memcpy(names + group.size, topic->name, topic_size); /* And a NUL. */
    worker->names = names;
    worker->is_tx = true;
    worker->topic_id = topic->id;
    worker->format = &json_format;
    worker->membership.group = slice_from(names, group.size);
    worker->membership.topic = slice_from(names + group.size, topic_size);
    *ret_worker = worker;
    membership_begin(&worker->membership);
    return ERROR_NONE;
}

struct membership *worker_membership(struct worker *worker)
{
    return &worker->membership;
}

bool worker_has_all(const struct worker *worker)
{
    return !worker->has_lost;
}

bool worker_take_done(struct worker *worker, int32_t *ret_partition, int64_t *ret_offset)
{
    worker_confirm(worker);
    list_for_each(link, &worker->places)
    {
        struct place *place = container_of(link, struct place, link);
        if (!is_dirty(place) || place->sent == place->confirmed)
            continue;
        place->sent = place->confirmed;
        *ret_partition = place->partition;
        *ret_offset = place->sent;
        return true;
    }
    return false;
}

void worker_committed(struct worker *worker)
{
    list_for_each(link, &worker->places)
    {
        struct place *place = container_of(link, struct place, link);
        if (place->committed < place->sent)
            place->committed = place->sent;
    }
}

/* Every partition is begun with anew. */
void worker_go_back(struct worker *worker)
{
    struct list before;
    list_move(&worker->places, &before);
    list_for_each_safe(link, &before)
    {
        struct place *place = container_of(link, struct place, link);
        if (!place_add(worker, place->partition))
            worker->error = ERROR_OUT_OF_MEMORY;
        place_give_up(worker, place);
    }
    memory_free(worker->job);
    worker->job = NULL;
    worker->given = 0;
    worker->has_lost = false;
    worker->seeking = true;
    if (!worker->ask.running)
        seek(worker);
}

void worker_close(struct worker *worker)
{
    if (worker == NULL)
        return;
    executor_timer_stop(tree_executor(worker->tree), &worker->retry);
    worker->closing = false;
    if (!worker->ask.running)
        worker_commit(worker); /* What was confirmed just now. */
    executor_timer_stop(tree_executor(worker->tree), &worker->retry);
    worker->closing = true;
    if (!worker->ask.running)
        leave(worker);
}

const struct inode_class next_class = {
    .name = "group-next",
    .mode = S_IFREG | 0666,
    .file = &queue_file_ops,
};

const struct inode_class take_class = {
    .name = "group-take",
    .mode = S_IFREG | 0666,
    .file = &queue_file_ops,
};

const struct inode_class next_json_class = {
    .name = "group-next-json",
    .mode = S_IFREG | 0666,
    .file = &queue_file_ops,
};

const struct inode_class take_json_class = {
    .name = "group-take-json",
    .mode = S_IFREG | 0666,
    .file = &queue_file_ops,
};
