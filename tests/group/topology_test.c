/* SPDX-License-Identifier: Apache-2.0 */
/* Topologies of streams groups: which are refused, and how the others fit the cluster's topics. */
#include "group/streams/topology.h"

#include "base/memory.h"
#include "base/text.h"
#include "group/topology_text.h"
#include "tests/test.h"
#include "wire/writer.h"

#include <stdlib.h>

static char reason[TOPOLOGY_REASON_BYTES];

static enum error parse(const char *text, struct topology **ret_topology)
{
    struct arena arena;
    struct slice bytes;
    arena_init(&arena, 64 << 20);
    long countdown = memory_fault_pause();
    const struct streams_group_heartbeat_request_topology *sent = topology_from_text(&arena, text);
    memory_fault_resume(countdown);
    enum error error = topology_encode(sent, &arena, &bytes, reason);
    if (error == ERROR_NONE)
        error = topology_parse(bytes, ret_topology, reason);
    arena_done(&arena);
    return error;
}

static void assert_refused(const char *text, const char *words)
{
    struct topology *topology;
    assert_int_equal(parse(text, &topology), ERROR_STREAMS_INVALID_TOPOLOGY);
    if (strstr(reason, words) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", reason, words);
}

/* `existing` is "name:partitions ...". The result lists the internal topics and the task counts. */
static void assert_layout(const char *text, const char *existing, enum streams_status status,
                          const char *expected)
{
    struct topology *topology = NULL;
    assert_int_equal(parse(text, &topology), ERROR_NONE);
    for (char *end; *existing != '\0'; existing = end + (*end == ' ')) {
        struct slice name = slice_from(existing, strcspn(existing, ":"));
        topology_find_topic(topology, name)->existing =
            (uint32_t)strtol(existing + name.size + 1, &end, 10);
    }
    topology_lay_out(topology);
    assert_int_equal(topology->status, status);
    struct text found = {0};
    if (status == STREAMS_READY || status == STREAMS_MISSING_INTERNAL_TOPICS) {
        for (uint32_t i = 0; i < topology->names.count; i++)
            if (topology->topics[i].info != NULL)
                text_add(&found, "%.*s:%u ", SLICE_PRINT(topology->names.items[i]),
                         topology->topics[i].partitions);
        text_add(&found, "tasks");
        for (uint32_t i = 0; i < topology->subtopology_count; i++)
            text_add(&found, " %u", topology->subtopologies[i].task_count);
    } else {
        text_add(&found, "%s", topology->detail);
    }
    assert_string_equal(found.bytes, expected);
    text_done(&found);
    topology_free(topology);
}

static void assert_counts(const char *text, const char *existing, const char *expected)
{
    assert_layout(text, existing, STREAMS_MISSING_INTERNAL_TOPICS, expected);
}

TEST(unsound_topologies_are_refused)
{
    assert_refused("0 <__consumer_offsets", "internal topic __consumer_offsets");
    assert_refused("0 <a >__transaction_state", "internal topic");
    assert_refused("0 <a $no/good", "invalid topic name: no/good");
    assert_refused("0 <", "invalid topic name");
    assert_refused("0 <a $store:3", "Changelog topic store");
    assert_refused("0 <a >r; 1 ~r:-1", "partition count of -1");
    assert_refused("0 <a; 1 $store", "No topic is read by subtopology 1");
    assert_refused("0 <a; 0 <b", "Two subtopologies have the id 0");
    assert_refused("0 <a; 1 <a", "reads topic a twice");
    assert_refused("0 <a ~a:1", "reads topic a twice");
    assert_refused("0 <a ~r", "No subtopology writes repartition topic r");
    assert_refused("0 <a <b =s0s2", "copartition group");
    assert_refused("0 <a <b =s-1", "copartition group");
    assert_refused("0 <a =s0r0", "copartition group");
    assert_refused("0 ~r >r", "cycle");
    assert_refused("0 <a; 1 ~x >y; 2 ~y >z; 3 ~z >x", "cycle");
}

TEST(counts_follow_the_widest_input)
{
    assert_layout("", "", STREAMS_READY, "tasks");
    assert_layout("0 <a <b", "a:2 b:5", STREAMS_READY, "tasks 5");
    assert_counts("0 <a >r; 1 ~r $s", "a:3", "r:3 s:3 tasks 3 3");
    assert_counts("0 <a >r; 1 ~r:7 $s", "a:3", "r:7 s:7 tasks 3 7");
    assert_counts("0 ~r:2 $s", "", "r:2 s:2 tasks 2");
    /* The ids are against the flow, and the wider writer comes last. */
    assert_counts("0 ~y; 1 ~x >y; 2 <a >x; 3 <b >x", "a:2 b:6", "x:6 y:6 tasks 6 6 2 6");
    assert_layout("0 <a >unread", "a:2", STREAMS_READY, "tasks 2");
    /* A table's source topic can be its changelog. */
    assert_layout("0 <a <b $a", "a:2 b:4", STREAMS_READY, "tasks 4");
}

TEST(a_join_by_foreign_key_is_a_sound_cycle)
{
    assert_counts(
        "0 <left ~response >asked >later =s0r0; 1 <right ~asked >response =s0r0; 2 ~later",
        "left:2 right:4", "asked:4 later:2 response:2 tasks 2 4 2");
    assert_counts("0 <a ~r >r", "a:3", "r:3 tasks 3");
}

TEST(copartitioned_topics_agree)
{
    assert_counts("0 <a >r; 1 <b ~r $s =s0r0", "a:8 b:3", "r:3 s:3 tasks 8 3");
    assert_counts("0 <a >x; 1 <b >y; 2 ~x ~y =r0r1", "a:2 b:5", "x:5 y:5 tasks 2 5 5");
    assert_counts("0 <a >x >y; 1 ~x ~y:2 =r0r1", "a:5", "x:2 y:2 tasks 5 2");
    assert_layout("0 <a <b =s0s1", "a:2 b:3", STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                  "Topics a and b must be copartitioned, but have 2 and 3 partitions.");
    assert_layout("0 <a ~r:4 =s0r0", "a:2", STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                  "Topics a and r must be copartitioned, but have 2 and 4 partitions.");
}

TEST(the_status_names_the_topics)
{
    assert_layout("0 <a <b $s", "a:1", STREAMS_MISSING_SOURCE_TOPICS,
                  "Source topics are missing: b.");
    assert_layout("0 <e <d <c <b <a", "", STREAMS_MISSING_SOURCE_TOPICS,
                  "Source topics are missing: a, b, c and 2 more.");
    assert_layout("0 <a $s $t", "a:4 s:2", STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                  "Internal topic s has 2 partitions, but the topology needs 4.");
    assert_layout("0 <a $s", "a:4 s:4", STREAMS_READY, "s:4 tasks 4");
}

TEST(limits_hold)
{
    assert_layout("0 <a", "a:50000", STREAMS_READY, "tasks 50000");
    assert_layout("0 ~x:2147483647; 1 ~y:2147483647; 2 <a", "a:2",
                  STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                  "The partitions of the topics make 4294967296 tasks. The limit is 50000.");
    struct text text = {0};
    for (int i = 0; i < TOPOLOGY_SUBTOPOLOGIES_MAX - 1; i++)
        text_add(&text, "%04d ~r%d >r%d;", i, i + 1, i);
    text_add(&text, "last <a >r%d", TOPOLOGY_SUBTOPOLOGIES_MAX - 1);
    struct topology *topology = NULL;
    assert_int_equal(parse(text.bytes, &topology), ERROR_NONE);
    topology_find_topic(topology, slice_of("a"))->existing = 3;
    topology_lay_out(topology);
    assert_int_equal(topology->subtopologies[0].task_count, 3);
    topology_free(topology);
    text_add(&text, "; more <b");
    assert_refused(text.bytes, "2001 subtopologies. The limit is 2000.");
    for (int i = 0; i < 3000; i++)
        text_add(&text, " <%0200d", i);
    assert_refused(text.bytes, "The limit is 524288.");
    text_done(&text);
}

static bool are_equal(const char *a, const char *b)
{
    struct topology *first = NULL, *second = NULL;
    struct arena arena;
    bool equal;
    arena_init(&arena, 1 << 20);
    assert_int_equal(parse(a, &first), ERROR_NONE);
    assert_int_equal(parse(b, &second), ERROR_NONE);
    assert_int_equal(topology_compare(first, second, &arena, &equal), ERROR_NONE);
    topology_free(first);
    topology_free(second);
    arena_done(&arena);
    return equal;
}

TEST(the_order_of_subtopologies_does_not_count)
{
    assert_true(are_equal("subtopology1 <a; subtopology2 <b", "subtopology2 <b; subtopology1 <a"));
    assert_false(are_equal("subtopology1 <a; subtopology2 <b", "subtopology2 <a; subtopology1 <b"));
    assert_false(are_equal("0 <a", "0 <a $s"));
    assert_false(are_equal("0 <a", "0 <a; 1 <b"));
}

TEST(the_bytes_are_those_of_the_schema)
{
    struct topology *topology = NULL;
    assert_int_equal(parse("0 <a <b >r $s =s0s1; 1 <c ~r:3 =s0r0", &topology), ERROR_NONE);
    struct writer writer;
    struct slice bytes;
    writer_init(&writer);
    streams_group_topology_value_encode(&writer, 0, &topology->stored);
    assert_int_equal(writer_finish_slice(&writer, &topology->arena, &bytes), ERROR_NONE);
    assert_true(slice_equals(bytes, topology->bytes));
    for (struct topology *cut; bytes.size-- > 0;)
        assert_int_equal(topology_parse(bytes, &cut, reason), ERROR_MALFORMED);
    topology_free(topology);
}

TEST(every_allocation_may_fail)
{
    for (long granted = 0;; granted++) {
        struct topology *topology = NULL;
        memory_fault_arm(granted);
        enum error error = parse("0 <a >r $s; 1 <c ~r =s0r0", &topology);
        bool fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        topology_free(topology);
        if (!fired)
            return;
    }
}
