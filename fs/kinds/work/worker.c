/* SPDX-License-Identifier: Apache-2.0 */
/* A file as a member of its group: its life and its partitions. */
#include "fs/kinds/work/worker_state.h"
#include "fs/tree/kept.h"

#include "base/ids.h"
#include "base/memory.h"
#include "base/report.h"
#include "fs/tree/principals.h"
#include "handle/security/access.h"

#include <stdio.h>

void worker_release(struct worker *worker)
{
    struct tree *tree = worker->tree;
    if (--worker->holds > 0)
        return;
    executor_timer_stop(tree_executor(tree), &worker->waits_timer);
    executor_timer_stop(tree_executor(tree), &worker->limit.timer);
    text_done(&worker->notes);
    memory_free(worker->names);
    inode_unref(&tree->inodes, worker->inode, 1);
    memory_free(worker);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

static void worker_fail(struct worker *worker, enum error error)
{
    if (worker->error == ERROR_NONE)
        worker->error = error;
    worker_waits_check(worker, NULL);
}

/* ---- partitions ---- */

struct assigned *worker_partition_find(const struct worker *worker, int32_t index)
{
    list_each(struct assigned, partition, &worker->partitions, link)
        if (partition->consumer.partition == index)
            return partition;
    return NULL;
}

static void partition_rewind(struct worker *worker, struct assigned *before);

static void records_arrived(struct client_consumer *consumer)
{
    struct worker *worker = consumer->owner;
    if (consumer->cut_offset >= 0 && consumer != worker->current.fetching) {
        partition_rewind(worker, container_of(consumer, struct assigned, consumer));
        worker_serve(worker);
        return;
    }
    if (consumer->error != ERROR_NONE && worker->error == ERROR_NONE) {
        worker->damage = consumer->damage;
        worker->lacks_unpacking = consumer->error == ERROR_MEMORY_LIMIT;
    }
    if (consumer->error != ERROR_NONE)
        worker_fail(worker, consumer->error);
    worker_serve(worker);
}

client_line_writer worker_line_writer(const struct worker *worker)
{
    if (worker->format != NULL)
        return worker->format->write;
    return worker->mode == WORKER_CLAIM ? claim_line_write : NULL;
}

void worker_consumer_init(struct worker *worker, struct client_consumer *consumer,
                          struct source_supply *supply, int32_t index)
{
    source_consumer_init(consumer, supply, worker->tree, worker->member.user);
    consumer->owner = worker;
    consumer->topic_id = worker->topic_id;
    consumer->topic = worker->member.topic;
    consumer->partition = index;
    /* In a share group the leader has chosen the record, by the group's isolation level. */
    consumer->read_uncommitted |= worker->shared.queue != NULL;
    consumer->write_line = worker_line_writer(worker);
    consumer->arrived = records_arrived;
    worker->holds++;
}

static void partition_ended(struct client_consumer *consumer)
{
    struct worker *worker = consumer->owner;
    struct assigned *partition = container_of(consumer, struct assigned, consumer);
    holder_close(&partition->holder);
    memory_free(partition);
    worker_release(worker);
}

static struct holding partition_measure(struct holder *holder)
{
    struct assigned *partition = container_of(holder, struct assigned, holder);
    return (struct holding){client_consumer_held_bytes(&partition->consumer), sizeof *partition};
}

static bool partition_rest(struct holder *holder)
{
    struct client_consumer *consumer = &container_of(holder, struct assigned, holder)->consumer;
    client_consumer_drop_records(consumer);
    return !consumer->is_decoding;
}

struct assigned *worker_partition_add(struct worker *worker, int32_t index)
{
    static const struct holder_ops ops = {partition_measure, partition_rest};
    struct assigned *partition = memory_new(sizeof *partition);
    partition->given_to = partition->confirmed = partition->committed = partition->sent = -1;
    worker_consumer_init(worker, &partition->consumer, &partition->supply, index);
    partition->consumer.checks_place = true;
    partition->consumer.ended = partition_ended;
    holder_open(&partition->holder, &worker->tree->holders, &ops);
    holder_count(&partition->holder);
    source_supply_attach(&partition->supply, &partition->holder, 1);
    list_push(&worker->partitions, &partition->link);
    return partition;
}

static void partition_give_up(struct worker *worker, struct assigned *partition)
{
    bool is_current = worker->current.from == partition;
    if ((is_current && worker->current.given > 0) || assigned_is_dirty(partition))
        worker->has_lost = true;
    if (is_current)
        worker->current.from = NULL;
    list_remove(&partition->link);
    worker_claims_drop(worker, partition->consumer.partition);
    worker_waits_check(worker, partition);
    client_consumer_end(&partition->consumer);
}

static void cut_report(const struct worker *worker, const struct client_consumer *consumer)
{
    char subject[REPORT_LINE_BYTES], group[REPORT_LINE_BYTES / 4];
    (void)snprintf(
        subject, sizeof subject, "topic=%.*s partition=%d group=\"%s\"",
        SLICE_PRINT(consumer->topic), consumer->partition,
        report_escape(worker->member.group.data, worker->member.group.size, group, sizeof group));
    report(REPORT_WARNING, "group_rewound", subject,
           "from=%lld to=%lld reason=\"the log was cut, and has other records at these offsets\"",
           (long long)consumer->next, (long long)consumer->cut_offset);
}

/* The log was cut behind the reader. An error would not help: the group's next reader would begin
 * at the same offset. So the worker takes the partition anew, as after a rebalance, and goes on at
 * the cut or at the first record that is not done. */
static void partition_rewind(struct worker *worker, struct assigned *before)
{
    const struct client_consumer *consumer = &before->consumer;
    bool commits = worker->mode != WORKER_TX;
    int64_t done = commits && assigned_is_dirty(before) ? before->confirmed : before->committed;
    int64_t next = done < consumer->cut_offset ? done : consumer->cut_offset;
    struct assigned *partition = worker_partition_add(worker, consumer->partition);
    cut_report(worker, consumer);
    worker_position_set(partition, next, consumer->place.epoch);
    partition->confirmed = next;
    partition->committed = commits ? -1 : next;
    partition_give_up(worker, before);
    worker_offsets_go_on(worker);
}

/* The previous program was committing a record for `take`, and the member has missed an
 * assignment since. Another member may have taken the record, so the group's offset decides. */
static void untake(struct worker *worker)
{
    struct current *current = &worker->current;
    if (worker->mode != WORKER_TAKE || current->from == NULL || current->was_given)
        return;
    current->from->given_to = current->from->confirmed = current->offset;
    worker_current_drop(worker);
}

/* Keeps a partition only if no other member can have read it meanwhile. Those of the previous
 * program are kept in any case, because their seek is still to come. */
static void assigned(struct client_member *member, const int32_t *indexes, uint32_t count,
                     bool continues)
{
    struct worker *worker = container_of(member, struct worker, member);
    if (worker->is_resumed && !continues)
        untake(worker);
    list_each_safe(struct assigned, partition, &worker->partitions, link)
        if (!(continues || worker->is_resumed) ||
            !ids_contain(indexes, count, partition->consumer.partition))
            partition_give_up(worker, partition);
    worker->is_resumed = worker->lacks_assignment = false;
    for (uint32_t i = 0; i < count; i++) {
        if (worker_partition_find(worker, indexes[i]) == NULL)
            (void)worker_partition_add(worker, indexes[i]);
    }
    worker_note(worker);
    worker->must_seek = true;
    worker_offsets_go_on(worker);
}

/* ---- access rules ---- */

/* The caller's groups may have changed, and only the leaders check the reader of a `.tx`. */
static void user_renew(struct worker *worker)
{
    struct slice user = principal_user(worker->caller);
    if (user.data == worker->member.user.data)
        return;
    worker->member.user = user;
    list_each(struct assigned, other, &worker->partitions, link)
        other->consumer.user = user;
}

static bool refusal_is_over(const struct worker *worker)
{
    const struct client_member *member = &worker->member;
    return (worker->error == ERROR_TOPIC_AUTHORIZATION_FAILED ||
            worker->error == ERROR_GROUP_AUTHORIZATION_FAILED) &&
           worker->caller != NULL && !worker->is_closing &&
           access_allows_user(member->broker, member->user, ACL_READ, ACL_GROUP, member->group) &&
           access_allows_user(member->broker, member->user, ACL_READ, ACL_TOPIC, member->topic);
}

/* Any other failure that the refusal has hidden comes again. */
void worker_retry(struct worker *worker)
{
    struct client_consumer *fetching = worker->current.fetching;
    user_renew(worker);
    if (!refusal_is_over(worker))
        return;
    worker->error = ERROR_NONE;
    list_each(struct assigned, other, &worker->partitions, link)
        other->consumer.error = ERROR_NONE;
    if (worker->shared.queue != NULL) {
        worker->error = worker_queue_retry(worker);
    } else {
        client_member_retry(&worker->member);
        worker->must_seek = client_member_is_settled(&worker->member);
        worker_offsets_go_on(worker);
    }
    if (fetching != NULL) {
        fetching->user = worker->member.user;
        fetching->error = ERROR_NONE;
        client_consumer_fetch(fetching);
    }
}

/* ---- opening and closing ---- */

/* A share group refuses JoinGroup with this error. So no open(2) has to ask for the type. */
static void member_failed(struct client_member *member, enum error error)
{
    struct worker *worker = container_of(member, struct worker, member);
    bool has_read = !list_empty(&worker->partitions) || worker->current.record != NULL ||
                    worker->current.fetching != NULL;
    worker->lacks_assignment = true;
    if (error == ERROR_INCONSISTENT_GROUP_PROTOCOL && worker->mode != WORKER_TX && !has_read &&
        !worker->is_closing) {
        error = worker_queue_join(worker, SLICE_EMPTY);
        worker_note(worker);
    }
    if (error != ERROR_NONE)
        worker_fail(worker, error);
    worker_serve(worker);
}

static void member_ended(struct client_member *member)
{
    worker_release(container_of(member, struct worker, member));
}

static struct worker *worker_new(struct tree *tree, struct inode *inode, struct principal *caller,
                                 struct slice group, struct slice topic)
{
    struct worker *worker = memory_new(sizeof *worker);
    char *names = memory_allocate(group.size + topic.size + 1);
    if (names == NULL) {
        memory_free(worker);
        return NULL;
    }
    memcpy(names, group.data, group.size);
    memcpy(names + group.size, topic.data, topic.size);
    worker->tree = tree;
    worker->inode = inode_ref(inode);
    worker->caller = caller;
    worker->names = names;
    worker->holds = 1;
    list_init(&worker->partitions);
    list_init(&worker->shared.hunger);
    list_init(&worker->shared.held);
    list_init(&worker->reads);
    list_init(&worker->acks);
    list_init(&worker->commit_waits);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    worker->member = (struct client_member){
        .broker = tree->broker,
        .user = principal_user(caller),
        .group = slice_from(names, group.size),
        .topic = slice_from(names + group.size, topic.size),
        .assigned = assigned,
        .failed = member_failed,
        .ended = member_ended,
    };
    return worker;
}

enum error worker_open(struct tree *tree, struct open_file *file, enum worker_mode mode,
                       bool is_resumed, struct worker **ret_worker)
{
    struct client_membership former = {.id = SLICE_EMPTY};
    struct inode *inode = file->inode;
    struct worker *worker = worker_new(tree, inode, file->caller, inode_name(inode->parent->parent),
                                       inode_name(inode->parent));
    if (worker == NULL)
        return ERROR_OUT_OF_MEMORY;
    worker->topic_id = inode->topic_id;
    worker->mode = mode;
    worker->format = inode->class->format;
    enum error error =
        is_resumed ? worker_resume(worker, file->kernel_number, &former) : ERROR_NONE;
    if (!is_resumed && worker_queue_is_known(worker))
        error = worker_queue_join(worker, SLICE_EMPTY);
    if (error != ERROR_NONE) {
        worker_leave(worker);
        return error;
    }
    if (worker->shared.queue == NULL)
        client_member_resume(&worker->member, former);
    *ret_worker = worker;
    return ERROR_NONE;
}

void worker_leave(struct worker *worker)
{
    executor_timer_stop(tree_executor(worker->tree), &worker->timer);
    worker_current_drop(worker);
    worker_queue_leave(worker);
    while (!list_empty(&worker->partitions))
        partition_give_up(worker, container_of(worker->partitions.next, struct assigned, link));
    client_member_end(&worker->member, !worker->stays_member);
}

void worker_close(struct worker *worker)
{
    if (worker == NULL)
        return;
    worker->stays_member = worker->tree->closing && worker->file != 0;
    worker->is_closing = true;
    worker->file = 0;
    worker->polled = NULL;
    worker_offsets_go_on(worker); /* Commits the last confirmed records, and then leaves. */
}

bool worker_has_joined(const struct worker *worker)
{
    return client_member_is_settled(&worker->member) || worker_queue_is_known(worker);
}

bool worker_has_failed(const struct worker *worker)
{
    return worker->error != ERROR_NONE;
}

/* ---- the reader of `.tx` ---- */

enum error worker_open_tx(struct tree *tree, struct inode *inode, struct principal *caller,
                          struct slice group, const struct catalog_topic *topic, uint64_t file,
                          struct worker **ret_worker)
{
    struct worker *worker = worker_new(tree, inode, caller, group, slice_of(topic->name));
    if (worker == NULL)
        return ERROR_OUT_OF_MEMORY;
    worker->topic_id = topic->id;
    worker->mode = WORKER_TX;
    worker->format = &json_format;
    struct kept_work was = {.generation = -1};
    struct slice member_id =
        tree->kept == NULL ? SLICE_NULL
                           : kept_read(kept_left(tree->kept, KEPT_WORK, file), &was, sizeof was);
    client_member_resume(&worker->member,
                         (struct client_membership){member_id, (int32_t)was.generation});
    if (tree->kept != NULL)
        worker_keep(worker, file);
    *ret_worker = worker;
    return ERROR_NONE;
}

struct client_member *worker_member(struct worker *worker)
{
    return &worker->member;
}

bool worker_has_all(const struct worker *worker)
{
    return !worker->has_lost;
}

bool worker_take_done(struct worker *worker, int32_t *ret_partition, int64_t *ret_offset)
{
    worker_confirm(worker);
    list_each(struct assigned, partition, &worker->partitions, link) {
        if (!assigned_is_dirty(partition) || partition->sent == partition->confirmed)
            continue;
        partition->sent = partition->confirmed;
        *ret_partition = partition->consumer.partition;
        *ret_offset = partition->sent;
        return true;
    }
    return false;
}

int32_t worker_commit_epoch(const struct worker *worker, int32_t index)
{
    const struct assigned *partition = worker_partition_find(worker, index);
    return partition == NULL ? -1 : assigned_epoch(partition);
}

void worker_committed(struct worker *worker)
{
    list_each(struct assigned, partition, &worker->partitions, link)
        if (partition->committed < partition->sent)
            partition->committed = partition->sent;
}

void worker_go_back(struct worker *worker)
{
    struct list before;
    list_move(&worker->partitions, &before);
    list_each_safe(struct assigned, partition, &before, link) {
        (void)worker_partition_add(worker, partition->consumer.partition);
        partition_give_up(worker, partition);
    }
    worker_current_drop(worker);
    worker->has_lost = false;
    worker->must_seek = true;
    worker_offsets_go_on(worker);
}

size_t worker_held_bytes(const struct worker *worker)
{
    size_t size =
        sizeof *worker + (worker->current.record == NULL ? 0 : worker->current.record->size);
    list_each(const struct assigned, partition, &worker->partitions, link)
        size += sizeof *partition + client_consumer_held_bytes(&partition->consumer);
    list_each(struct client_delivery, delivery, &worker->shared.held, link) {
        const struct record *record = &delivery->record;
        size += record->key.size + record->value.size + record->headers.size;
    }
    return size;
}
