/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the groups of the source, and adds those of which this cluster has copies.
 *
 * ListGroups gives no sign of groups whose coordinator is down or moving, or that the login may not
 * describe. So Metadata comes before and after it, for the leaders of __consumer_offsets and for
 * the login's rights. */
#include "mirror/state/groups.h"

#include "secure/acl.h"
#include "wire/api_list_groups.h"
#include "wire/api_metadata.h"

#include <stdlib.h>
#include <strings.h>

enum {
    METADATA_VERSION = 10, /* The last that tells the rights on the cluster. */
    LIST_VERSION = 5,
    LISTINGS_MAX = 3,
};

static const char offsets_topic[] = "__consumer_offsets";

static int by_id(const void *a, const void *b)
{
    return slice_compare(((const struct pass_group *)a)->id, ((const struct pass_group *)b)->id);
}

static int by_coordinator(const void *left, const void *right)
{
    const struct pass_group *a = left, *b = right;
    if (a->node_id != b->node_id)
        return a->node_id < b->node_id ? -1 : 1;
    return a->type != b->type ? (int)a->type - (int)b->type : by_id(a, b);
}

static struct pass_group *group_among(struct pass_group *groups, uint32_t count, struct slice id)
{
    return bsearch(&(struct pass_group){.id = id}, groups, count, sizeof *groups, by_id);
}

static bool is_asked(struct pass_run *run, int32_t node_id)
{
    list_each(struct client_request, request, &run->gather.requests, link) {
        const struct client_target *target = &request->target;
        if (target->kind == CLIENT_TO_NODE && target->node_id == node_id)
            return true;
    }
    return false;
}

/* ---- the groups that have copies here ---- */

static void holders_add(struct pass_run *run, const struct mirror_offsets_response *response,
                        uint32_t listed_count)
{
    struct group_work *work = run->work;
    for (uint32_t i = 0; i < response->groups_count; i++) {
        struct slice id = response->groups[i].group_id;
        struct pass_group *listed = group_among(work->groups, listed_count, id);
        bool is_chosen = mirror_patterns_match(run->pass->definition->groups, id);
        if (response->groups[i].is_left_over) {
            if (listed == NULL && is_chosen)
                pass_tell(run, PASS_REMARK,
                          "the source lacks group %.*s, which stays here: delete it if it was "
                          "deleted there",
                          SLICE_PRINT(id));
            continue;
        }
        if (listed != NULL && listed->type != GROUP_SHARE)
            listed->has_copies = true;
        else if (is_chosen)
            work->groups[work->group_count++] = (struct pass_group){.id = pass_copy(run, id),
                                                                    .node_id = PASS_UNLISTED,
                                                                    .is_empty = true,
                                                                    .has_copies = true};
    }
}

static void coordinators_ask(struct pass_run *run)
{
    const struct catalog *catalog = run->local->catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(offsets_topic));
    struct catalog_partition partition;
    client_gather_done(&run->gather);
    for (int32_t i = 0; topic != NULL && catalog_partition_find(catalog, topic, i, &partition);
         i++) {
        if (partition.leader < 0)
            pass_fail(run, ERROR_COORDINATOR_NOT_AVAILABLE, "%s/%d has no leader in this cluster",
                      offsets_topic, i);
        if (partition.leader < 0 || is_asked(run, partition.leader))
            continue;
        struct client_request *request = pass_offsets_request(run, partition.leader);
        pass_send(run, request);
    }
}

bool pass_coordinators_ask_await(struct pass_run *run, size_t *ret_count)
{
    enum pass_retry retry;
    do {
        coordinators_ask(run);
        if (!pass_answers_await(run))
            return false;
        bool has_failed = false;
        list_each(struct client_request, client_request, &run->gather.requests, link)
            has_failed |= client_request->error != ERROR_NONE;
        retry = has_failed ? pass_retry_await(run) : PASS_GO_ON;
    } while (retry == PASS_RETRY);
    if (retry == PASS_STOP)
        return false;
    *ret_count = 0;
    list_each(const struct client_request, request, &run->gather.requests, link) {
        if (request->error == ERROR_NONE)
            *ret_count += ((const struct mirror_offsets_response *)request->response)->groups_count;
        else
            pass_fail(run, request->error, "node %d does not list its groups: %s",
                      request->target.node_id, error_text(request->error));
    }
    return true;
}

static bool holders_list_await(struct pass_run *run)
{
    struct group_work *work = run->work;
    uint32_t listed_count = work->group_count;
    size_t count;
    if (!pass_coordinators_ask_await(run, &count))
        return false;
    struct pass_group *groups = pass_array(run, &run->arena, listed_count + count, sizeof *groups);
    if (groups == NULL)
        return false;
    memcpy(groups, work->groups, listed_count * sizeof *groups);
    work->groups = work->batch_end = groups;
    list_each(struct client_request, request, &run->gather.requests, link)
        if (request->error == ERROR_NONE)
            holders_add(run, request->response, listed_count);
    qsort(groups, work->group_count, sizeof *groups, by_coordinator);
    return !pass_is_over(run);
}

/* ---- whether the listing is whole ---- */

static enum error metadata_error(struct client_request *request)
{
    const struct metadata_response *response = request->response;
    return response->topics_count == 1 && response->brokers_count > 0 ? ERROR_NONE : ERROR_NETWORK;
}

/* NULL: the pass is over. */
static const struct metadata_response *metadata_await(struct pass_run *run)
{
    struct client_request *request = pass_request(run, run->source, API_METADATA, METADATA_VERSION);
    struct metadata_request *body = request->body;
    body->topics = pass_array(run, &request->arena, 1, sizeof *body->topics);
    if (body->topics == NULL)
        return NULL;
    body->topics->name = slice_of(offsets_topic);
    body->topics_count = 1;
    body->allow_auto_topic_creation = false;
    body->include_cluster_authorized_operations = true;
    request->error_of = metadata_error;
    pass_send(run, request);
    return pass_answers_await(run) && pass_check(run, request->error) ? request->response : NULL;
}

/* It rises with every change of a coordinator. */
static int64_t epochs_sum(const struct metadata_response_topic *topic)
{
    int64_t sum = topic->partitions_count;
    for (uint32_t i = 0; i < topic->partitions_count; i++)
        sum += topic->partitions[i].leader_epoch;
    return sum;
}

/* Whether the patterns are plain names, which were all listed. */
static bool has_all_named(const struct group_work *work, const char *patterns)
{
    for (const char *at = patterns;; at++) {
        size_t size = strcspn(at, ",");
        if (size == 0 || *at == '!' || !mirror_pattern_is_name(slice_from(at, size)) ||
            group_among(work->groups, work->group_count, slice_from(at, size)) == NULL)
            return false;
        at += size;
        if (*at == '\0')
            return true;
    }
}

/* A switch is final, and after a typing mistake it would leave a group's offsets behind. */
static void patterns_check(struct pass_run *run)
{
    const struct group_work *work = run->work;
    const char *patterns = run->pass->definition->groups;
    for (struct slice pattern; config_list_next(&patterns, &pattern);) {
        bool matches = pattern.data[0] == '!' || slice_equals_text(pattern, "*");
        for (uint32_t i = 0; i < work->group_count && !matches; i++)
            matches = mirror_pattern_matches(pattern, work->groups[i].id);
        if (!matches)
            pass_tell(run, work->is_last ? PASS_OBSTACLE : PASS_REMARK,
                      "%.*s matches no group on the source: correct it with topicfs mirror set %s "
                      "--groups",
                      SLICE_PRINT(pattern), run->pass->definition->name);
    }
}

static void wholeness_check(struct pass_run *run, const struct metadata_response *metadata,
                            int64_t listed_epochs)
{
    const struct metadata_response_topic *topic = metadata->topics;
    enum error error = error_from_kafka(topic->error_code);
    bool sees_all = ((uint32_t)metadata->cluster_authorized_operations >> ACL_DESCRIBE & 1) != 0;
    if (!sees_all || error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        pass_fail(run, ERROR_CLUSTER_AUTHORIZATION_FAILED,
                  "the source may hide groups: allow the login DESCRIBE on the cluster and on the "
                  "topic %s, or give --groups the exact names",
                  offsets_topic);
        return;
    }
    bool is_whole = (error == ERROR_NONE || error == ERROR_UNKNOWN_TOPIC_OR_PARTITION) &&
                    epochs_sum(topic) == listed_epochs;
    for (uint32_t i = 0; is_whole && i < topic->partitions_count; i++)
        is_whole = is_asked(run, topic->partitions[i].leader_id);
    if (!is_whole)
        pass_fail(run, ERROR_COORDINATOR_NOT_AVAILABLE,
                  "the source does not list all groups: a partition of its %s has no steady leader",
                  offsets_topic);
}

/* ---- the source's groups ---- */

static bool is_word(struct slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}

static void listed_add(struct pass_run *run, const struct client_request *request)
{
    struct group_work *work = run->work;
    const struct list_groups_response *response = request->response;
    char meant[MIRROR_PATTERNS_BYTES];
    bool may_be_misread = mirror_patterns_loosen(run->pass->definition->groups, meant);
    for (uint32_t i = 0; i < response->groups_count; i++) {
        const struct list_groups_response_listed_group *listed = &response->groups[i];
        if (!mirror_patterns_match(run->pass->definition->groups, listed->group_id)) {
            if (may_be_misread && mirror_patterns_match(meant, listed->group_id))
                doubt_add(&run->pass->doubts, "groups",
                          "group %.*s is left out, because .* is no regular expression here: write "
                          "* in the mirror's groups, or exclude it with !",
                          SLICE_PRINT(listed->group_id));
            continue;
        }
        enum group_type type = GROUP_CLASSIC;
        while (listed->group_type.size > 0 && type < GROUP_TYPE_COUNT &&
               !is_word(listed->group_type, group_type_name(type)))
            type++;
        if (type == GROUP_TYPE_COUNT)
            pass_fail(run, ERROR_UNSUPPORTED_VERSION, "group %.*s has the unknown type %.*s",
                      SLICE_PRINT(listed->group_id), SLICE_PRINT(listed->group_type));
        else
            work->groups[work->group_count++] =
                (struct pass_group){.id = pass_copy(run, listed->group_id),
                                    .type = type,
                                    .node_id = request->target.node_id,
                                    .is_empty = is_word(listed->group_state, "Empty")};
    }
}

static bool listing_take(struct pass_run *run)
{
    struct group_work *work = run->work;
    size_t count = 0;
    list_each(const struct client_request, request, &run->gather.requests, link) {
        if (request->error != ERROR_NONE)
            pass_fail(run, request->error, "broker %d of the source does not list its groups: %s",
                      request->target.node_id, error_text(request->error));
        else if (request->api->key == API_LIST_GROUPS)
            count += ((const struct list_groups_response *)request->response)->groups_count;
    }
    work->groups = pass_array(run, &run->arena, count, sizeof *work->groups);
    if (work->groups == NULL)
        return false;
    list_each(const struct client_request, request, &run->gather.requests, link)
        if (request->error == ERROR_NONE && request->api->key == API_LIST_GROUPS)
            listed_add(run, request);
    qsort(work->groups, work->group_count, sizeof *work->groups, by_id);
    return !pass_is_over(run);
}

static enum error list_error(struct client_request *request)
{
    return error_from_kafka(((const struct list_groups_response *)request->response)->error_code);
}

static void brokers_ask(struct pass_run *run, const struct metadata_response *metadata)
{
    for (uint32_t i = 0; i < metadata->brokers_count; i++) {
        int32_t node_id = metadata->brokers[i].node_id;
        /* The catalog bounds their number. A coordinator that it lacks fails the later check. */
        if (catalog_node_find(run->source->catalog, node_id) == NULL || is_asked(run, node_id))
            continue;
        struct client_request *request =
            pass_request(run, run->source, API_LIST_GROUPS, LIST_VERSION);
        request->target = client_to_node(node_id);
        request->error_of = list_error;
        pass_send(run, request);
    }
}

bool pass_groups_list_await(struct pass_run *run)
{
    const struct metadata_response *before, *after;
    uint32_t listings = 0;
    do {
        client_gather_done(&run->gather);
        if ((before = metadata_await(run)) == NULL)
            return false;
        brokers_ask(run, before);
        if (!pass_answers_await(run) || (after = metadata_await(run)) == NULL)
            return false;
    } while (epochs_sum(after->topics) != epochs_sum(before->topics) && ++listings < LISTINGS_MAX);
    if (!listing_take(run))
        return false;
    if (!has_all_named(run->work, run->pass->definition->groups))
        wholeness_check(run, after, epochs_sum(before->topics));
    patterns_check(run);
    return holders_list_await(run);
}
