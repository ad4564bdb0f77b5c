/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the reads at one point of a partition take the answer of one fetch. Followers are woken
 * together, and would all ask for the same record. No answer is kept for later reads. */
#include "fs/sources/leader.h"

static struct fetch_key key_of(const struct source *source, const struct source_point *at)
{
    return (struct fetch_key){source->topic_id, source->index, at->anchor.offset, at->text};
}

/* The request for a position that was sought also names the start of its file. */
static bool may_share(const struct source_read *read)
{
    return read->only_reads_batches && !read->at.is_sought;
}

void shared_fetch_offer(struct fetch *fetch, const struct source_read *read)
{
    struct fetch *other;
    struct sources *sources = read->tree->sources;
    if (!may_share(read))
        return;
    fetch->key = key_of(fetch->source, &fetch->at);
    HASH_FIND(hh, sources->offered, &fetch->key, sizeof fetch->key, other);
    if (other == NULL) /* Without memory it is not shared. */
        HASH_ADD(hh, sources->offered, key, sizeof fetch->key, fetch);
}

void shared_fetch_withdraw(struct fetch *fetch)
{
    if (fetch->hh.tbl != NULL)
        HASH_DEL(fetch->source->tree->sources->offered, fetch);
    fetch->hh.tbl = NULL;
}

/* The leader checks the user of the request. Another is checked here, as for a replica's records.
 */
static bool may_have_answer(const struct source_read *read, const struct fetch *fetch)
{
    if (tree_can(read->tree)->checks_rights)
        return guard_allows(read->tree, read->caller, read->cursor->source->inode, NEED_READ);
    return slice_equals(principal_user(read->caller), fetch->request.user);
}

/* A former leader may still answer with records that the log has lost. */
static bool asks_present_leader(const struct fetch *fetch)
{
    const struct source *source = fetch->source;
    const struct remote_partition *known =
        remote_find(source->tree, &source->topic_id, source->index);
    return fetch->number > 0 && known != NULL && known->epoch == fetch->known.epoch &&
           known->era == fetch->known.era;
}

/* The read's own attempt names the failure. */
static void deadline_due(struct timer *timer)
{
    struct source_read *read = container_of(timer, struct source_read, repeat_timer);
    shared_fetch_leave(read);
    read->fetches_alone = true;
    source_read_attempt(read);
}

bool shared_fetch_join(struct source_read *read)
{
    struct fetch *fetch;
    const struct fetch_key key = key_of(read->cursor->source, &read->at);
    if (!may_share(read) || read->fetches_alone)
        return false;
    HASH_FIND(hh, read->tree->sources->offered, &key, sizeof key, fetch);
    if (fetch == NULL || fetch->max_bytes < read->least_bytes || !asks_present_leader(fetch) ||
        !may_have_answer(read, fetch))
        return false;
    read->has_joined = true;
    list_push(&fetch->joined, &read->joined_link);
    read->repeat_timer.fire = deadline_due;
    executor_timer_start(tree_executor(read->tree), &read->repeat_timer, source_read_left_ms(read));
    return true;
}

void shared_fetch_leave(struct source_read *read)
{
    if (!read->has_joined)
        return;
    read->has_joined = false;
    list_remove(&read->joined_link);
    executor_timer_stop(tree_executor(read->tree), &read->repeat_timer);
}

bool shared_fetch_answers(const struct fetch *fetch, const struct source_read *read)
{
    return fetch->records.size > 0 || fetch->number > read->fetches_before;
}
