/* SPDX-License-Identifier: Apache-2.0 */
/* The metadata reads "pipe dead=2 ruled_out=6 state=1 partitions=3 program=5e1f03ab". Release 0.5.0
 * writes no program. Any other metadata counts as zeros.
 *
 * A merged pipe with a state adds " shape=7c01d2e4 watermark=MS seen=OFFSET last=MS@OFFSET". Only
 * its first source counts the dead letters, and ends with " options=TEXT" for messages. Before
 * that, any merged pipe may add " day=N doubts=N leapt=1 lacks=MS" of its place, which 0.6.0
 * ignores. */
#include "pipe/worker/checkpoint.h"

#include "base/report.h"
#include "base/topic_name.h"
#include "client/await.h"
#include "client/groups.h"
#include "pipe/worker/messages.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define OPTIONS_WORD " options="

struct metadata {
    struct pipe_checkpoint checkpoint;
    struct merge_place place;
    uint32_t first_partitions, shape;
    char text[CHECKPOINT_TEXT_BYTES];
};

void checkpoint_join(struct pipe_checkpoint *all, const struct pipe_checkpoint *one)
{
    all->has_offset |= one->has_offset;
    all->has_advanced |= one->has_advanced;
    all->was_reset |= one->was_reset;
    all->has_state |= one->has_state;
    all->has_shape |= one->has_shape;
    all->dead_in_row += one->dead_in_row;
    all->ruled_out |= one->ruled_out;
    all->watermark = MAX(all->watermark, one->watermark);
}

/* Returns the new size. */
static size_t trust_write(const struct merge_place *place, char *room, size_t size)
{
    const struct trust *trust = &place->trust;
    if (trust->day == 0 && place->lacks_before == 0)
        return size;
    return size + (size_t)snprintf(room + size, CHECKPOINT_TEXT_BYTES - size,
                                   " day=%u doubts=%u leapt=%u lacks=%" PRId64, trust->day,
                                   trust->doubts, trust->has_leapt, place->lacks_before);
}

static void trust_read(const char *text, struct merge_place *place)
{
    const char *words = strstr(text, " day=");
    unsigned day, doubts, has_leapt;
    int64_t lacks;
    if (words == NULL || sscanf(words, " day=%7u doubts=%4u leapt=%1u lacks=%15" SCNd64, &day,
                                &doubts, &has_leapt, &lacks) != 4)
        return;
    place->trust = (struct trust){MIN(day, TRUST_DAY_MAX), (uint16_t)MIN(doubts, TRUST_DOUBTS),
                                  has_leapt != 0};
    place->lacks_before = MAX(lacks, 0);
}

struct slice checkpoint_metadata(const struct pipe_reader *reader,
                                 const struct pipe_checkpoint *checkpoint,
                                 const struct merge_place *place, char room[CHECKPOINT_TEXT_BYTES])
{
    const struct pipe_options *options = reader->worker->options;
    bool leads =
        !options->is_merged || (reader->topic == reader->worker->inputs && reader->partition == 0);
    size_t size = (size_t)snprintf(
        room, CHECKPOINT_TEXT_BYTES, "pipe dead=%u ruled_out=%u state=%d partitions=%u program=%x",
        leads ? checkpoint->dead_in_row : 0, checkpoint->ruled_out, checkpoint->has_state,
        reader->topic->first_partitions, checkpoint->program);
    uint32_t shape = checkpoint->has_shape || checkpoint->has_state ? options->shape : 0;
    if (shape == 0 && checkpoint->watermark == PIPE_NO_TIME)
        return slice_from(room, trust_write(place, room, size));
    size += (size_t)snprintf(
        room + size, CHECKPOINT_TEXT_BYTES - size,
        " shape=%x watermark=%" PRId64 " seen=%" PRId64 " last=%" PRId64 "@%" PRId64, shape,
        checkpoint->watermark, place->seen, place->last_time, place->last_offset);
    size = trust_write(place, room, size);
    if (leads && shape != 0 &&
        size + sizeof OPTIONS_WORD + strlen(options->shape_text) <= CHECKPOINT_TEXT_BYTES)
        (void)snprintf(room + size, CHECKPOINT_TEXT_BYTES - size, OPTIONS_WORD "%s",
                       options->shape_text);
    return slice_of(room);
}

static struct metadata metadata_of(const struct offset_fetch_response_partitions *answer)
{
    struct metadata none = {CHECKPOINT_NONE, .place.offset = answer->committed_offset};
    none.checkpoint.has_offset = answer->committed_offset >= 0;
    struct metadata own = none;
    unsigned state = 0;
    (void)snprintf(own.text, sizeof own.text, "%.*s", SLICE_PRINT(answer->metadata));
    int count = sscanf(own.text,
                       "pipe dead=%9u ruled_out=%1u state=%1u partitions=%9u program=%8x shape=%8x "
                       "watermark=%20" SCNd64 " seen=%19" SCNd64 " last=%20" SCNd64 "@%19" SCNd64,
                       &own.checkpoint.dead_in_row, &own.checkpoint.ruled_out, &state,
                       &own.first_partitions, &own.checkpoint.program, &own.shape,
                       &own.checkpoint.watermark, &own.place.seen, &own.place.last_time,
                       &own.place.last_offset);
    own.checkpoint.has_advanced = answer->committed_offset > 0 || own.shape != 0;
    trust_read(own.text, &own.place);
    own.checkpoint.has_state = state != 0;
    own.checkpoint.has_shape = own.shape != 0;
    none.checkpoint.was_reset = none.checkpoint.has_offset;
    return count == 4 || count == 5 || count == 10 ? own : none;
}

static bool is_other_shape(const struct pipe_worker *worker, const struct metadata *metadata)
{
    return (metadata->shape != 0 || metadata->checkpoint.has_state) &&
           metadata->shape != worker->options->shape;
}

static enum error shape_refuse(struct pipe_worker *worker, const struct metadata *metadata)
{
    const char *former = strstr(metadata->text, OPTIONS_WORD);
    char shown[CHECKPOINT_TEXT_BYTES];
    former = former != NULL         ? former + strlen(OPTIONS_WORD)
             : metadata->shape == 0 ? "no --by, --time, window or count"
                                    : "other inputs, keys, times, windows or counts";
    return pipe_fail(worker,
                     "the state of the group %s was made with other options (%s). Use those, or "
                     "begin again with new topics for the state and the results, and a new group",
                     worker->options->group,
                     report_escape(former, strlen(former), shown, sizeof shown));
}

/* Without a reader it asks for all partitions. Call client_request_done in any case. */
static enum error group_ask_await(struct procedure *self, struct pipe_worker *worker,
                                  const char *group, const struct pipe_reader *reader,
                                  struct client_request *request)
{
    struct slice topic = reader == NULL ? SLICE_NULL : slice_of(reader->topic->name);
    int32_t partition = reader == NULL ? -1 : reader->partition;
    enum error error = client_request_init(request, worker->broker, SLICE_NULL, API_OFFSET_FETCH,
                                           OFFSET_FETCH_VERSION);
    if (error == ERROR_NONE &&
        !client_group_offsets_fill(request, slice_of(group), topic, partition))
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE) {
        ((struct offset_fetch_request *)request->body)->require_stable = partition >= 0;
        request->attempt_ms = client_backend(worker->broker)->answer_wait_ms;
        error = client_request_await(self, request, PIPE_REQUEST_MS);
    }
    return error;
}

static enum error ask_await(struct procedure *self, struct pipe_worker *worker,
                            const struct pipe_reader *reader, struct client_request *request)
{
    enum error error = group_ask_await(self, worker, worker->options->group, reader, request);
    return pipe_judge(worker, error, "read the group's offsets of", worker->options->input, "READ");
}

enum error checkpoint_fetch_await(struct procedure *self, const struct pipe_reader *reader,
                                  struct pipe_checkpoint *ret_checkpoint,
                                  struct merge_place *ret_place)
{
    struct client_request request;
    enum error error = ask_await(self, reader->worker, reader, &request);
    if (error == ERROR_NONE) {
        const struct metadata own = metadata_of(client_group_offsets(&request)->topics->partitions);
        *ret_checkpoint = own.checkpoint;
        *ret_place = own.place;
        if (is_other_shape(reader->worker, &own))
            error = shape_refuse(reader->worker, &own);
    }
    client_request_done(&request);
    return error;
}

/* It has no partitions if the group has no offset in that topic. */
static const struct offset_fetch_response_topics *input_find(const struct pipe_topic *input,
                                                             const struct client_request *request)
{
    static const struct offset_fetch_response_topics none;
    const group_offsets *offsets = client_group_offsets(request);
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        if (slice_equals_text(offsets->topics[i].name, input->name))
            return &offsets->topics[i];
    }
    return &none;
}

static enum error input_sum(struct pipe_worker *worker, uint32_t number,
                            const struct client_request *request, struct checkpoint_sum *sum)
{
    const struct pipe_topic *input = &worker->inputs[number];
    const struct offset_fetch_response_topics *topic = input_find(input, request);
    struct metadata other = {0};
    sum->behind += input->end_count;
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        const struct metadata own = metadata_of(&topic->partitions[i]);
        uint32_t index = (uint32_t)topic->partitions[i].partition_index;
        checkpoint_join(&sum->all, &own.checkpoint);
        if (own.first_partitions > 0)
            sum->first_partitions[number] = own.first_partitions;
        sum->behind -= index < input->end_count && own.place.offset >= input->ends[index];
        if (is_other_shape(worker, &own) && strstr(other.text, OPTIONS_WORD) == NULL)
            other = own;
    }
    return is_other_shape(worker, &other) ? shape_refuse(worker, &other) : ERROR_NONE;
}

enum error checkpoint_sum_await(struct procedure *self, struct pipe_worker *worker,
                                struct checkpoint_sum *ret_sum)
{
    struct client_request request;
    enum error error = ask_await(self, worker, NULL, &request);
    *ret_sum = (struct checkpoint_sum){.all = CHECKPOINT_NONE};
    for (uint32_t i = 0; i < worker->options->input_count && error == ERROR_NONE; i++)
        error = input_sum(worker, i, &request, ret_sum);
    client_request_done(&request);
    return error;
}

static void input_list(const struct offset_fetch_response_topics *topic, struct text *list)
{
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].committed_offset >= 0)
            text_add(list, " %.*s,%d,%lld", SLICE_PRINT(topic->name),
                     topic->partitions[i].partition_index,
                     (long long)topic->partitions[i].committed_offset);
    }
}

enum error checkpoint_list_await(struct procedure *self, struct pipe_worker *worker,
                                 struct text *list)
{
    struct client_request request;
    enum error error = ask_await(self, worker, NULL, &request);
    for (uint32_t i = 0; i < worker->options->input_count && error == ERROR_NONE; i++)
        input_list(input_find(&worker->inputs[i], &request), list);
    client_request_done(&request);
    return list->failed ? ERROR_OUT_OF_MEMORY : error;
}

enum error checkpoint_route_check_await(struct procedure *self, struct pipe_worker *worker,
                                        const char *output)
{
    struct client_request request;
    char group[(PIPE_INPUTS_MAX + 1) * (TOPIC_NAME_BYTES_MAX + 1)];
    (void)snprintf(group, sizeof group, "%s:%s", worker->options->input, output);
    enum error error = group_ask_await(self, worker, group, NULL, &request);
    bool has_run =
        error == ERROR_NONE && input_find(worker->inputs, &request)->partitions_count > 0;
    client_request_done(&request);
    if (has_run)
        return pipe_fail(
            worker,
            "a pipe from %s to %s has run before, but the first output names the "
            "group. To go on where it has stopped, add --group %s. To begin again, add --group %s",
            worker->options->input, output, group, worker->options->group);
    if (error == ERROR_GROUP_AUTHORIZATION_FAILED) /* So that group is not this user's. */
        return ERROR_NONE;
    return pipe_judge(worker, error, "read the group's offsets of", worker->options->input, "READ");
}
