/* SPDX-License-Identifier: Apache-2.0 */
/* Subscriptions by regular expression. A heartbeat starts the matching, and a later one of a member
 * with that expression takes the result: only a request can tell what its user may see. */
#include "group/consumer/consumer.h"
#include "group/consumer/matching.h"

#include "base/pattern.h"
#include "wire/consumer_group_records.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum {
    REGEXES_MAX = 256,          /* Different ones in a group. */
    RESULT_BYTES_MAX = 1 << 20, /* The names of its topics are one record. */
    QUOTED_BYTES_MAX = 200,
};

struct consumer_regex {
    UT_hash_handle hh;
    uint32_t members;
    struct names topics; /* The group holds them while there are members. */
    bool is_stored;
    struct matching *matching; /* NULL until its first heartbeat. */
    uint64_t result_number;    /* The result that `topics` were taken from, */
    int64_t taken_ms;          /* and when. */
    char text[];
};

static struct slice text_of(const struct consumer_regex *regex)
{
    return slice_from(regex->text, regex->hh.keylen);
}

/* For a member whose `matched` is set. */
static struct consumer_regex *regex_of(const struct epoch_member *member)
{
    return container_of(member->matched, struct consumer_regex, topics);
}

static struct consumer_regex *regex_find(const struct consumer_group *group, struct slice text)
{
    struct consumer_regex *regex = NULL;
    if (text.size > 0)
        HASH_FIND(hh, group->regexes, text.data, text.size, regex);
    return regex;
}

/* NULL: out of memory. */
static struct consumer_regex *regex_find_or_add(struct consumer_group *group, struct slice text)
{
    struct consumer_regex *regex = regex_find(group, text);
    if (regex != NULL || (regex = counted_allocate(sizeof *regex + text.size)) == NULL)
        return regex;
    memcpy(regex->text, text.data, text.size);
    HASH_ADD_KEYPTR(hh, group->regexes, regex->text, text.size, regex);
    if (regex->hh.tbl != NULL)
        return regex;
    counted_free(regex);
    return NULL;
}

static void regex_free(struct consumer_group *group, struct consumer_regex *regex)
{
    HASH_DELETE(hh, group->regexes, regex);
    matching_free(regex->matching);
    names_free(&regex->topics);
    counted_free(regex);
}

static enum error refuse(struct group_call *call, struct slice text, const char *why)
{
    text.size = text.size > QUOTED_BYTES_MAX ? QUOTED_BYTES_MAX : text.size;
    return group_call_refuse(call, ERROR_INVALID_REGULAR_EXPRESSION,
                             "The regular expression `%.*s` %s.", SLICE_PRINT(text), why);
}

/* ---- members ---- */

static enum error member_attach(struct consumer_member *member)
{
    struct epoch_group *group = member->core.group;
    if (member->pattern.size == 0)
        return ERROR_NONE;
    struct consumer_regex *regex = regex_find_or_add(consumer_group_of(group), member->pattern);
    if (regex == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error =
        regex->members > 0 ? ERROR_NONE : epoch_group_hold_topics(group, &regex->topics);
    if (error == ERROR_TOO_LARGE) /* The next result finds out whether they fit. */
        names_free(&regex->topics);
    else if (error != ERROR_NONE)
        return error;
    regex->members++;
    epoch_member_set_matched(&member->core, &regex->topics);
    return ERROR_NONE;
}

enum error consumer_regex_member_leaves(struct epoch_member *member)
{
    struct consumer_group *group = consumer_group_of(member->group);
    if (member->matched == NULL)
        return ERROR_NONE;
    struct consumer_regex *regex = regex_of(member);
    epoch_member_set_matched(member, NULL);
    if (--regex->members > 0)
        return ERROR_NONE;
    epoch_group_release_topics(&group->core, &regex->topics);
    enum error error =
        regex->is_stored ? epoch_group_add_other(&group->core, text_of(regex), NULL) : ERROR_NONE;
    regex_free(group, regex);
    return error;
}

enum error consumer_regex_check(const struct group *base, struct slice member_id,
                                struct slice pattern, struct group_call *call)
{
    if (pattern.size == 0)
        return ERROR_NONE;
    if (base != NULL && base->epochs != NULL && base->epochs->type == &consumer_type) {
        const struct consumer_group *group = consumer_group_of(base->epochs);
        if (regex_find(group, pattern) != NULL)
            return ERROR_NONE;
        const struct epoch_member *member = epoch_member_find(base->epochs, member_id);
        bool replaces = member != NULL && member->matched != NULL && regex_of(member)->members == 1;
        if (HASH_COUNT(group->regexes) >= REGEXES_MAX && !replaces)
            return refuse(call, pattern, "is one too many: a group may have 256 different ones");
    }
    struct pattern *compiled = NULL;
    enum error error = pattern_new(pattern, &compiled);
    pattern_free(compiled);
    return error == ERROR_INVALID_REGULAR_EXPRESSION
               ? refuse(call, pattern, "is not in the supported syntax of RE2, or is too large")
               : error;
}

enum error consumer_regex_subscribe(struct consumer_member *member, struct slice pattern,
                                    bool *ret_changed)
{
    if (slice_compare(member->pattern, pattern) == 0)
        return ERROR_NONE;
    bool had_one = member->pattern.size > 0;
    enum error error = epoch_group_room(member->core.group, pattern.size, member->pattern.size);
    if (error != ERROR_NONE)
        return error;
    error = consumer_regex_member_leaves(&member->core);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(&member->core, &member->pattern, pattern);
    if (error == ERROR_NONE)
        error = member_attach(member);
    if (had_one || (member->core.matched != NULL && member->core.matched->count > 0))
        *ret_changed = true;
    return error;
}

/* ---- results ---- */

static enum error visible_matches(const struct consumer_regex *regex,
                                  const struct matching_result *result, struct group_call *call,
                                  struct names *ret_topics)
{
    struct slice *names = memory_allocate_array(result->names->count, sizeof *names);
    enum error error = names == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    uint32_t count = 0;
    size_t bytes = 0;
    for (uint32_t i = 0; error == ERROR_NONE && i < result->names->count; i++) {
        struct slice name = result->names->items[i];
        if (result->verdicts[i] == MATCH_NO || !call->may_describe(call, name))
            continue;
        names[count++] = name;
        bytes += name.size + 2;
        if (result->verdicts[i] == MATCH_UNDECIDED)
            error = refuse(call, text_of(regex), "is too costly to match against a topic's name");
        else if (bytes > RESULT_BYTES_MAX)
            error = refuse(call, text_of(regex), "matches more than 1 MiB of topic names");
    }
    if (error == ERROR_NONE && !names_make(names, count, ret_topics))
        error = ERROR_OUT_OF_MEMORY;
    memory_free(names);
    return error;
}

static enum error regex_store(struct epoch_group *group, struct consumer_regex *regex)
{
    struct consumer_group_regular_expression_value value = {
        .topics = regex->topics.count > 0 ? regex->topics.items : WIRE_EMPTY,
        .topics_count = regex->topics.count,
        .timestamp = executor_wall_clock_ms(group->base->coordinator->options.executor)};
    struct writer writer;
    writer_init(&writer);
    consumer_group_regular_expression_value_encode(&writer, 0, &value);
    regex->is_stored = true;
    return epoch_group_add_other(group, text_of(regex), &writer);
}

/* Swaps `topics` with those that the expression had. */
static enum error regex_set_topics(struct epoch_group *group, struct consumer_regex *regex,
                                   struct names *topics, struct group_call *call)
{
    enum error error = epoch_group_room_for_topics(group, topics, &regex->topics);
    if (error == ERROR_NONE)
        error = epoch_group_hold_topics(group, topics);
    if (error == ERROR_TOO_LARGE)
        return refuse(call, text_of(regex), "matches more topics than a group may subscribe to");
    if (error != ERROR_NONE)
        return error;
    struct names before = regex->topics;
    epoch_group_release_topics(group, &before);
    regex->topics = *topics;
    *topics = before;
    for (struct epoch_member *member = group->members; member != NULL; member = member->hh.next) {
        if (member->matched == &regex->topics)
            epoch_member_set_matched(member, &regex->topics);
    }
    return regex_store(group, regex);
}

enum error consumer_regex_refresh(struct consumer_member *member, struct group_call *call,
                                  bool *ret_changed)
{
    struct epoch_group *group = member->core.group;
    struct group_coordinator *coordinator = group->base->coordinator;
    if (member->core.matched == NULL)
        return ERROR_NONE;
    struct consumer_regex *regex = regex_of(&member->core);
    if (regex->matching == NULL)
        regex->matching = matching_new(coordinator, text_of(regex));
    struct matching_result result;
    enum error error =
        regex->matching == NULL ? ERROR_OUT_OF_MEMORY : matching_poll(regex->matching, &result);
    int64_t now_ms = executor_monotonic_ms(coordinator->options.executor);
    /* Nothing tells a group that access rules have changed. */
    if (error != ERROR_NONE || result.number == 0 ||
        (result.number == regex->result_number &&
         now_ms - regex->taken_ms < group->settings.regex_refresh_ms))
        return error;
    struct names topics = {0};
    error = visible_matches(regex, &result, call, &topics);
    if (error == ERROR_NONE && !names_equal(&topics, &regex->topics)) {
        error = regex_set_topics(group, regex, &topics, call);
        *ret_changed |= error == ERROR_NONE;
    } else if (error == ERROR_NONE && !regex->is_stored) {
        error = regex_store(group, regex);
    }
    names_free(&topics);
    if (error == ERROR_NONE) {
        regex->result_number = result.number;
        regex->taken_ms = now_ms;
    }
    return error;
}

bool consumer_regex_is_pending(const struct epoch_member *member)
{
    return member->matched != NULL && !regex_of(member)->is_stored;
}

/* ---- the group's life ---- */

enum error consumer_regex_decode(struct epoch_group *group, struct reader *key, struct arena *arena,
                                 struct reader *value)
{
    struct slice text = read_string(key, false, false);
    if (text.size == 0)
        return ERROR_MALFORMED;
    struct consumer_regex *regex = regex_find(consumer_group_of(group), text);
    if (value == NULL) {
        if (regex != NULL)
            regex_free(consumer_group_of(group), regex);
        return ERROR_NONE;
    }
    struct consumer_group_regular_expression_value stored;
    enum error error = consumer_group_regular_expression_value_decode(value, 0, arena, &stored);
    if (error != ERROR_NONE)
        return error;
    regex = regex_find_or_add(consumer_group_of(group), text);
    if (regex == NULL)
        return ERROR_OUT_OF_MEMORY;
    regex->is_stored = true;
    names_free(&regex->topics);
    return names_make(stored.topics, stored.topics_count, &regex->topics) ? ERROR_NONE
                                                                          : ERROR_OUT_OF_MEMORY;
}

enum error consumer_regex_loaded(struct epoch_group *group)
{
    enum error error = ERROR_NONE;
    for (struct epoch_member *member = group->members; member != NULL && error == ERROR_NONE;
         member = member->hh.next)
        error = member_attach(consumer_member_of(member));
    return error;
}

enum error consumer_regex_delete_all(struct epoch_group *group)
{
    enum error error = ERROR_NONE;
    for (const struct consumer_regex *regex = consumer_group_of(group)->regexes;
         regex != NULL && error == ERROR_NONE; regex = regex->hh.next) {
        if (regex->is_stored)
            error = epoch_group_add_other(group, text_of(regex), NULL);
    }
    return error;
}

void consumer_regex_clear(struct epoch_group *group)
{
    struct consumer_group *consumers = consumer_group_of(group);
    while (consumers->regexes != NULL)
        regex_free(consumers, consumers->regexes);
}
