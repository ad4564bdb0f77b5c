/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the reader of each record, and waits until the outcomes are stored. */
#include "fs/kinds/work/acks.h"

#include "base/memory.h"
#include "wire/user.h"

#include <inttypes.h>
#include <stdio.h>

enum { ID_DIGITS_MAX = 18 };

struct ack_wait {
    struct list link;
    struct commit_wait commit;
    struct acks *acks;
};

/* ---- the result ---- */

void acks_begin(struct acks *acks)
{
    list_init(&acks->waits);
    acks->holds = 1;
}

void acks_release(struct acks *acks)
{
    if (--acks->holds == 0)
        acks->done(acks);
}

void acks_cancel(struct acks *acks)
{
    acks->holds++;
    for (struct list *link; (link = list_take(&acks->waits)) != NULL;) {
        struct ack_wait *wait = container_of(link, struct ack_wait, link);
        list_remove(&wait->commit.link);
        memory_free(wait);
    }
}

bool acks_fail(struct acks *acks, enum error error)
{
    if (acks->error != ERROR_NONE)
        return false;
    acks->error = error;
    return true;
}

static void wait_over(struct commit_wait *commit, enum error error)
{
    struct ack_wait *wait = container_of(commit, struct ack_wait, commit);
    struct acks *acks = wait->acks;
    char text[REASON_BYTES];
    const char *reason = worker_commit_explain(acks->tree, commit, error, text);
    if (error != ERROR_NONE && acks_fail(acks, error) && reason != NULL)
        (void)snprintf(acks->reason, sizeof acks->reason, "%.255s", reason);
    list_remove(&wait->link);
    memory_free(wait);
    acks_release(acks);
}

static void wait_add(struct acks *acks, struct worker *worker, struct commit_wait commit)
{
    struct ack_wait *wait = memory_new(sizeof *wait);
    wait->acks = acks;
    wait->commit = commit;
    wait->commit.done = wait_over;
    acks->holds++;
    list_push(&acks->waits, &wait->link);
    worker_await_commit(worker, &wait->commit);
}

static void ack_wait_add(struct acks *acks, struct worker *worker, const struct assigned *partition)
{
    list_each(struct ack_wait, ack_wait, &acks->waits, link) {
        struct commit_wait *commit = &ack_wait->commit;
        if (commit->partition == partition) {
            commit->offset = partition->confirmed;
            return;
        }
    }
    wait_add(acks, worker,
             (struct commit_wait){.partition = partition, .offset = partition->confirmed});
}

static void ack_settle(struct acks *acks, struct worker *worker, struct client_delivery *delivery,
                       struct verdict verdict)
{
    const char *refusal =
        delivery->outcome == CLIENT_RENEW ? worker_queue_decide(worker, delivery, verdict) : NULL;
    if (refusal != NULL) {
        if (acks_fail(acks, ERROR_INVALID_REQUEST))
            (void)snprintf(acks->reason, sizeof acks->reason, "%s", refusal);
        return;
    }
    if (delivery->outcome == verdict.outcome && delivery->has_delay == verdict.has_delay)
        wait_add(acks, worker, (struct commit_wait){.delivery = delivery});
    else if (acks_fail(acks, ERROR_STALE))
        (void)snprintf(acks->reason, sizeof acks->reason,
                       "an earlier line has settled %" PRId32 ":%" PRId64 " in another way",
                       delivery->partition, delivery->offset);
}

/* ---- lines ---- */

/* Takes a number off the front. */
static bool number_take(struct slice *text, int64_t *ret_number)
{
    size_t size = 0;
    *ret_number = 0;
    for (; size < text->size && size < ID_DIGITS_MAX; size++) {
        if (text->data[size] < '0' || text->data[size] > '9')
            break;
        *ret_number = *ret_number * 10 + (text->data[size] - '0');
    }
    *text = slice_from(text->data + size, text->size - size);
    return size > 0;
}

static bool id_parse(struct slice text, struct record_id *ret_id)
{
    int64_t partition;
    if (!number_take(&text, &partition) || partition > INT32_MAX || text.size == 0 ||
        text.data[0] != ':')
        return false;
    ret_id->partition = (int32_t)partition;
    text = slice_from(text.data + 1, text.size - 1);
    return number_take(&text, &ret_id->offset) && text.size == 0;
}

bool ack_line_parse(struct slice text, struct verdict *ret_verdict, struct record_id *ret_id)
{
    *ret_verdict = verdict_take(&text);
    if (ret_verdict->outcome == CLIENT_RENEW)
        ret_verdict->outcome = CLIENT_ACCEPT;
    return id_parse(text, ret_id);
}

struct worker *acks_reader(const struct acks *acks, const struct open_file *file)
{
    struct worker *worker = queue_file_worker(file);
    if (worker == NULL || !uuid_equals(&worker->topic_id, &acks->topic_id) ||
        !slice_equals(worker->member.group, acks->group))
        return NULL;
    /* A stream's reader may hand its records to workers with other logins at the same node. */
    if (!acks->is_relayed && !worker->limit.is_set)
        return worker;
    bool is_own =
        slice_equals(user_split(worker->member.user).principal, user_split(acks->user).principal);
    return is_own ? worker : NULL;
}

/* The reader that holds the record, or else one that knows it to be done. */
static struct worker *reader_find(const struct acks *acks, struct record_id id)
{
    struct worker *found = NULL;
    list_each(struct open_file, file, &acks->tree->open_files, link) {
        struct worker *worker = acks_reader(acks, file);
        if (worker == NULL)
            continue;
        worker_retry(worker);
        enum claim_state state = worker_claim_state(worker, id);
        if (state == CLAIM_HELD)
            return worker;
        if (state == CLAIM_ACKNOWLEDGED)
            found = worker;
    }
    return found;
}

static bool verdict_fits(struct acks *acks, const struct worker *worker, struct verdict verdict)
{
    if (worker->shared.queue != NULL || verdict.outcome == CLIENT_ACCEPT)
        return true;
    if (acks_fail(acks, ERROR_INVALID_REQUEST))
        (void)snprintf(acks->reason, sizeof acks->reason,
                       "release and reject need a share group: see .type in the group's directory");
    return false;
}

bool acks_check(struct acks *acks, struct record_id id, struct verdict verdict)
{
    const struct worker *worker = reader_find(acks, id);
    if (worker != NULL)
        (void)verdict_fits(acks, worker, verdict);
    return worker != NULL;
}

bool acks_hold_longer_id(const struct acks *acks, struct record_id id)
{
    list_each(struct open_file, file, &acks->tree->open_files, link) {
        const struct worker *worker = acks_reader(acks, file);
        if (worker != NULL && worker_holds_longer_id(worker, id))
            return true;
    }
    return false;
}

bool acks_apply(struct acks *acks, struct record_id id, struct verdict verdict)
{
    struct worker *worker = reader_find(acks, id);
    if (worker == NULL)
        return false;
    if (worker->shared.queue != NULL)
        ack_settle(acks, worker, worker_queue_find(worker, id), verdict);
    else if (verdict_fits(acks, worker, verdict))
        ack_wait_add(acks, worker, worker_acknowledge(worker, id));
    return true;
}
