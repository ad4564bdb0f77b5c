/* SPDX-License-Identifier: Apache-2.0 */
/* A node without room on its disk gives its partitions to the others, and takes part again by
 * itself.
 *
 *   has room --little is left, or a write was refused--> full: its replicas take no records,
 *      ^                                                 NODE_SHUTDOWN: others lead
 *      |                                                                |
 *      '---- registers again <--- room, and no refusal for a while -----'
 *
 * NODE_SHUTDOWN is the command of a node that stops: one command moves all its leaderships, and
 * leaves it the partitions that nobody else can lead. The space that is left is for the metadata
 * log: without it the node would not learn who leads. A cluster of one node has nobody to give
 * anything to: it writes until the disk refuses.
 *
 * A node whose disk takes no write at all leaves in the same way. With any other sickness it hands
 * over only the controller here, and each partition decides for itself (partition/step_back.h). */
#include "base/assertion.h"
#include "base/report.h"
#include "catalog/roles.h"
#include "daemon/core.h"
#include "handle/cluster/cluster_view.h"
#include "handle/links/bad_links.h"
#include "log/set_aside.h"

#include <string.h>

enum {
    LOOK_IDLE_MS = 5000, /* Of a node that is alone and well. */
    LOOK_SOON_MS = 20,
    /* A quota cannot be asked about: the next write shows whether there is room. */
    REFUSED_REST_MS = 5000,
};

/* ---- the partitions ---- */

/* Whether the node could take something over. */
static bool has_room(const struct core *core, const struct catalog_node *node)
{
    struct cluster_node_view view;
    return node != NULL && node->id != core->options.node_id && !node->fenced &&
           !node->shutting_down && cluster_view_node(core->broker.cluster_view, node->id, &view) &&
           view.disk != DISK_FULL;
}

static bool some_broker_has_room(const struct core *core)
{
    catalog_for_nodes(node, core->options.catalog)
        if (roles_is_broker(core->options.catalog, node->id) && has_room(core, node))
            return true;
    return false;
}

/* After a refusal the next look tries again. */
static void left(struct catalog_proposal *proposal)
{
    struct core_disk *disk = container_of(proposal, struct core_disk, proposal);
    disk->proposing = false;
    disk->stuck = proposal->outcome.error != ERROR_NONE;
}

static void leave(struct core *core)
{
    struct core_disk *disk = &core->disk;
    if (disk->proposing || disk->transferring || !some_broker_has_room(core))
        return;
    struct catalog_command command = {.kind = CATALOG_NODE_SHUTDOWN,
                                      .node_id = core->options.node_id,
                                      .node_epoch = core->node_epoch};
    disk->proposing = true;
    disk->proposal = (struct catalog_proposal){.done = left};
    catalog_propose(core->options.catalog, &command, &disk->proposal);
}

/* ---- the quorum ---- */

static void transferred(struct quorum_change *change)
{
    struct core_disk *disk = container_of(change, struct core_disk, transfer);
    disk->transferring = false;
    disk->stuck = false;
    struct core *core = container_of(disk, struct core, disk);
    if (change->error == ERROR_NONE && core_disk_fails(core))
        core_disk_look_soon(core);
}

/* Whether the member is another voter that is up and not sick. */
static bool is_well_voter(const struct core *core, const struct quorum_member *member)
{
    const struct catalog_node *node = catalog_node_find(core->options.catalog, member->node_id);
    return member->role == QUORUM_VOTER && node != NULL && node->id != core->options.node_id &&
           !node->fenced &&
           !verdict_is_grave(verdict_of(core->broker.cluster_view, node->id).cause);
}

/* A sick node may be unable to store its vote in time. If its successor needed that vote, a
 * handover would leave the cluster without any controller. */
static bool others_can_elect(const struct core *core)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(core->options.quorum, members, QUORUM_MEMBERS_MAX);
    uint32_t voters = 0, well = 0;
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        voters += members[i].role == QUORUM_VOTER;
        /* If this node's links are bad, it may have fenced a voter that the others reach. */
        well += is_well_voter(core, &members[i]) ||
                (members[i].role == QUORUM_VOTER &&
                 core->verdict.diagnosis.verdict.cause == VERDICT_NETWORK &&
                 members[i].node_id != core->options.node_id &&
                 bad_links_node_runs(core->broker.cluster_view, members[i].node_id));
    }
    return 2 * well > voters;
}

/* Returns -1 if no voter can take over. The last choice comes last, since it may have failed. */
static int32_t successor_choose(const struct core *core)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(core->options.quorum, members, QUORUM_MEMBERS_MAX);
    int32_t last_id = core->disk.transfer.done == NULL ? -1 : core->disk.transfer.node_id;
    int32_t chosen_id = -1;
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        if ((chosen_id < 0 || chosen_id == last_id) && is_well_voter(core, &members[i]) &&
            has_room(core, catalog_node_find(core->options.catalog, members[i].node_id)))
            chosen_id = members[i].node_id;
    }
    return chosen_id;
}

/* The controller's log is on the same disk, so another voter should lead the quorum. A full node
 * leaves first: otherwise two full nodes would hand over to each other. */
static void controller_hand_over(struct core *core)
{
    struct quorum *quorum = core->options.quorum;
    struct core_disk *disk = &core->disk;
    int32_t successor_id =
        disk->transferring || !quorum_leads(quorum) ? -1 : successor_choose(core);
    if (successor_id < 0)
        return;
    disk->transfer = (struct quorum_change){
        .kind = QUORUM_TRANSFER, .node_id = successor_id, .done = transferred};
    list_init(&disk->transfer.link);
    list_init(&disk->transfer.task.link);
    disk->transferring = true;
    quorum_change_start(quorum, &disk->transfer);
}

/* ---- data that was set aside: the operator removes it while the node runs ---- */

static void listing_run(struct work *work)
{
    struct core *core = container_of(work, struct core, disk.listing);
    /* After an error the last result stays, and the next look tries again. */
    (void)set_aside_look(core->options.storage, &core->disk.listed_any);
}

static void listing_done(struct work *work)
{
    struct core *core = container_of(work, struct core, disk.listing);
    core->disk.is_listing = false;
    core->disk.has_listed = true;
    core->broker.has_set_aside = core->disk.listed_any;
}

static void list_set_aside(struct core *core)
{
    if (core->disk.is_listing)
        return;
    core->disk.is_listing = true;
    core->disk.listing = (struct work){.run = listing_run, .done = listing_done};
    executor_work_as(core->options.executor, WORK_UPKEEP, &core->disk.listing);
}

/* ---- looking ---- */

static void tell(struct core_disk *disk, enum disk_level level, const struct storage_space *space)
{
    enum disk_level before = disk->level;
    disk->level = level;
    if (level == before)
        return;
    if (level == DISK_HAS_ROOM) {
        report(REPORT_NOTICE, "disk_has_room", "", "free_bytes=%llu total_bytes=%llu",
               (unsigned long long)space->free_bytes, (unsigned long long)space->total_bytes);
        return;
    }
    report(level == DISK_FULL ? REPORT_ERROR : REPORT_WARNING,
           level == DISK_FULL ? "disk_full" : "disk_almost_full", "",
           "free_bytes=%llu total_bytes=%llu lost=nothing do=\"%s\"",
           (unsigned long long)space->free_bytes, (unsigned long long)space->total_bytes,
           level == DISK_FULL
               ? "free space; other nodes lead this node's partitions until there is room again"
               : "free space before it is full: delete topics, lower retention.ms or "
                 "retention.bytes, or enlarge the disk");
}

static enum disk_level level_of(struct core *core, const struct storage_space *space)
{
    struct core_disk *disk = &core->disk;
    int64_t now_ms = executor_monotonic_ms(core->options.executor);
    unsigned refused = storage_full_count(core->options.storage);
    if (refused != disk->refused) {
        disk->refused = refused;
        disk->rests_until_ms = now_ms + REFUSED_REST_MS;
    }
    if (now_ms < disk->rests_until_ms ||
        (disk->level == DISK_FULL && core->verdict.finding.cause == VERDICT_NO_INODES))
        return DISK_FULL;
    return disk_level_of(space->total_bytes, space->free_bytes, disk->level);
}

static void give_way(struct core *core, const struct catalog_node *self)
{
    struct core_disk *disk = &core->disk;
    bool steps_back = core->verdict.diagnosis.verdict.steps_back;
    if (steps_back && others_can_elect(core))
        controller_hand_over(core);
    if (core_disk_fails(core)) {
        /* Its own catalog may stand still. Then only the heartbeat shows that it is out. */
        if (steps_back && !self->shutting_down && !heartbeat_fenced(core->heartbeat))
            leave(core);
        return;
    }
    /* A controller with a thread that hangs on its disk does not hear all nodes. */
    if (executor_write_stall_ms(core->options.executor) >=
        config_node_number(core->options.config, "broker.session.timeout.ms"))
        controller_hand_over(core);
    bool full = disk->level == DISK_FULL;
    partition_table_full(core->broker.partitions, full);
    if (full && (self->shutting_down || disk->stuck)) /* Its log takes no command any more. */
        controller_hand_over(core);
    if (full && !self->shutting_down)
        leave(core);
    /* Fenced meanwhile, it is let in again by its registration only. */
    else if (self->shutting_down && (!full || self->fenced) && !disk->proposing)
        core_register_again(core);
}

static void look(struct timer *timer)
{
    struct core *core = container_of(timer, struct core, disk.timer);
    struct core_disk *disk = &core->disk;
    const struct catalog_node *self =
        catalog_node_find(core->options.catalog, core->options.node_id);
    struct storage_space space;
    bool alone = core->options.caller == NULL;
    core_verdict_update(core);
    bool is_idle =
        alone && !core->verdict.is_active && core->verdict.diagnosis.verdict.cause == VERDICT_WELL;
    executor_timer_start(core->options.executor, timer, is_idle ? LOOK_IDLE_MS : CORE_LOOK_MS);
    shortage_look(core->broker.shortages, executor_monotonic_ms(core->options.executor),
                  executor_wall_clock_ms(core->options.executor));
    /* A node that is alone sets data aside only while it starts, or when a mirror is rewound. */
    if (!alone || !disk->has_listed || core->broker.has_set_aside || core->mirrors != NULL)
        list_set_aside(core);
    if (storage_space(core->options.storage, &space) == ERROR_NONE) {
        disk_date(&core->broker.own_disk, space.total_bytes, space.free_bytes,
                  executor_wall_clock_ms(core->options.executor));
        tell(disk, level_of(core, &space), &space);
    }
    if (alone || self == NULL || self->epoch != core->node_epoch)
        return;
    give_way(core, self);
}

void core_disk_look_soon(struct core *core)
{
    if (timer_running(&core->disk.timer))
        executor_timer_start(core->options.executor, &core->disk.timer, LOOK_SOON_MS);
}

void core_disk_start(struct core *core)
{
    core->disk.timer.fire = look;
    core->disk.refused = storage_full_count(core->options.storage);
    executor_timer_start(core->options.executor, &core->disk.timer, 0);
}

void core_disk_stop(struct core *core)
{
    if (core->options.executor != NULL)
        executor_timer_stop(core->options.executor, &core->disk.timer);
}
