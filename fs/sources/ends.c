/* SPDX-License-Identifier: Apache-2.0 */
/* A watch is in one state at a time: its timer runs, it waits for a replica or a Fetch, it is in a
 * list, or it is being asked for. */
#include "fs/sources/ends.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "client/stats.h"
#include "fs/sources/rows.h"

enum {
    QUICK_REST_MS = 20,
    QUICK_PER_MS = 2, /* With many busy partitions each rests longer, to keep to this rate. */
    SLOW_REST_MS = 1000,
    SLOW_REST_MS_EACH = 5,
    REST_MS_MAX = 4000,
    RETRY_MS = 1000,
    /* Most files are closed again sooner, and so cost no request. */
    FIRST_FETCH_MS = 50,
    FIRST_FETCH_SLOW_LINK_MS = 500,
    FETCH_WAIT_MS = 10000,
    POLL_MS = 2000,
    POLL_PARTITIONS_MAX = 1024,
    ASK_MS = 2000,
};

/* It outlives a watch that is stopped. The tree waits for it as for an operation. */
struct asking {
    struct tree *tree;
    struct list watches;
    struct client_stats stats;
};

static void look_due(struct timer *timer);

static void look_after(struct end_watch *watch, int64_t delay_ms)
{
    watch->timer.fire = look_due;
    executor_timer_start(tree_executor(watch->ends->tree), &watch->timer, delay_ms);
}

static void rest(struct end_watch *watch)
{
    int64_t others = watch->ends->resting[watch->pace]++;
    int64_t rest_ms = watch->pace == PACE_QUICK ? QUICK_REST_MS + others / QUICK_PER_MS
                                                : SLOW_REST_MS + others * SLOW_REST_MS_EACH;
    watch->is_resting = true;
    look_after(watch, rest_ms < REST_MS_MAX ? rest_ms : REST_MS_MAX);
}

/* True: the end has moved, and the watch rests. An end that goes back counts too, since readers
 * have to learn of a cut log. */
static bool end_note(struct end_watch *watch, int64_t offset)
{
    bool has_moved = watch->offset >= 0 && offset != watch->offset;
    if (has_moved) {
        /* A program that is woken looks once, and must not get a remembered size. */
        remote_forget_age(watch->ends->tree, &watch->topic_id, watch->index);
        watch->grown(watch);
        rest(watch);
    }
    watch->offset = offset;
    return has_moved;
}

static void state_leave(struct end_watch *watch)
{
    struct tree *tree = watch->ends->tree;
    executor_timer_stop(tree_executor(tree), &watch->timer);
    watch->ends->resting[watch->pace] -= watch->is_resting;
    watch->is_resting = false;
    partition_wait_remove(&watch->wait);
    partition_unref(watch->replica);
    watch->replica = NULL;
    list_remove(&watch->link);
    if (watch->asking != NULL && list_empty(&watch->asking->watches))
        client_stats_cancel(&watch->asking->stats);
    watch->asking = NULL;
    leader_watch_stop(tree, &watch->at_leader);
}

/* ---- asking leaders ---- */

static void ask_in_turn(struct end_watch *watch)
{
    struct ends *ends = watch->ends;
    list_push(&ends->polled, &watch->link);
    if (!timer_running(&ends->poll_timer))
        executor_timer_start(tree_executor(ends->tree), &ends->poll_timer, POLL_MS);
}

static void ask_now(struct timer *timer)
{
    struct end_watch *watch = container_of(timer, struct end_watch, timer);
    list_push(&watch->ends->fresh, &watch->link);
    if (!timer_running(&watch->ends->fresh_timer))
        executor_next_turn(tree_executor(watch->ends->tree), &watch->ends->fresh_timer);
}

static void ask_again(struct end_watch *watch)
{
    watch->timer.fire = ask_now;
    if (watch->pace == PACE_QUICK)
        executor_timer_start(tree_executor(watch->ends->tree), &watch->timer, RETRY_MS);
    else
        ask_in_turn(watch);
}

static void answer_take(struct end_watch *watch,
                        const struct text_stat_response_partition_answer *answer)
{
    /* A record may have come between the start of the watch and its first answer. */
    if (watch->offset < 0 &&
        (watch->pace == PACE_QUICK || answer->max_timestamp >= watch->begun_ms))
        watch->offset = 0;
    if (!end_note(watch, tree_end_offset(watch->ends->tree, answer->high_watermark,
                                         answer->last_stable_offset)))
        look_after(watch, 0);
}

static void asking_ended(void *context)
{
    struct asking *asking = context;
    struct tree *tree = asking->tree;
    for (struct list *link; (link = list_take(&asking->watches)) != NULL;) {
        struct end_watch *watch = container_of(link, struct end_watch, link);
        const struct client_stat *stat = &asking->stats.each[watch->asked_at];
        watch->asking = NULL;
        if (stat->answer != NULL)
            answer_take(watch, stat->answer);
        else
            ask_again(watch);
    }
    client_stats_done(&asking->stats);
    memory_free(asking);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

/* Takes the first watches of the list. Without memory they stay there. */
static void asking_start(struct tree *tree, struct list *watches, uint32_t most)
{
    uint32_t count = 0;
    for (struct list *link = watches->next; link != watches && count < most; link = link->next)
        count++;
    if (count == 0)
        return;
    struct asking *asking = memory_new(sizeof *asking);
    if (client_stats_init(&asking->stats, tree->broker, SLICE_NULL, count) != ERROR_NONE) {
        client_stats_done(&asking->stats);
        memory_free(asking);
        return;
    }
    asking->tree = tree;
    list_init(&asking->watches);
    for (uint32_t i = 0; i < count; i++) {
        struct end_watch *watch = container_of(list_take(watches), struct end_watch, link);
        list_push(&asking->watches, &watch->link);
        executor_timer_stop(tree_executor(tree), &watch->timer); /* See end_watch_pace. */
        watch->asking = asking;
        watch->asked_at = i;
        asking->stats.each[i].topic_id = watch->topic_id;
        asking->stats.each[i].index = watch->index;
    }
    asking->stats.read_uncommitted = tree->options.read_uncommitted;
    asking->stats.limits_own_disk = true;
    asking->stats.done = asking_ended;
    asking->stats.context = asking;
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    client_stats_start(&asking->stats, tree_answer_wait_ms(tree, ASK_MS));
}

static void fresh_due(struct timer *timer)
{
    struct ends *ends = container_of(timer, struct ends, fresh_timer);
    asking_start(ends->tree, &ends->fresh, UINT32_MAX);
    if (!list_empty(&ends->fresh))
        executor_timer_start(tree_executor(ends->tree), timer, RETRY_MS);
}

static void poll_due(struct timer *timer)
{
    struct ends *ends = container_of(timer, struct ends, poll_timer);
    asking_start(ends->tree, &ends->polled, POLL_PARTITIONS_MAX);
    if (!list_empty(&ends->polled))
        executor_timer_start(tree_executor(ends->tree), timer, POLL_MS);
}

/* ---- waiting at a leader ---- */

/* The end is -1 after a failure. The log may have been cut, so the leader is asked for its end. */
static void leader_woken(struct foreign_watch *wanted)
{
    struct end_watch *watch = container_of(wanted, struct end_watch, at_leader.wanted);
    if (wanted->end_offset < 0)
        ask_again(watch);
    else if (!end_note(watch, wanted->end_offset))
        look_after(watch, QUICK_REST_MS);
}

static void leader_watch_begin(struct end_watch *watch)
{
    watch->at_leader.wanted = (struct foreign_watch){.topic_id = watch->topic_id,
                                                     .partition = watch->index,
                                                     .offset = watch->offset,
                                                     .woken = leader_woken};
    if (leader_watch_start(watch->ends->tree, &watch->at_leader, FETCH_WAIT_MS) != ERROR_NONE)
        ask_again(watch);
}

/* ---- a replica here ---- */

/* Whether the files of the partition are read from this node's replica. */
static bool is_here(const struct end_watch *watch, struct source *ret_source)
{
    struct tree *tree = watch->ends->tree;
    source_glance(ret_source, tree, &watch->topic_id, watch->index);
    return ret_source->replica != NULL && !replica_is_passed_over(tree, ret_source->replica, false);
}

/* -1: not known now. */
static int64_t replica_end(const struct source *source)
{
    struct partition_glance glance;
    partition_glance(source->replica, &glance);
    return glance.size_bytes > 0 ? source_figure(source, FIGURE_END_OFFSET) : glance.high_watermark;
}

static void replica_woken(struct task *task)
{
    struct end_watch *watch = container_of(task, struct end_watch, wait.task);
    watch->wait.posted = false;
    look_due(&watch->timer);
}

static void replica_look(struct end_watch *watch, const struct source *source)
{
    int64_t offset = replica_end(source);
    if (offset >= 0 && end_note(watch, offset))
        return;
    watch->replica = partition_ref(source->replica);
    partition_wait_add(watch->replica, &watch->wait);
    if (offset < 0)
        look_after(watch, watch->pace == PACE_QUICK ? REPEAT_PAUSE_MS : RETRY_MS);
    if (watch->offset < 0)
        watch->offset = 0; /* New records could not be told from old ones later. */
}

/* ---- life ---- */

/* True: the partition has another leader epoch than at the last call. */
static bool leader_note(struct end_watch *watch)
{
    struct catalog_partition partition;
    const struct catalog *catalog = watch->ends->tree->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, &watch->topic_id);
    int32_t before = watch->leader_epoch;
    if (catalog_partition_find(catalog, topic, watch->index, &partition))
        watch->leader_epoch = partition.leader_epoch;
    return watch->offset >= 0 && watch->leader_epoch != before;
}

/* A program that the old leader's end has woken may have read from the new leader, before that one
 * knew the end. So the new leader's end counts as growth. */
static void ask_anew(struct end_watch *watch)
{
    watch->offset = 0;
    ask_now(&watch->timer);
}

static void look_due(struct timer *timer)
{
    struct source source;
    struct end_watch *watch = container_of(timer, struct end_watch, timer);
    state_leave(watch);
    if (catalog_topic_find_id(watch->ends->tree->broker->catalog, &watch->topic_id) == NULL)
        return;
    bool has_new_leader = leader_note(watch);
    if (is_here(watch, &source))
        replica_look(watch, &source);
    else if (has_new_leader && watch->pace == PACE_QUICK)
        ask_anew(watch);
    else if (watch->offset < 0)
        ask_now(timer);
    else if (watch->pace == PACE_QUICK)
        leader_watch_begin(watch);
    else
        ask_in_turn(watch);
}

void end_watch_pace(struct end_watch *watch, enum end_pace pace)
{
    struct source source;
    struct tree *tree = watch->ends->tree;
    if (pace == watch->pace)
        return;
    if (watch->pace == PACE_NONE) {
        list_init(&watch->link);
        list_init(&watch->wait.link);
        list_init(&watch->wait.task.link);
        watch->wait.task.run = replica_woken;
        watch->begun_ms = executor_wall_clock_ms(tree_executor(tree));
    }
    /* These states serve both paces. A program that opens the file again and again must neither
     * wake a thread each time, nor put the next look off for ever. */
    bool goes_on = watch->replica != NULL || watch->asking != NULL ||
                   (timer_running(&watch->timer) && !watch->is_resting);
    bool was_polled = watch->pace == PACE_SLOW && !list_empty(&watch->link);
    if (pace == PACE_NONE || !(goes_on || was_polled))
        state_leave(watch);
    watch->pace = pace;
    if (pace == PACE_NONE) {
        watch->offset = -1;
    } else if (goes_on) {
        return;
    } else if (is_here(watch, &source)) {
        if (watch->offset < 0)
            watch->offset = replica_end(&source);
        look_after(watch, 0);
    } else {
        int64_t first_ms =
            tree_can(tree)->has_fast_link ? FIRST_FETCH_MS : FIRST_FETCH_SLOW_LINK_MS;
        look_after(watch, pace == PACE_QUICK ? first_ms : 0);
    }
}

void end_watch_renew(struct end_watch *watch)
{
    if (watch->pace == PACE_NONE || watch->is_resting)
        return;
    state_leave(watch);
    look_after(watch, 0);
}

void ends_init(struct ends *ends, struct tree *tree)
{
    *ends = (struct ends){.tree = tree, .fresh_timer.fire = fresh_due, .poll_timer.fire = poll_due};
    list_init(&ends->fresh);
    list_init(&ends->polled);
}

void ends_done(struct ends *ends)
{
    ASSERT(list_empty(&ends->fresh) && list_empty(&ends->polled));
    executor_timer_stop(tree_executor(ends->tree), &ends->fresh_timer);
    executor_timer_stop(tree_executor(ends->tree), &ends->poll_timer);
}
