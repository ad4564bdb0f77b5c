/* SPDX-License-Identifier: Apache-2.0 */
/* Takes over groups, one partition and one page at a time:
 *
 *   look -> ask the old partition's leader -> store each group -> ask for those behind them
 *     ^                                '--none--> propose the note -> the partition is complete
 *
 * After a failure another partition has its turn, and this one begins again: until its note is
 * there nobody else changes these groups. */
#include "client/group_moves.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "handle/ask/request.h"
#include "handle/groups/group_moves.h"
#include "wire/api_group_takeover.h"

enum { MOVES_RETRY_MS = 100, MOVES_ASK_TIMEOUT_MS = 5000 };

struct group_moves {
    struct broker *broker;
    struct catalog_watcher watcher;
    struct timer timer;
    enum group_rule rule; /* In force when last looked. */
    int32_t partition;    /* That takes over; -1: none. */
    bool goes_on;         /* With this partition. Otherwise with the next that has to. */
    char *after;          /* Groups up to this id are stored; NULL: none yet. */
    size_t after_size;
    struct arena page; /* The commits of one answer. */
    uint32_t pending;  /* Commits under way, and a hold of our own. */
    bool failed;       /* One of them. */
    struct slice last; /* The page's last group. */
    struct client_request request;
    struct catalog_proposal proposal;
    bool proposing, stopped;
};

struct move {
    struct group_commit commit;
    struct group_moves *moves;
};

static void look_in(struct group_moves *moves, int64_t delay_ms)
{
    if (!moves->stopped)
        executor_timer_start(moves->broker->executor, &moves->timer, delay_ms);
}

/* The same again, or the next one from its beginning. */
static int32_t choose(struct group_moves *moves)
{
    int32_t behind = moves->goes_on ? moves->partition - 1 : moves->partition;
    int32_t partition = group_coordinator_incomplete(moves->broker->groups, behind);
    if (!moves->goes_on || partition != moves->partition) {
        memory_free(moves->after);
        moves->after = NULL;
    }
    moves->goes_on = false;
    moves->partition = partition;
    return partition;
}

/* ---- the note that a partition has taken over everything ---- */

static bool is_noted(const struct group_moves *moves, int32_t partition)
{
    char name[CATALOG_GROUPS_NOTE_BYTES];
    return catalog_feature_level(moves->broker->catalog, catalog_groups_note(partition, name)) > 0;
}

static void noted(struct catalog_proposal *proposal)
{
    struct group_moves *moves = container_of(proposal, struct group_moves, proposal);
    bool done = proposal->outcome.error == ERROR_NONE;
    moves->proposing = false;
    if (done && !moves->stopped)
        group_coordinator_complete(moves->broker->groups, moves->partition);
    look_in(moves, done ? 0 : MOVES_RETRY_MS);
}

static void propose_note(struct group_moves *moves)
{
    char name[CATALOG_GROUPS_NOTE_BYTES];
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = catalog_groups_note(moves->partition, name),
                                      .feature_level = 1};
    moves->proposing = true;
    moves->proposal.done = noted;
    catalog_propose(moves->broker->catalog, &command, &moves->proposal);
}

/* ---- storing a page ---- */

static void page_end(struct group_moves *moves, bool stored)
{
    char *after = stored ? memory_copy_text(moves->last.data, moves->last.size) : NULL;
    if (after != NULL) {
        memory_free(moves->after);
        moves->after = after;
        moves->after_size = moves->last.size;
    }
    moves->goes_on = after != NULL;
    arena_reset(&moves->page);
    client_request_done(&moves->request);
    look_in(moves, after != NULL ? 0 : MOVES_RETRY_MS);
}

static void release(struct group_moves *moves)
{
    ASSERT(moves->pending > 0);
    if (--moves->pending == 0)
        page_end(moves, !moves->failed);
}

static void stored(struct group_commit *commit)
{
    struct group_moves *moves = container_of(commit, struct move, commit)->moves;
    moves->failed = moves->failed || commit->error != ERROR_NONE;
    for (uint32_t i = 0; i < commit->offset_count; i++)
        moves->failed = moves->failed || commit->offsets[i].error != ERROR_NONE;
    release(moves);
}

/* Without offsets it makes the group. */
static void store(struct group_moves *moves, struct slice group_id, struct group_offset *offsets,
                  uint32_t count)
{
    struct move *move = arena_new(&moves->page, sizeof *move);
    *move = (struct move){.moves = moves,
                          .commit = {.group_id = group_id,
                                     .member_id = SLICE_EMPTY,
                                     .generation_id = -1,
                                     .offsets = offsets,
                                     .offset_count = count,
                                     .taken_over = true,
                                     .done = stored}};
    moves->pending++;
    group_commit_start(moves->broker->groups, &move->commit);
}

static void store_group(struct group_moves *moves,
                        const struct group_takeover_response_leaving_group *group)
{
    struct group_offset *offsets =
        arena_allocate_array(&moves->page, group->offsets_count, sizeof *offsets);
    uint32_t count = 0;
    if (offsets == NULL) {
        moves->failed = true;
        return;
    }
    for (uint32_t i = 0; i < group->offsets_count; i++) {
        const struct group_takeover_response_leaving_offset *offset = &group->offsets[i];
        if (catalog_held_find_directory(moves->broker->catalog, offset->topic) == NULL)
            continue; /* Deleted since. */
        offsets[count++] = (struct group_offset){.topic = offset->topic,
                                                 .partition = offset->partition,
                                                 .offset = offset->offset,
                                                 .leader_epoch = offset->leader_epoch,
                                                 .metadata = offset->metadata};
    }
    if (group->made)
        store(moves, group->group_id, NULL, 0);
    if (count > 0)
        store(moves, group->group_id, offsets, count);
}

static void take(struct client_request *request)
{
    struct group_moves *moves = container_of(request, struct group_moves, request);
    const struct group_takeover_response *response = request->response;
    if (moves->stopped || request->error != ERROR_NONE) {
        page_end(moves, false);
        return;
    }
    if (response->groups_count == 0) {
        arena_reset(&moves->page);
        client_request_done(&moves->request);
        propose_note(moves);
        return;
    }
    moves->last = response->groups[response->groups_count - 1].group_id;
    moves->failed = false;
    moves->pending = 1;
    for (uint32_t i = 0; i < response->groups_count; i++)
        store_group(moves, &response->groups[i]);
    release(moves);
}

/* ---- asking ---- */

static enum error takeover_error(struct client_request *request)
{
    const struct group_takeover_response *response = request->response;
    return error_from_kafka(response->error_code);
}

static void ask(struct group_moves *moves)
{
    struct client_request *request = &moves->request;
    const struct catalog_topic *topic =
        catalog_topic_find(moves->broker->catalog, slice_of("__consumer_offsets"));
    int32_t before =
        topic == NULL ? -1 : group_partition_before(moves->partition, topic->partition_count);
    if (before == moves->partition) {
        propose_note(moves); /* It exchanges groups with none. */
        return;
    }
    if (topic == NULL) {
        page_end(moves, false);
        return;
    }
    client_request_init(request, moves->broker, SLICE_NULL, API_GROUP_TAKEOVER, 0);
    struct group_takeover_request *body = request->body;
    body->partition = before;
    body->after = moves->after == NULL ? SLICE_EMPTY : slice_from(moves->after, moves->after_size);
    request->target = client_to_leader(topic->id, before);
    request->error_of = takeover_error;
    request->should_retry = client_never_retry; /* Another partition has its turn first. */
    request->done = take;
    client_request_start(request, MOVES_ASK_TIMEOUT_MS);
}

static void look(struct timer *timer)
{
    struct group_moves *moves = container_of(timer, struct group_moves, timer);
    struct group_coordinator *groups = moves->broker->groups;
    if (moves->request.is_running || moves->proposing || moves->pending > 0)
        return; /* Its end looks again. */
    moves->rule = group_rule_of(moves->broker);
    if (!group_coordinator_change_over(groups)) {
        look_in(moves, MOVES_RETRY_MS);
        return;
    }
    if (moves->rule != GROUP_RULE_MOVING)
        return;
    int32_t partition = choose(moves);
    if (partition < 0) {
        look_in(moves, MOVES_RETRY_MS); /* Leaderships come. */
    } else if (is_noted(moves, partition)) {
        group_coordinator_complete(groups, partition);
        look_in(moves, 0);
    } else {
        ask(moves);
    }
}

/* Inside apply nothing is loaded or asked: the timer does it. */
static void applied(struct catalog_watcher *watcher, int64_t index)
{
    struct group_moves *moves = container_of(watcher, struct group_moves, watcher);
    (void)index;
    if (group_rule_of(moves->broker) != moves->rule)
        look_in(moves, 0);
}

/* ---- life ---- */

struct group_moves *group_moves_new(struct broker *broker)
{
    struct group_moves *moves = memory_new(sizeof *moves);
    moves->broker = broker;
    moves->partition = -1;
    arena_init(&moves->page, REQUEST_ARENA_BYTES_MAX);
    moves->timer.fire = look;
    moves->watcher.applied = applied;
    catalog_watch(broker->catalog, &moves->watcher);
    look_in(moves, 0);
    return moves;
}

void group_moves_stop(struct group_moves *moves)
{
    if (moves == NULL || moves->stopped)
        return;
    moves->stopped = true;
    catalog_unwatch(moves->broker->catalog, &moves->watcher);
    executor_timer_stop(moves->broker->executor, &moves->timer);
    client_request_cancel(&moves->request);
}

bool group_moves_idle(const struct group_moves *moves)
{
    return moves == NULL || !(moves->request.is_running || moves->proposing || moves->pending > 0);
}

void group_moves_free(struct group_moves *moves)
{
    if (moves == NULL)
        return;
    memory_free(moves->after);
    arena_done(&moves->page);
    client_request_done(&moves->request);
    memory_free(moves);
}
