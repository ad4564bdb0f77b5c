/* SPDX-License-Identifier: Apache-2.0 */
/* The client's side of the classic protocol, eager and cooperative. */
#include "group/classic_fixture.h"

#include "base/memory.h"
#include "group/consumer/classic_bytes.h"
#include "wire/writer.h"

enum { SUBSCRIPTION_VERSION = 3, SETTLE_ROUNDS = 20 };

static uint32_t list_of(uint32_t mask, int32_t *ret_partitions)
{
    uint32_t count = 0;
    for (int32_t i = 0; i < ORDERS_PARTITIONS; i++) {
        if (mask >> i & 1)
            ret_partitions[count++] = i;
    }
    return count;
}

static uint32_t mask_of(const int32_t *partitions, uint32_t count)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < count; i++)
        mask |= 1U << partitions[i];
    return mask;
}

static struct slice subscription_of(uint32_t owned, struct arena *arena)
{
    int32_t partitions[ORDERS_PARTITIONS];
    struct slice topic = slice_of("orders"), bytes;
    struct consumer_protocol_subscription_topic_partition run = {
        .topic = topic, .partitions = partitions, .partitions_count = list_of(owned, partitions)};
    struct consumer_protocol_subscription subscription = {
        .topics = &topic, .topics_count = 1, .owned_partitions = &run, .owned_partitions_count = 1};
    struct writer writer;
    writer_init(&writer);
    write_int16(&writer, SUBSCRIPTION_VERSION);
    consumer_protocol_subscription_encode(&writer, SUBSCRIPTION_VERSION, &subscription);
    assert_error(writer_finish_slice(&writer, arena, &bytes), ERROR_NONE);
    return bytes;
}

static struct slice assignment_of(uint32_t mask, struct arena *arena)
{
    int32_t partitions[ORDERS_PARTITIONS];
    struct slice bytes;
    struct consumer_protocol_assignment_topic_partition run = {.topic = slice_of("orders"),
                                                               .partitions = partitions,
                                                               .partitions_count =
                                                                   list_of(mask, partitions)};
    struct consumer_protocol_assignment assignment = {.assigned_partitions = &run,
                                                      .assigned_partitions_count = 1};
    struct writer writer;
    writer_init(&writer);
    write_int16(&writer, 0);
    consumer_protocol_assignment_encode(&writer, 0, &assignment);
    assert_error(writer_finish_slice(&writer, arena, &bytes), ERROR_NONE);
    return bytes;
}

uint32_t orders_mask(const struct units *units)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < units->count; i++)
        mask |= 1U << units->items[i].partition;
    return mask;
}

int orders_setup(void **state)
{
    int result = node_setup(state);
    (void)node_set_topic(*state, "orders", ORDERS_PARTITIONS);
    ((struct node *)*state)->settings.max_size = 10;
    return result;
}

void classic_init(struct classic *classic, struct node *node, bool is_cooperative)
{
    *classic =
        (struct classic){.node = node, .is_cooperative = is_cooperative, .protocols = "range=-"};
}

void classic_done(struct classic *classic)
{
    group_join_cancel(classic->node->coordinator, &classic->joiner.join);
    group_sync_cancel(classic->node->coordinator, &classic->syncer.sync);
    simulated_executor_run_until_idle(classic->node->disk.time);
    joiner_done(&classic->joiner);
    syncer_done(&classic->syncer);
}

static void send_join(struct classic *classic)
{
    struct joiner *joiner = &classic->joiner;
    long countdown = memory_fault_pause();
    if (!classic->is_cooperative)
        classic->owned = 0;
    joiner_done(joiner);
    joiner_init(joiner, classic->id, classic->protocols);
    for (uint32_t i = 0; i < joiner->join.protocol_count; i++)
        joiner->protocols[i].metadata = subscription_of(classic->owned, &joiner->arena);
    joiner->join.instance_id = slice_of(classic->instance_id);
    joiner->join.require_known_member_id = joiner->join.supports_skipping_assignment = true;
    joiner->join.starts_at_once = true;
    classic->phase = JOINING;
    memory_fault_resume(countdown);
    joiner_send(classic->node, joiner);
}

/* A partition that another member owns goes to nobody in this generation. */
static void assign(struct classic *classic)
{
    const struct group_join *join = &classic->joiner.join;
    struct syncer *syncer = &classic->syncer;
    uint32_t owned[GROUP_MAX_SIZE], all_owned = 0;
    for (uint32_t i = 0; i < join->member_count; i++) {
        struct consumer_protocol_subscription read;
        assert_error(classic_subscription_read(join->members[i].metadata, &syncer->arena, &read),
                     ERROR_NONE);
        all_owned |= owned[i] =
            mask_of(read.owned_partitions->partitions, read.owned_partitions->partitions_count);
    }
    for (uint32_t i = 0; i < join->member_count; i++) {
        uint32_t mask = 0;
        for (uint32_t partition = i; partition < ORDERS_PARTITIONS; partition += join->member_count)
            mask |= 1U << partition;
        syncer->assignments[syncer->sync.assignment_count++] = (struct group_assignment){
            join->members[i].member_id,
            assignment_of(mask & (owned[i] | ~all_owned), &syncer->arena)};
    }
}

static void send_sync(struct classic *classic)
{
    long countdown = memory_fault_pause();
    syncer_done(&classic->syncer);
    syncer_init(&classic->syncer, &classic->joiner);
    classic->syncer.sync.protocol_type = slice_of("consumer");
    classic->syncer.sync.protocol_name = classic->joiner.join.protocol_name;
    if (!classic->joiner.join.skip_assignment)
        assign(classic);
    classic->phase = SYNCING;
    memory_fault_resume(countdown);
    syncer_send(classic->node, &classic->syncer);
}

static enum error take_join(struct classic *classic)
{
    const struct group_join *join = &classic->joiner.join;
    if (join->error == ERROR_NONE || join->error == ERROR_MEMBER_ID_REQUIRED)
        memmove(classic->id, join->joined_member_id.data, join->joined_member_id.size + 1);
    classic->phase = MUST_SYNC;
    return join->error;
}

static enum error take_sync(struct classic *classic)
{
    struct syncer *syncer = &classic->syncer;
    struct consumer_protocol_assignment read;
    if (syncer->sync.error != ERROR_NONE)
        return syncer->sync.error;
    long countdown = memory_fault_pause();
    assert_error(classic_assignment_read(syncer->sync.assignment, &syncer->arena, &read),
                 ERROR_NONE);
    memory_fault_resume(countdown);
    uint32_t mask = read.assigned_partitions_count == 0
                        ? 0
                        : mask_of(read.assigned_partitions->partitions,
                                  read.assigned_partitions->partitions_count);
    classic->phase = classic->owned & ~mask ? MUST_JOIN : READING;
    classic->owned = mask;
    return ERROR_NONE;
}

enum error classic_step(struct classic *classic)
{
    enum error error = ERROR_NONE;
    if (classic->phase == MUST_JOIN) {
        send_join(classic);
    } else if (classic->phase == MUST_SYNC) {
        send_sync(classic);
    } else if (classic->phase == READING) {
        error = heartbeat(classic->node, &classic->joiner);
        simulated_executor_run_until_idle(classic->node->disk.time);
    }
    if (classic->phase == JOINING && classic->joiner.answers > 0)
        error = take_join(classic);
    else if (classic->phase == SYNCING && classic->syncer.answers > 0)
        error = take_sync(classic);
    if (error == ERROR_UNKNOWN_MEMBER_ID)
        classic->id[0] = '\0';
    if (error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_ILLEGAL_GENERATION)
        classic->owned = 0;
    if (error != ERROR_NONE)
        classic->phase = MUST_JOIN;
    return error;
}

void classic_rejoin(struct classic *classic)
{
    classic->phase = MUST_JOIN;
    if (classic->id[0] == '\0' && classic->instance_id == NULL)
        assert_error(classic_step(classic), ERROR_MEMBER_ID_REQUIRED);
    assert_error(classic_step(classic), ERROR_NONE);
    assert_int_equal(classic->phase, MUST_SYNC);
    assert_error(classic_step(classic), ERROR_NONE);
    assert_int_not_equal(classic->phase, SYNCING);
}

void classics_settle(struct classic *classics, int count)
{
    for (int step = 0; step < SETTLE_ROUNDS * count; step++)
        (void)classic_step(&classics[step % count]);
    for (int i = 0; i < count; i++) {
        assert_int_equal(classics[i].phase, READING);
        assert_error(classic_step(&classics[i]), ERROR_NONE);
    }
}
