/* SPDX-License-Identifier: Apache-2.0 */
/* Where a selection such as `0@-100` begins and ends. */
#include "base/assertion.h"
#include "fs/formats/selector.h"
#include "fs/kinds/records/partition_file.h"

/* A place, inside what is there. It becomes an offset at once: the end moves on between attempts.
 */
static enum error place_find(struct tree *tree, struct log *log, struct remote_place *place,
                             struct log_lookup *lookup)
{
    int64_t end = tree_end_offset(tree, log_visible_offset(log), log_stable_offset(log));
    if (place->kind == REMOTE_TIME) {
        struct log_found found;
        enum error error = log_find_timestamp(log, place->value, lookup, &found);
        if (error != ERROR_NONE)
            return error;
        place->value = found.offset >= 0 ? found.offset : end;
    } else if (place->kind == REMOTE_BEFORE_END) {
        struct log_last last;
        if (place->offset == 0 || place->offset > end)
            place->offset = end; /* Later attempts count from the same end. */
        enum error error =
            log_view_last(log, tree_view(tree), place->offset, place->value, lookup, &last);
        if (error != ERROR_NONE)
            return error;
        place->value = last.offset;
    }
    place->kind = REMOTE_OFFSET;
    if (place->value >= end) {
        place->offset = end;
        place->text = log_view_end(log, tree_view(tree));
        return ERROR_NONE;
    }
    place->offset = place->value < log_start_offset(log) ? log_start_offset(log) : place->value;
    return log_view_of_offset(log, tree_view(tree), place->offset, lookup, &place->text);
}

enum error view_places_find(struct tree *tree, struct inode *inode, struct remote_look *look,
                            struct log_lookup *lookup)
{
    struct log *log;
    if (look->place_count == 0 || !partition_has_log(records_of(inode)->partition))
        return ERROR_NONE; /* All are at 0. */
    enum error error = partition_log(records_of(inode)->partition, &log);
    for (uint32_t i = 0; error == ERROR_NONE && i < look->place_count; i++) {
        error = place_find(tree, log, &look->places[i], lookup);
        look->places[i].text -= (uint64_t)records_of(inode)->local_shift;
    }
    return error;
}

bool view_name_valid(struct tree *tree, const char *selector)
{
    struct selector from, to;
    bool has_end;
    return selector_parse_range(selector, executor_wall_clock_ms(tree_executor(tree)), &from, &to,
                                &has_end);
}

/* What a view's name says; *ret_to means something with *ret_has_end. */
static bool view_range(struct tree *tree, const struct inode *inode, struct selector *ret_from,
                       struct selector *ret_to, bool *ret_has_end)
{
    const char *text = strchr(inode->name, '@');
    ASSERT(text != NULL);
    return selector_parse_range(text + 1, executor_wall_clock_ms(tree_executor(tree)), ret_from,
                                ret_to, ret_has_end);
}

struct remote_place place_elsewhere(const struct selector *selector)
{
    struct remote_place place = {.kind = REMOTE_BEFORE_END};
    switch (selector->kind) {
    case SELECTOR_OFFSET:
        place.kind = REMOTE_OFFSET;
        place.value = selector->value;
        break;
    case SELECTOR_START:
        place.kind = REMOTE_OFFSET;
        break;
    case SELECTOR_END:
    case SELECTOR_FORWARD: /* Behind the end there is nothing. */
        break;
    case SELECTOR_BACKWARD:
        place.value = selector->value;
        break;
    case SELECTOR_TIME:
        place.kind = REMOTE_TIME;
        place.value = selector->value;
        break;
    }
    return place;
}

void view_places(struct tree *tree, const struct inode *inode, struct remote_look *look)
{
    struct selector from, to;
    bool has_end;
    if (records_of(inode)->pins > 0)
        return; /* `tail -f 0@-10` needs a start that stays. */
    if (!view_range(tree, inode, &from, &to, &has_end))
        return; /* The name was checked when it was looked up. */
    look->places[look->place_count++] = place_elsewhere(&from);
    if (has_end)
        look->places[look->place_count++] = place_elsewhere(&to);
}

void view_looked(struct inode *inode, const struct remote_look *look)
{
    if (look->error != ERROR_NONE || look->place_count == 0 || records_of(inode)->pins > 0)
        return;
    records_of(inode)->view_from = (struct view_edge){look->places[0].text, look->places[0].offset};
    records_of(inode)->view_to = VIEW_OPEN;
    if (look->place_count > 1)
        records_of(inode)->view_to =
            (struct view_edge){look->places[1].text, look->places[1].offset};
    if (records_of(inode)->view_to.offset < records_of(inode)->view_from.offset)
        records_of(inode)->view_to = records_of(inode)->view_from;
}
