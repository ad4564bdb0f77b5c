/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the leaders whether a doubtful number fits the topic's records. */
#include "fs/kinds/records/time_check.h"

#include "base/calendar.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/tree/tree.h"

#include <sys/param.h>

/* Timestamps outside these, in 1973 and 5138, show that a topic counts time in its own way. */
#define USUAL_MS_MIN INT64_C(100000000000)
#define USUAL_MS_MAX INT64_C(100000000000000)

/* Among several partitions the highest verdict holds. */
enum verdict { VERDICT_NO_RECORDS, VERDICT_WRONG_UNIT, VERDICT_UNKNOWN, VERDICT_PASSES };

/* NULL: the op has failed. */
static struct client_stats *stats_make(struct node_op *op, int32_t partition)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic == NULL) {
        node_op_done(op, ERROR_STALE);
        return NULL;
    }
    if (partition < 0)
        return leader_stats_of_topic(op, topic);
    struct client_stats *stats = leader_stats_make(op, 1);
    if (stats != NULL)
        stats->each[0] = (struct client_stat){.topic_id = topic->id, .index = partition};
    return stats;
}

static const char *date_of(int64_t ms, char room[CALENDAR_TEXT_BYTES])
{
    struct calendar_time time = {ms / 1000, (int32_t)(ms % 1000) * 1000000};
    room[calendar_print(time, time.nanoseconds == 0 ? 0 : 3, room)] = '\0';
    return room;
}

/* ---- times in another unit ---- */

static enum verdict verdict_of(struct tree *tree, const struct client_stat *stat, bool is_early)
{
    const struct text_stat_response_partition_answer *answer = stat->answer;
    /* The op meets these errors too, and explains them better. */
    if (stat->error == ERROR_TOPIC_AUTHORIZATION_FAILED || stat->error == ERROR_UNSUPPORTED_VERSION)
        return VERDICT_PASSES;
    if (answer == NULL || answer->places_count != 2)
        return VERDICT_UNKNOWN;
    int64_t end = tree_end_offset(tree, answer->high_watermark, answer->last_stable_offset);
    int64_t first = answer->places[0].offset, at_limit = answer->places[1].offset;
    if (first >= end)
        return VERDICT_NO_RECORDS;
    return (is_early ? first < at_limit : at_limit < end) ? VERDICT_PASSES : VERDICT_WRONG_UNIT;
}

/* No index finds the oldest timestamp, so the first record of a partition stands for it. */
static bool verdict_await(struct node_op *op, int32_t partition, int64_t typed_ms, bool is_early,
                          enum verdict *ret_verdict)
{
    struct client_stats *stats = stats_make(op, partition);
    if (stats == NULL)
        return false;
    /* The digits of a date, read as milliseconds, may lie between the usual limits. */
    int64_t limit_ms = is_early ? MAX(USUAL_MS_MIN, typed_ms * 2) : MIN(USUAL_MS_MAX, typed_ms / 2);
    stats->must_be_exact = true;
    leader_stats_add_place(stats, (struct source_place){.kind = SOURCE_TIME, .value = 0});
    leader_stats_add_place(stats, (struct source_place){.kind = SOURCE_TIME, .value = limit_ms});
    if (!leader_stats_await(op, op->op.tree->options.answer_timeout_ms))
        return false;
    *ret_verdict = VERDICT_NO_RECORDS;
    for (uint32_t i = 0; i < stats->count; i++) {
        enum verdict verdict = verdict_of(op->op.tree, &stats->each[i], is_early);
        if (verdict > *ret_verdict)
            *ret_verdict = verdict;
    }
    return true;
}

bool time_check_await(struct node_op *op, const struct selector *selector, int32_t partition,
                      enum error refusal)
{
    int64_t meant_ms;
    if (selector->has_leading_zero) {
        node_op_fail(op, refusal,
                     "a number here has no leading zero, and a time needs its date and its zone, "
                     "as in @2026-08-23T09:30Z");
        return false;
    }
    const char *unit = selector_other_unit(selector, &meant_ms);
    if (unit == NULL)
        return true;
    enum verdict verdict;
    bool is_early = selector->value < meant_ms;
    if (!verdict_await(op, partition, selector->value, is_early, &verdict))
        return false;
    /* A program may give the same time to each partition in turn. */
    if (verdict == VERDICT_WRONG_UNIT && partition >= 0 &&
        !verdict_await(op, -1, selector->value, is_early, &verdict))
        return false;
    if (verdict == VERDICT_PASSES || verdict == VERDICT_NO_RECORDS)
        return true;
    char date[CALENDAR_TEXT_BYTES];
    bool is_known = verdict == VERDICT_WRONG_UNIT;
    if (op->op.verb == NULL) /* A look-up without a verb leaves no line in .errors. */
        op->op.verb = "open";
    node_op_fail(op, is_known ? refusal : ERROR_REQUEST_TIMED_OUT,
                 "@%lld looks like %s, but a time is in milliseconds since 1970: use @%lld, as "
                 "from date +%%s%%3N, or @%s%s",
                 (long long)selector->value, unit, (long long)meant_ms, date_of(meant_ms, date),
                 is_known ? ""
                          : ". A leader did not say whether the topic has such times: see .health");
    return false;
}

/* ---- names ---- */

struct name_check {
    struct selector places[2];
    int32_t partition;
    int64_t now_ms;
    void (*then)(struct node_op *op);
};

static const struct op_state_class name_check_class = {.size = sizeof(struct name_check)};

/* In 0@$(date +%s) the number is an offset. A busy partition really has such offsets, and its
 * readers may be ahead of its end or do without a leader. So only a far lower end refuses it. */
static bool offset_check_await(struct node_op *op, const struct name_check *check,
                               const struct selector *selector)
{
    int64_t meant_ms;
    char date[CALENDAR_TEXT_BYTES];
    if (!selector_offset_is_like_time(selector, check->now_ms, &meant_ms))
        return true;
    const struct client_stats *stats = stats_make(op, check->partition);
    if (stats == NULL || !leader_stats_await(op, op->op.tree->options.answer_timeout_ms))
        return false;
    const struct text_stat_response_partition_answer *answer = stats->each[0].answer;
    if (answer == NULL || answer->log_end_offset >= selector->value / 2)
        return true;
    op->op.verb = "open";
    node_op_fail(op, ERROR_NOT_FOUND,
                 "%lld looks like a time, but here it is an offset, and the partition ends at "
                 "%lld: use %d@%s, or %d@@%lld in milliseconds",
                 (long long)selector->value, (long long)answer->high_watermark, check->partition,
                 date_of(meant_ms, date), check->partition, (long long)meant_ms);
    return false;
}

static void name_check_run(struct node_op *op)
{
    const struct name_check *check = node_op_state(op, &name_check_class);
    for (int i = 0; i < 2; i++) {
        if (!time_check_await(op, &check->places[i], check->partition, ERROR_NOT_FOUND) ||
            !offset_check_await(op, check, &check->places[i]))
            return;
    }
    if (inode_alive(op->op.tree, op->op.inode))
        check->then(op);
    else
        node_op_done(op, ERROR_STALE);
}

static bool is_doubtful(const struct selector *selector, int64_t now_ms)
{
    int64_t meant_ms;
    return selector_other_unit(selector, &meant_ms) != NULL ||
           selector_offset_is_like_time(selector, now_ms, &meant_ms);
}

/* Times of day such as 09:30 and 14:00 would be read as ranges of offsets. True: the op has failed.
 */
static bool form_is_refused(struct node_op *op, const struct selector *from,
                            const struct selector *to, int64_t now_ms)
{
    char today[CALENDAR_TEXT_BYTES];
    struct calendar_time clock;
    const char *typed = strchr(op->name, '@') + 1;
    bool has_zero = from->has_leading_zero || to->has_leading_zero;
    if (!has_zero && !selector_range_is_reversed(from, to))
        return false;
    bool is_clock = calendar_parse_any(slice_of(typed), &clock) == CALENDAR_CLOCK;
    op->op.verb = "open";
    node_op_fail(op, ERROR_NOT_FOUND,
                 "%s. A time of day needs its date and its zone: %.*s%.*sT%sZ is in UTC, and "
                 "+02:00 in place of the Z names another zone",
                 has_zero ? "a number in a selector has no leading zero"
                          : "the range ends before it begins: name the earlier place first",
                 (int)(typed - op->name), op->name, CALENDAR_DATE_BYTES, date_of(now_ms, today),
                 is_clock ? typed : "09:30");
    return true;
}

void time_check_name(struct node_op *op, int32_t partition, void (*then)(struct node_op *op))
{
    struct selector from, to = {.kind = SELECTOR_END};
    bool has_end;
    const char *at = strchr(op->name, '@');
    int64_t now_ms = executor_wall_clock_ms(tree_executor(op->op.tree));
    /* A hand-over cannot wait, and the previous program has accepted the name. */
    if (at == NULL || op->finds != NULL ||
        !selector_parse_range(at + 1, now_ms, &from, &to, &has_end)) {
        then(op);
        return;
    }
    if (form_is_refused(op, &from, &to, now_ms))
        return;
    if (!is_doubtful(&from, now_ms) && !is_doubtful(&to, now_ms)) {
        then(op);
        return;
    }
    struct name_check *check = node_op_state(op, &name_check_class);
    if (check == NULL)
        return;
    *check = (struct name_check){{from, to}, partition, now_ms, then};
    node_op_spawn(op, name_check_run);
}
