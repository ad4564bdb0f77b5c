/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the losses, chooses the replica that repairs each, and gives them up on an order. */
#include "backup/losses.h"

#include "backup/restore.h"
#include "backup/tiers.h"

enum {
    HEAD_NUMBERS = 3,
    NUMBERS_MAX = HEAD_NUMBERS + 2 * LOSS_RANGES_MAX + CATALOG_REPLICAS_MAX,
    NUMBER_BYTES = 21,
    PROPOSAL_MS = 10000
};

/* ---- the note ---- */

bool losses_of(const struct catalog *catalog, const struct uuid *topic_id, int32_t partition,
               struct loss *ret_loss)
{
    struct catalog_note place = {NOTE_LOST, *topic_id, partition};
    return note_find(catalog, place, ret_loss) == NOTE_FOUND;
}

enum error losses_note_await(struct procedure *self, struct broker *broker,
                             const struct uuid *topic_id, int32_t partition,
                             const struct loss *loss)
{
    struct catalog_note note = {NOTE_LOST, *topic_id, partition};
    char text[NUMBERS_MAX * NUMBER_BYTES];
    (void)note_write(loss, text, sizeof text);
    struct catalog_command command = catalog_note_command(
        note, -1, catalog_note_find(broker->catalog, note), loss->range_count > 0 ? text : NULL);
    return proposal_await(self, broker, &command, PROPOSAL_MS, NULL);
}

bool losses_each(const struct catalog *catalog,
                 bool (*each)(void *context, const struct catalog_topic *topic, int32_t partition,
                              const struct loss *loss),
                 void *context)
{
    struct loss loss;
    catalog_for_held(topic, catalog)
        for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
            if (losses_of(catalog, &topic->id, i, &loss) && !each(context, topic, i, &loss))
                return false;
    return true;
}

/* ---- ranges and turns ---- */

void loss_add(struct loss *loss, int64_t from_offset, int64_t to_offset)
{
    struct loss_range *ranges = loss->ranges;
    if (loss->range_count > 0 && ranges[loss->range_count - 1].to_offset == from_offset) {
        ranges[loss->range_count - 1].to_offset = to_offset;
        return;
    }
    if (loss->range_count == LOSS_RANGES_MAX) {
        ranges[1].from_offset = ranges[0].from_offset;
        memmove(ranges, ranges + 1, --loss->range_count * sizeof *ranges);
        loss->flags |= LOSS_MERGED;
    }
    ranges[loss->range_count++] = (struct loss_range){from_offset, to_offset};
}

int64_t loss_next(const struct loss *loss, int64_t offset)
{
    for (uint32_t i = 0; i < loss->range_count; i++)
        if (loss->ranges[i].to_offset > offset)
            return loss->ranges[i].from_offset > offset ? loss->ranges[i].from_offset : offset;
    return INT64_MAX;
}

static bool has_turns(const struct catalog *catalog, const struct catalog_topic *topic,
                      int32_t partition, struct catalog_partition *ret_place)
{
    return topic != NULL && tiers_topic_is_tiered(topic) && !restore_has_topic(catalog, topic) &&
           !restore_has_partition(catalog, &topic->id, partition) &&
           catalog_partition_find(catalog, topic, partition, ret_place) && ret_place->leader >= 0;
}

static bool has_tried(const struct loss *loss, int32_t node_id)
{
    for (uint32_t i = 0; i < loss->tried_count; i++)
        if (loss->tried[i] == node_id)
            return true;
    return false;
}

int32_t loss_turn(const struct loss *loss, const struct catalog *catalog,
                  const struct uuid *topic_id, int32_t partition)
{
    struct catalog_partition place;
    if (loss->range_count == 0 || loss->tried_count == CATALOG_REPLICAS_MAX ||
        !has_turns(catalog, catalog_held_find_id(catalog, topic_id), partition, &place))
        return -1;
    if (!has_tried(loss, place.leader))
        return place.leader;
    for (uint32_t i = 0; (loss->flags & LOSS_MANIFEST) == 0 && i < place.replica_count; i++) {
        const struct catalog_node *node = catalog_node_find(catalog, place.replicas[i]);
        if (node != NULL && !node->fenced && !has_tried(loss, node->id))
            return node->id;
    }
    return -1;
}

/* ---- for the operator ---- */

static void offsets_write(struct text *text, const struct catalog_topic *topic, int32_t partition,
                          const struct loss *loss)
{
    text_add(text, "%s/%d%s, %soffsets", topic->name, partition,
             topic->deleted_ms != 0 ? " in the trash" : "",
             (loss->flags & LOSS_MANIFEST) != 0 ? "the manifest of "
             : (loss->flags & LOSS_MERGED) != 0 ? "some of the "
                                                : "");
    for (uint32_t i = 0; i < loss->range_count; i++)
        text_add(text, "%s %lld to %lld", i > 0 ? "," : "", (long long)loss->ranges[i].from_offset,
                 (long long)loss->ranges[i].to_offset - 1);
}

struct lines {
    const struct catalog *catalog;
    const char *prefix;
    uint32_t most, count;
    struct text *text;
};

static bool line_write(void *context, const struct catalog_topic *topic, int32_t partition,
                       const struct loss *loss)
{
    struct lines *lines = context;
    struct catalog_partition place;
    if (++lines->count > lines->most)
        return true;
    int32_t turn = loss_turn(loss, lines->catalog, &topic->id, partition);
    text_add(lines->text, "%sthe bucket lacks ", lines->prefix);
    offsets_write(lines->text, topic, partition, loss);
    if (turn >= 0)
        text_add(lines->text, "; node %d uploads what its disk has\n", turn);
    else if (!has_turns(lines->catalog, topic, partition, &place))
        text_add(lines->text, "; the repair waits until the partition is open\n");
    else
        text_add(lines->text,
                 "; put the objects back, or run `topicfs backup repair --give-up %s/%d`\n",
                 topic->name, partition);
    return true;
}

void losses_write(const struct catalog *catalog, const char *prefix, uint32_t most,
                  struct text *text)
{
    struct lines lines = {.catalog = catalog, .prefix = prefix, .most = most, .text = text};
    (void)losses_each(catalog, line_write, &lines);
    if (lines.count > most)
        text_add(text,
                 "%sthe bucket lacks records of %u more partitions; run `topicfs backup verify`\n",
                 prefix, lines.count - most);
}

/* ---- giving up ---- */

static bool is_meant(const struct losses_order *order, const struct catalog_topic *topic,
                     int32_t partition)
{
    struct catalog_partition place;
    return strcmp(topic->name, order->topic) == 0 &&
           (order->partition < 0 || order->partition == partition) &&
           has_turns(order->broker->catalog, topic, partition, &place);
}

static bool meant_name(void *context, const struct catalog_topic *topic, int32_t partition,
                       const struct loss *loss)
{
    struct losses_order *order = context;
    if (is_meant(order, topic, partition)) {
        offsets_write(&order->named, topic, partition, loss);
        text_add(&order->named, "\n");
    }
    return true;
}

/* A check may change a note while the order runs. The operator has not seen that loss. */
static bool was_named(struct losses_order *order, const struct catalog_topic *topic,
                      int32_t partition, const struct loss *loss)
{
    struct text line = {0};
    offsets_write(&line, topic, partition, loss);
    text_add(&line, "\n");
    bool is_found = !line.failed && strstr(order->named.bytes, line.bytes) != NULL;
    if (line.failed)
        (void)failure_at(&order->failure, ERROR_OUT_OF_MEMORY, "give up records");
    text_done(&line);
    return is_found;
}

struct meant_search {
    struct losses_order *order;
    struct uuid topic_id;
    int32_t partition;
    struct loss loss;
};

static bool meant_find(void *context, const struct catalog_topic *topic, int32_t partition,
                       const struct loss *loss)
{
    struct meant_search *search = context;
    if ((loss->flags & LOSS_GIVEN_UP) != 0 || !is_meant(search->order, topic, partition) ||
        !was_named(search->order, topic, partition, loss))
        return true;
    *search = (struct meant_search){search->order, topic->id, partition, *loss};
    return false;
}

bool losses_ahead_names(const struct catalog *catalog, const char *checkpoint)
{
    struct ahead_note note;
    return note_find(catalog, catalog_cluster_note(NOTE_AHEAD), &note) == NOTE_FOUND &&
           strcmp(note.checkpoint, checkpoint) == 0;
}

/* A later loss names another checkpoint, so its note stays. */
static enum error ahead_give_up_await(struct procedure *self, struct broker *broker)
{
    struct catalog_note note = catalog_cluster_note(NOTE_AHEAD);
    struct catalog_command command =
        catalog_note_command(note, -1, catalog_note_find(broker->catalog, note), NULL);
    return proposal_await(self, broker, &command, PROPOSAL_MS, NULL);
}

/* A note that has changed meanwhile is no error: the search looks at it again. */
static void outcome_take(struct losses_order *order, enum error error)
{
    if (error != ERROR_NONE && error != ERROR_INVALID_UPDATE_VERSION &&
        order->failure.code == ERROR_NONE)
        (void)failure_because(&order->failure, ERROR_NOT_CONTROLLER,
                              "the order could not be stored: %s", error_text(error));
}

static void give_up_run(struct procedure *self)
{
    struct losses_order *order = container_of(self, struct losses_order, procedure);
    struct broker *broker = order->broker;
    bool is_ahead = losses_ahead_names(broker->catalog, order->topic);
    if (is_ahead)
        text_add(&order->named, "checkpoint %s and earlier ones\n", order->topic);
    (void)losses_each(broker->catalog, meant_name, order);
    if (order->named.failed)
        (void)failure_at(&order->failure, ERROR_OUT_OF_MEMORY, "give up records");
    else if (order->named.size == 0)
        (void)failure_because(&order->failure, ERROR_INVALID_REQUEST,
                              "nothing is given up: .health names no such loss of %.100s, or its "
                              "partition is not open",
                              order->topic);
    if (is_ahead && order->failure.code == ERROR_NONE)
        outcome_take(order, ahead_give_up_await(self, broker));
    struct meant_search next = {.order = order};
    while (order->failure.code == ERROR_NONE && !losses_each(broker->catalog, meant_find, &next)) {
        next.loss.flags |= LOSS_GIVEN_UP;
        next.loss.tried_count = 0;
        outcome_take(order,
                     losses_note_await(self, broker, &next.topic_id, next.partition, &next.loss));
    }
    order->error = order->failure.code;
}

static void give_up_ended(struct procedure *procedure)
{
    struct losses_order *order = container_of(procedure, struct losses_order, procedure);
    order->done(order);
}

void losses_give_up(struct backup *backup, struct losses_order *order)
{
    order->broker = backup->broker;
    procedure_start(&order->procedure, backup->broker->executor, give_up_run, give_up_ended);
}
