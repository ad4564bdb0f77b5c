/* SPDX-License-Identifier: Apache-2.0 */
/* Questions of the coordinator, gathered into one OffsetForLeaderEpoch for each leader. A leader
 * answers only once it serves clients, so a refill from the backup comes first.
 *
 *   setback --> compare --> questions --> the leaders answer --> compare */
#include "client/group_logs.h"

#include "base/table.h"
#include "catalog/mirroring.h"
#include "catalog/restoring.h"
#include "catalog/setback.h"
#include "group/logs.h"
#include "handle/ask/request.h"
#include "wire/api_offset_for_leader_epoch.h"

enum {
    ASK_VERSION = 4,
    ASK_WAIT_MS = 10000,
    ASK_QUESTIONS_MAX = 1000,
    PAUSE_MS = 50, /* Between two rounds: a comparison walks through all offsets. */
    AGAIN_MS = 1000,
};

typedef struct offset_for_leader_epoch_request_offset_for_leader_topic asked_topic;
typedef struct offset_for_leader_epoch_request_offset_for_leader_partition asked_partition;

struct question {
    UT_hash_handle hh;
    struct question_key {
        struct uuid topic_id;
        int32_t partition, setback_epoch, epoch;
    } key;
    struct setback_end answer; /* The offset is -1 until it has come. */
    bool is_wanted;            /* By the last comparison. */
};

/* One request. Each question has a topic entry of its own. */
struct asking {
    struct client_request request;
    struct question_key keys[ASK_QUESTIONS_MAX];
    asked_topic topics[ASK_QUESTIONS_MAX];
    asked_partition partitions[ASK_QUESTIONS_MAX];
};

struct node_logs {
    struct group_logs logs;
    struct broker *broker;
    struct setback_listener listener;
    struct question *questions;
    struct list askings; /* At most one for each node. */
    struct timer round_timer, again_timer;
    int64_t next_round_ms;
    bool must_compare, is_comparing, is_stopped;
};

static struct node_logs *node_of(struct group_logs *logs)
{
    return container_of(logs, struct node_logs, logs);
}

static void round_schedule(struct node_logs *node)
{
    int64_t wait_ms = node->next_round_ms - executor_monotonic_ms(node->broker->executor);
    if (!node->is_stopped && !timer_running(&node->round_timer))
        executor_timer_start(node->broker->executor, &node->round_timer, wait_ms > 0 ? wait_ms : 0);
}

static bool is_open(const struct catalog *catalog, const struct catalog_topic *topic,
                    const struct catalog_partition *partition)
{
    return partition->leader >= 0 && !partition->comparing &&
           !catalog_is_restoring(catalog, &topic->id, partition->index) &&
           !catalog_restore_closes_all(catalog);
}

/* ---- the coordinator's side ---- */

static bool logs_find(struct group_logs *logs, struct slice kept, int32_t partition,
                      struct group_log *ret_log)
{
    const struct broker *broker = node_of(logs)->broker;
    const struct catalog_topic *topic = catalog_held_find_directory(broker->catalog, kept);
    struct catalog_partition found;
    if (topic == NULL || topic->deleted_ms != 0 || broker->only_reads ||
        !catalog_partition_find(broker->catalog, topic, partition, &found))
        return false;
    *ret_log = (struct group_log){.topic = topic->name,
                                  .topic_id = topic->id,
                                  .partition = partition,
                                  .leader_epoch = found.leader_epoch,
                                  .setback_epoch = found.setback_epoch,
                                  .is_open = found.setback_epoch == 0 ||
                                             is_open(broker->catalog, topic, &found)};
    return true;
}

static bool logs_mirror_find(struct group_logs *logs, struct slice kept,
                             struct mirrored_topic *ret_mirror)
{
    const struct catalog *catalog = node_of(logs)->broker->catalog;
    const struct catalog_topic *topic = catalog_held_find_directory(catalog, kept);
    return topic != NULL && mirrored_topic_find(catalog, &topic->id, ret_mirror);
}

static void logs_wake(struct group_logs *logs)
{
    node_of(logs)->must_compare = true;
    round_schedule(node_of(logs));
}

static struct question *question_find(struct node_logs *node, const struct question_key *key)
{
    struct question *question = NULL;
    HASH_FIND(hh, node->questions, key, sizeof *key, question);
    return question;
}

/* NULL: out of memory. */
static struct question *question_add(struct node_logs *node, const struct question_key *key)
{
    struct question *question = memory_allocate(sizeof *question);
    if (question == NULL)
        return NULL;
    question->key = *key;
    question->answer.offset = -1;
    HASH_ADD(hh, node->questions, key, sizeof *key, question);
    if (question->hh.tbl != NULL)
        return question;
    memory_free(question);
    return NULL;
}

static bool logs_epoch_end(struct group_logs *logs, const struct group_log *log, int32_t epoch,
                           struct setback_end *ret_end)
{
    struct question_key key = {log->topic_id, log->partition, log->setback_epoch, epoch};
    struct question *question = question_find(node_of(logs), &key);
    if (question == NULL)
        question = question_add(node_of(logs), &key);
    if (question == NULL) {
        logs_wake(logs);
        return false;
    }
    question->is_wanted = true;
    *ret_end = question->answer;
    return question->answer.offset >= 0;
}

static void questions_drop_unwanted(struct node_logs *node)
{
    struct question *question, *next;
    HASH_ITER(hh, node->questions, question, next)
    {
        if (question->is_wanted) {
            question->is_wanted = false;
            continue;
        }
        HASH_DELETE(hh, node->questions, question);
        memory_free(question);
    }
}

/* ---- the leaders' side ---- */

static void asking_free(struct asking *asking)
{
    list_remove(&asking->request.link);
    client_request_done(&asking->request);
    memory_free(asking);
}

static void answered(struct client_request *request)
{
    struct asking *asking = container_of(request, struct asking, request);
    struct node_logs *node = request->context;
    const struct offset_for_leader_epoch_request *body = request->body;
    const struct offset_for_leader_epoch_response *response = request->response;
    bool is_whole = request->error == ERROR_NONE && response->topics_count == body->topics_count;
    for (uint32_t i = 0; is_whole && i < body->topics_count; i++) {
        const struct offset_for_leader_epoch_response_epoch_end_offset *end =
            response->topics[i].partitions;
        struct question *question = question_find(node, &asking->keys[i]);
        if (question == NULL || response->topics[i].partitions_count != 1 || end->error_code != 0 ||
            end->end_offset < 0)
            continue;
        question->answer = (struct setback_end){end->leader_epoch, end->end_offset};
        node->must_compare = true;
    }
    asking_free(asking);
    if (node->must_compare && !node->is_stopped) /* Consumers wait for the result. */
        executor_timer_start(node->broker->executor, &node->round_timer, 0);
}

/* NULL: out of memory. */
static struct asking *asking_for(struct node_logs *node, int32_t leader)
{
    list_for_each(link, &node->askings)
    {
        struct asking *asking = container_of(link, struct asking, request.link);
        if (asking->request.target.node_id == leader)
            return asking;
    }
    struct asking *asking = memory_allocate(sizeof *asking);
    if (asking == NULL)
        return NULL;
    struct client_request *request = &asking->request;
    enum error error = client_request_init(request, node->broker, SLICE_NULL,
                                           API_OFFSET_FOR_LEADER_EPOCH, ASK_VERSION);
    list_push(&node->askings, &request->link);
    if (error != ERROR_NONE) {
        asking_free(asking);
        return NULL;
    }
    struct offset_for_leader_epoch_request *body = request->body;
    body->replica_id = -1;
    body->topics = asking->topics;
    request->context = node;
    request->target = client_to_node(leader);
    request->should_retry = client_never_retry;
    request->done = answered;
    return asking;
}

/* A question that is left out has its turn in a later round. */
static void question_put(struct node_logs *node, const struct question_key *key)
{
    const struct catalog *catalog = node->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, &key->topic_id);
    struct catalog_partition found;
    if (topic == NULL || !catalog_partition_find(catalog, topic, key->partition, &found) ||
        !is_open(catalog, topic, &found))
        return;
    struct asking *asking = asking_for(node, found.leader);
    if (asking == NULL || asking->request.is_running)
        return;
    struct offset_for_leader_epoch_request *body = asking->request.body;
    uint32_t at = body->topics_count;
    if (at == ASK_QUESTIONS_MAX)
        return;
    asking->keys[at] = *key;
    asking->partitions[at] = (asked_partition){.partition = key->partition,
                                               .current_leader_epoch = found.leader_epoch,
                                               .leader_epoch = key->epoch};
    asking->topics[at] =
        (asked_topic){.topic = arena_copy(&asking->request.arena, slice_of(topic->name)),
                      .partitions = &asking->partitions[at],
                      .partitions_count = 1};
    body->topics_count += !slice_is_null(asking->topics[at].topic);
}

static void round_run(struct timer *timer)
{
    struct node_logs *node = container_of(timer, struct node_logs, round_timer);
    struct executor *executor = node->broker->executor;
    node->next_round_ms = executor_monotonic_ms(executor) + PAUSE_MS;
    if (node->must_compare || node->is_comparing) {
        if (!node->is_comparing)
            node->must_compare = false;
        enum compare_progress progress = group_offsets_compare(node->broker->groups);
        node->is_comparing = progress == COMPARE_GOES_ON;
        if (node->is_comparing) {
            executor_next_turn(executor, timer);
            return;
        }
        if (node->must_compare) /* News came during the pass. */
            round_schedule(node);
        if (progress == COMPARE_WAITS)
            executor_timer_start(executor, &node->again_timer, AGAIN_MS);
        questions_drop_unwanted(node);
    }
    for (struct question *each = node->questions; each != NULL; each = each->hh.next) {
        if (each->answer.offset >= 0)
            continue;
        question_put(node, &each->key);
        round_schedule(node);
    }
    list_for_each(link, &node->askings)
    {
        struct client_request *request = container_of(link, struct client_request, link);
        if (!request->is_running)
            client_request_start(request, ASK_WAIT_MS);
    }
}

/* ---- life ---- */

static void again(struct timer *timer)
{
    logs_wake(&container_of(timer, struct node_logs, again_timer)->logs);
}

static void setback_heard(struct setback_listener *listener)
{
    logs_wake(&container_of(listener, struct node_logs, listener)->logs);
}

enum error group_logs_new(struct broker *broker, struct partition_reporter *reporter,
                          struct group_logs **ret_logs)
{
    struct node_logs *node = memory_allocate(sizeof *node);
    if (node == NULL)
        return ERROR_OUT_OF_MEMORY;
    node->logs = (struct group_logs){.find = logs_find,
                                     .epoch_end = logs_epoch_end,
                                     .mirror_find = logs_mirror_find,
                                     .wake = logs_wake,
                                     .reporter = reporter};
    node->broker = broker;
    node->round_timer.fire = round_run;
    node->again_timer.fire = again;
    list_init(&node->askings);
    setback_listen(broker->catalog, &node->listener, setback_heard);
    group_coordinator_set_logs(broker->groups, &node->logs);
    *ret_logs = &node->logs;
    return ERROR_NONE;
}

void group_logs_stop(struct group_logs *logs)
{
    if (logs == NULL || node_of(logs)->is_stopped)
        return;
    struct node_logs *node = node_of(logs);
    node->is_stopped = true;
    group_coordinator_set_logs(node->broker->groups, NULL);
    setback_unlisten(&node->listener);
    executor_timer_stop(node->broker->executor, &node->round_timer);
    executor_timer_stop(node->broker->executor, &node->again_timer);
    list_for_each(link, &node->askings)
        client_request_cancel(container_of(link, struct client_request, link));
}

bool group_logs_idle(struct group_logs *logs)
{
    return logs == NULL || list_empty(&node_of(logs)->askings);
}

void group_logs_free(struct group_logs *logs)
{
    if (logs == NULL)
        return;
    questions_drop_unwanted(node_of(logs));
    memory_free(node_of(logs));
}
