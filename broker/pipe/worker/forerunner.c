/* SPDX-License-Identifier: Apache-2.0 */
/* A forerunner has read one of the inputs, and has written one of the topics of the results. So the
 * pipes `eu orders` and `us orders` have nothing to do with each other. */
#include "pipe/worker/forerunner.h"

#include "base/topic_name.h"
#include "client/await.h"
#include "client/group_list.h"
#include "pipe/worker/checkpoint.h"
#include "pipe/worker/messages.h"

#include <stdio.h>

struct search {
    struct pipe_worker *worker;
    const struct pipe_topic *results[PIPE_OUTPUTS_MAX + 2]; /* The first one names the group. */
    uint32_t result_count;
    const struct pipe_topic *probed;
    bool has_records;
    struct client_group_list list;
};

/* ---- empty topics cannot have a record twice ---- */

static enum error end_probe_await(struct procedure *self, void *context, size_t index)
{
    struct search *search = context;
    const struct pipe_reader reader = {
        .worker = search->worker, .topic = search->probed, .partition = (int32_t)index};
    int64_t end = 0;
    enum error error = search->has_records
                           ? ERROR_NONE
                           : pipe_offset_await(self, &reader, CLIENT_OFFSET_LATEST, &end);
    search->has_records |= end > 0;
    return error;
}

static enum error results_probe_await(struct procedure *self, struct search *search)
{
    const struct pipe_worker *worker = search->worker;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < worker->options->output_count; i++)
        search->results[search->result_count++] = &worker->outputs[i];
    if (worker->final.name != NULL)
        search->results[search->result_count++] = &worker->final;
    if (worker->state.name != NULL)
        search->results[search->result_count++] = &worker->state;
    for (uint32_t i = 0; i < search->result_count && error == ERROR_NONE; i++) {
        search->probed = search->results[i];
        error = each_await(self, search->probed->partition_count, PIPE_REQUESTS_AT_ONCE,
                           end_probe_await, search);
    }
    return error;
}

/* ---- one group ---- */

/* NULL: the group has read none of the worker's inputs. */
static const char *summary_make(const struct pipe_worker *worker, const group_offsets *offsets,
                                struct pipe_summary *summary)
{
    const char *shared = NULL;
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        for (uint32_t k = 0; k < offsets->topics[i].partitions_count; k++)
            pipe_summary_begin(summary, offsets->topics[i].partitions[k].metadata);
    }
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        bool has_read = false;
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            const struct offset_fetch_response_partitions *one = &topic->partitions[k];
            pipe_summary_add(summary, topic->name, one->partition_index, one->committed_offset,
                             one->metadata);
            /* A merged pipe may have counted records that lie behind its offset. */
            has_read |= one->committed_offset > 0 || summary->shape != 0;
        }
        for (uint32_t k = 0; has_read && k < worker->options->input_count; k++) {
            if (slice_equals_text(topic->name, worker->inputs[k].name))
                shared = worker->inputs[k].name;
        }
    }
    return shared;
}

/* Two programs may share a further route, such as one for errors. With a --group they may share
 * all topics, because the manual advises that. */
static const char *shared_result(const struct search *search, struct slice group,
                                 const struct pipe_summary *summary)
{
    struct slice inputs, target;
    bool is_default = pipe_group_split(group, &inputs, &target);
    bool is_same_program = summary->program == search->worker->program_hash;
    for (uint32_t i = 0; i < search->result_count; i++) {
        const struct slice name = slice_of(search->results[i]->name);
        bool is_written = false;
        for (enum pipe_role role = PIPE_ROLE_OUTPUT; role <= PIPE_ROLE_STATE; role++)
            is_written |= pipe_list_has(summary->roles.lists[role], name);
        if ((is_default && slice_equals(target, name)) ||
            (is_written && (is_same_program || (is_default && i == 0))))
            return search->results[i]->name;
    }
    return NULL;
}

/* The pipe of the new group never runs, so its failure is not noted. */
static enum error refuse(struct pipe_worker *worker, struct slice group, struct slice input,
                         struct slice result, uint32_t shape)
{
    char old[PIPE_WORD_BYTES];
    (void)pipe_shell_word(group, old);
    if (shape != 0 && shape != worker->options->shape)
        return pipe_fail_as(
            worker, PIPE_CAUSE_NONE,
            "a pipe from %.*s to %.*s has run before, with other inputs or options, so "
            "records would count twice. Name new topics for the results, or begin "
            "again after: topicfs pipes reset %s",
            SLICE_PRINT(input), SLICE_PRINT(result), old);
    return pipe_fail_as(
        worker, PIPE_CAUSE_NONE,
        "a pipe from %.*s to %.*s has run before, but in another group, because the "
        "inputs and the first output name the group. To go on where it has "
        "stopped, add --group %s. To write all output again, add --group %s",
        SLICE_PRINT(input), SLICE_PRINT(result), old, worker->options->group);
}

static enum error group_check_await(struct procedure *self, struct search *search,
                                    struct slice group)
{
    struct pipe_worker *worker = search->worker;
    struct pipe_summary summary = {0};
    struct client_request request;
    if (slice_equals_text(group, worker->options->group))
        return ERROR_NONE;
    enum error error = checkpoint_ask_await(self, worker, group, NULL, &request);
    const char *input =
        error == ERROR_NONE ? summary_make(worker, client_group_offsets(&request), &summary) : NULL;
    const char *result = input == NULL ? NULL : shared_result(search, group, &summary);
    client_request_done(&request);
    if (result != NULL)
        return refuse(worker, group, slice_of(input), slice_of(result), summary.shape);
    /* Such a group is another user's, or of another type. */
    if (error == ERROR_GROUP_AUTHORIZATION_FAILED || error == ERROR_GROUP_ID_NOT_FOUND ||
        error == ERROR_INVALID_GROUP_ID)
        return ERROR_NONE;
    return pipe_judge(worker, error, "look for earlier pipes from", worker->options->input, "READ");
}

/* ---- all groups ---- */

static enum error listed_check_await(struct procedure *self, void *context, size_t index)
{
    struct search *search = context;
    const struct client_group *group = &search->list.groups[index];
    return group->type == GROUP_CLASSIC ? group_check_await(self, search, group->id) : ERROR_NONE;
}

/* Without DESCRIBE on the cluster, a broker lists the groups that the user may describe. */
static enum error all_check_await(struct procedure *self, struct search *search)
{
    struct pipe_worker *worker = search->worker;
    struct client_group_list *list = &search->list;
    enum error error =
        client_group_list_await(self, list, worker->broker, SLICE_NULL, PIPE_REQUEST_MS);
    if (error == ERROR_NONE && list->leaderless > 0)
        error = ERROR_COORDINATOR_NOT_AVAILABLE;
    if (error == ERROR_NONE) {
        list_for_each(link, &list->gather.requests)
        {
            if (error == ERROR_NONE)
                error = container_of(link, struct client_request, link)->error;
        }
    }
    if (error == ERROR_CLUSTER_AUTHORIZATION_FAILED)
        error = ERROR_NONE;
    error =
        pipe_judge(worker, error, "look for earlier pipes from", worker->options->input, "READ");
    if (error == ERROR_NONE)
        error = each_await(self, list->count, PIPE_REQUESTS_AT_ONCE, listed_check_await, search);
    client_group_list_done(list);
    return error;
}

enum error pipe_forerunner_check_await(struct procedure *self, struct pipe_worker *worker,
                                       struct slice marked)
{
    struct search search = {.worker = worker};
    struct slice inputs, target;
    char name[(PIPE_INPUTS_MAX + 1) * (TOPIC_NAME_BYTES_MAX + 1)];
    enum error error = results_probe_await(self, &search);
    if (error != ERROR_NONE || !search.has_records)
        return error;
    /* These names are found even where no group can be listed. */
    for (uint32_t i = 1; i < search.result_count && error == ERROR_NONE; i++) {
        (void)snprintf(name, sizeof name, "%s:%s", worker->options->input, search.results[i]->name);
        error = group_check_await(self, &search, slice_of(name));
    }
    if (error == ERROR_NONE)
        error = all_check_await(self, &search);
    if (error != ERROR_NONE || !pipe_group_split(marked, &inputs, &target))
        return error;
    return refuse(worker, marked, inputs, target, 0);
}
