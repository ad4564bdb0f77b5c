/* SPDX-License-Identifier: Apache-2.0 */
/* Members of the streams group "readers", on the node of group_fixture.h. */
#ifndef TESTS_GROUP_STREAMS_FIXTURE_H
#define TESTS_GROUP_STREAMS_FIXTURE_H

#include "group/group_fixture.h"
#include "group/streams/streams.h"

enum { THREAD_SUBTOPOLOGIES = 3 };

/* A bit for each task of the subtopologies "0", "1" and "2". */
struct task_bits {
    uint32_t active[THREAD_SUBTOPOLOGIES], standby[THREAD_SUBTOPOLOGIES];
};

struct stream_thread {
    struct node *node;
    struct arena arena; /* Holds the last request and its answer. */
    struct group_call call;
    struct streams_creator creator;
    const char *topology; /* As in topology_text.h. */
    int32_t topology_epoch;
    /* Change it before thread_send, which adds the epochs, the topology and `owned`. */
    struct streams_group_heartbeat_request request;
    struct streams_group_heartbeat_response response;
    struct streams_group_describe_response_described_group described;
    const char *denied; /* A topic that its user may not describe. NULL: none. */
    char created[200];  /* "name:partitions ..." of the last heartbeat. */
    const char *required_tags;
    bool may_not_create;
    int32_t epoch, endpoints_epoch;
    struct task_bits assigned, owned;
    int answers;
};

/* The texts are borrowed. */
void thread_init(struct stream_thread *thread, struct node *node, const char *id,
                 const char *process_id, const char *topology);
void thread_done(struct stream_thread *thread);

/* The next request, in the thread's arena, and its sending. thread_send does both. */
struct streams_group_heartbeat_request thread_request(struct stream_thread *thread);
enum error thread_ask(struct stream_thread *thread,
                      const struct streams_group_heartbeat_request *request);
enum error thread_send(struct stream_thread *thread);
/* Takes its assignment as owned, and sends a heartbeat that must succeed. */
void thread_follow(struct stream_thread *thread);
/* All follow their assignments until the group is stable. */
void threads_settle(struct stream_thread *threads, int count);
/* Fills `described`. */
enum error thread_describe(struct stream_thread *thread);

/* The codes of the last answer's statuses, as "5 3". */
void assert_statuses(const struct stream_thread *thread, const char *codes);
void assert_state(struct node *node, const char *state);

#endif
