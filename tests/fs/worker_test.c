/* SPDX-License-Identifier: Apache-2.0 */
/* `next` of a group whose coordinator is another node, while members come and go. */
#include "client/member.h"
#include "elsewhere_fixture.h"
#include "fs/kinds/work/worker.h"
#include "tests/test.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_sync_group.h"

#include <fcntl.h>

enum { MEMBERS = 4, RECORDS = 1000, LINE_BYTES = 256, STEP_MS = 20 };

struct member {
    fuse_ino_t node;
    struct fuse_file_info info;
    off_t position;           /* Of reads, as the kernel moves it. */
    struct fuse_req *reading; /* NULL: no read waits. */
    int count;                /* Of records it was given. */
};

static void member_open(struct elsewhere *e, struct member *member)
{
    *member = (struct member){0};
    assert_int_equal(kernel_path(&e->kernel, ".groups/billing/orders/next", &member->node), 0);
    assert_int_equal(kernel_open(&e->kernel, member->node, O_RDWR, &member->info), 0);
}

static void member_close(struct elsewhere *e, struct member *member)
{
    if (member->reading->answers == 0)
        member->reading->interrupted(member->reading, member->reading->context);
    (void)request_finish(member->reading);
    request_free(member->reading);
    kernel_release(&e->kernel, member->node, &member->info);
    kernel_forget(&e->kernel, member->node);
}

/* Takes what came of its read, and reads on. */
static void member_go_on(struct elsewhere *e, struct member *member)
{
    if (member->reading != NULL) {
        if (member->reading->answers == 0)
            return;
        assert_int_equal(request_finish(member->reading), 0);
        member->position += (off_t)member->reading->count;
        member->count++;
        request_free(member->reading);
    }
    member->reading = request_new(&e->kernel);
    member->info.lock_owner = 1; /* As for read(2): a stream refuses the page cache. */
    e->kernel.ops.read(member->reading, member->node, LINE_BYTES, member->position, &member->info);
}

static void all_read(struct elsewhere *e, struct member *members, int count, int ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        for (int i = 0; i < count; i++)
            member_go_on(e, &members[i]);
        simulated_executor_run_for(e->far->executor, STEP_MS);
    }
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* While the members share the partitions out anew, commits are tried every 50 ms. Then comes
 * another question to the coordinator, where the group is, and its answer takes longer than that.
 */
TEST(a_slow_coordinator_is_asked_one_thing_at_a_time)
{
    struct elsewhere e;
    struct member members[MEMBERS];
    fixture_topic(*state, "__consumer_offsets", 3);
    fixture_topic(*state, "orders", MEMBERS);
    for (int i = 0; i < MEMBERS; i++)
        fixture_append(*state, "orders", i, RECORDS, -1);
    elsewhere_start(&e, *state, "timeo=5");
    assert_int_equal(kernel_mkdir_in(&e.kernel, ".groups", "billing"), 0);
    e.slow = API_OFFSET_FETCH;
    e.slow_ms = 120;
    for (int i = 0; i < MEMBERS; i++) {
        member_open(&e, &members[i]);
        all_read(&e, members, i + 1, 3300);
    }
    for (int i = 0; i < MEMBERS; i++) {
        assert_true(members[i].count > 0);
        member_close(&e, &members[i]);
    }
    simulated_executor_run_for(e.far->executor, 5000); /* They leave the group. */
    elsewhere_end(&e);
}

/* The answer that says which partitions it has is lost, so it has to ask again. A commit that is
 * refused just then is no reason to stay without them. */
TEST(a_doubt_does_not_keep_it_from_joining)
{
    struct elsewhere e;
    struct member member;
    fixture_topic(*state, "__consumer_offsets", 3);
    fixture_topic(*state, "orders", 1);
    fixture_append(*state, "orders", 0, RECORDS, -1);
    elsewhere_start(&e, *state, "timeo=5");
    assert_int_equal(kernel_mkdir_in(&e.kernel, ".groups", "billing"), 0);
    e.losing = API_SYNC_GROUP;
    e.lose_count = 1;
    member_open(&e, &member);
    struct open_file *file = (struct open_file *)(uintptr_t)member.info.fh;
    struct client_member *membership = worker_member(*(struct worker **)file->state);
    for (int ms = 0; ms < 10000 && e.lose_count > 0; ms++)
        simulated_executor_run_for(e.far->executor, 1);
    assert_false(client_member_is_settled(membership));
    client_member_doubt(membership);
    all_read(&e, &member, 1, 5000);
    int count = member.count;
    member_close(&e, &member);
    simulated_executor_run_for(e.far->executor, 5000);
    elsewhere_end(&e);
    assert_true(count > 0);
}

/* A member in one life of its program. */
struct life {
    struct client_member member;
    bool continues, has_ended;
};

static void life_assigned(struct client_member *member, const int32_t *partitions, uint32_t count,
                          bool continues)
{
    assert_int_equal(count, 1);
    assert_int_equal(partitions[0], 0);
    container_of(member, struct life, member)->continues = continues;
}

static void life_ended(struct client_member *member)
{
    container_of(member, struct life, member)->has_ended = true;
}

/* Gets one assignment, and ends without leaving. As the leader it begins a new generation. */
static struct client_membership live(struct elsewhere *e, struct life *life,
                                     struct client_membership former)
{
    *life = (struct life){.member = {.broker = e->kernel.tree.broker,
                                     .group = slice_of("billing"),
                                     .topic = slice_of("orders"),
                                     .assigned = life_assigned,
                                     .ended = life_ended}};
    client_member_resume(&life->member, former);
    assert_int_equal(client_member_membership(&life->member).generation, former.generation);
    simulated_executor_run_for(e->far->executor, 5000);
    assert_true(client_member_is_settled(&life->member));
    client_member_end(&life->member, false);
    simulated_executor_run_for(e->far->executor, STEP_MS);
    assert_true(life->has_ended);
    return client_member_membership(&life->member);
}

/* Another member may have had the partition in that generation, and `take` would repeat a record.
 */
TEST(a_resumed_member_notices_a_missed_generation)
{
    struct elsewhere e;
    struct life first, next;
    fixture_topic(*state, "__consumer_offsets", 3);
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "timeo=5");
    struct client_membership kept = live(&e, &first, (struct client_membership){SLICE_EMPTY, -1});
    assert_false(first.continues);
    assert_int_equal(live(&e, &next, kept).generation, kept.generation + 1);
    assert_true(next.continues);

    /* That program was killed before it noted its assignment. */
    assert_int_equal(live(&e, &next, kept).generation, kept.generation + 2);
    assert_true(slice_equals(next.member.member_id, kept.id));
    assert_false(next.continues);

    /* The group had dropped the member, which was killed after it got this id. */
    (void)live(&e, &next, (struct client_membership){kept.id, -1});
    assert_false(next.continues);

    /* An earlier release kept only the id. */
    (void)live(&e, &next, (struct client_membership){kept.id, 0});
    assert_true(next.continues);
    elsewhere_end(&e);
}
