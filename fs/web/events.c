/* SPDX-License-Identifier: Apache-2.0 */
/* Writes events, and reads their ids. */
#include "fs/web/events.h"

#include "fs/web/syntax.h"
#include "schema/json_print.h"

_Static_assert(UUID_TEXT_BYTES + sizeof ".all" + NEXT_OFFSETS_MAX * sizeof "9223372036854775807" <=
                   4096,
               "an id comes back in a header, and proxies limit those");
_Static_assert(NEXT_OFFSETS_MAX == 200, "EVENTS_WIDTH_REASON names it");

bool events_parse_id(struct slice id, struct events *ret_events)
{
    char topic_id[UUID_TEXT_BYTES] = "";
    int64_t partition = -1;
    struct next_offsets *offsets = &ret_events->offsets;
    if (id.size < sizeof topic_id || id.data[sizeof topic_id - 1] != '.')
        return false;
    memcpy(topic_id, id.data, sizeof topic_id - 1);
    id = slice_from(id.data + sizeof topic_id, id.size - sizeof topic_id);
    if (!uuid_from_text(topic_id, &ret_events->topic_id) ||
        !(prefix_take(&id, "all") || decimal_take(&id, &partition)) || partition > INT32_MAX)
        return false;
    ret_events->partition = (int32_t)partition;
    for (offsets->count = 0; id.size > 0; offsets->count++) {
        if (offsets->count == (partition < 0 ? NEXT_OFFSETS_MAX : 1) || !prefix_take(&id, ".") ||
            !decimal_take(&id, &offsets->next[offsets->count]))
            return false;
    }
    return offsets->count > 0;
}

static void id_write(const struct events *events, struct text *out)
{
    char topic_id[UUID_TEXT_BYTES];
    uuid_to_text(&events->topic_id, topic_id);
    json_print_word(out, "id: ");
    json_print_word(out, topic_id);
    json_print_word(out, events->partition < 0 ? ".all" : ".");
    if (events->partition >= 0)
        text_add_number(out, events->partition);
    for (uint32_t i = 0; i < events->offsets.count; i++) {
        json_print_word(out, ".");
        text_add_number(out, events->offsets.next[i]);
    }
}

static void event_write(const struct events *events, struct slice data, struct text *out)
{
    id_write(events, out);
    json_print_word(out, "\ndata: ");
    text_add_bytes(out, data.data, data.size);
    json_print_word(out, "\n\n");
}

void events_write_mark(const struct events *events, const char *name, struct text *out)
{
    text_add(out, "event: %s\n", name);
    event_write(events, slice_of("{}"), out);
}

void events_write_progress(struct events *events, const struct next_offsets *reached,
                           bool is_search, struct text *out)
{
    struct next_offsets *sent = &events->offsets;
    bool has_moved = false;
    for (uint32_t i = 0; i < reached->count; i++) {
        if (i == sent->count)
            sent->next[sent->count++] = 0;
        if (sent->next[i] < reached->next[i]) {
            sent->next[i] = reached->next[i];
            has_moved = true;
        }
    }
    if (!has_moved)
        return;
    json_print_word(out, "event: progress\n");
    id_write(events, out);
    /* Some programs parse the data of each event. Others take each line "data: " of a plain stream
     * for a record, once it has started. The space is optional, so this serves both. */
    json_print_word(out, is_search ? "\ndata: {}\n\n" : "\ndata:{}\n\n");
}

void events_write_failure(struct text *out, int status, const char *reason)
{
    text_add(out, "event: failure\ndata: {\"status\":%d,\"reason\":", status);
    json_print_string(out, slice_of(reason));
    text_add(out, "}\n\n");
}

/* Each JSON view begins its line with json_head_write, and a topic's name has no comma. */
static bool place_read(struct slice line, int64_t *ret_partition, int64_t *ret_offset)
{
    const uint8_t *comma = memchr(line.data, ',', line.size);
    if (comma == NULL)
        return false;
    struct slice rest = slice_from(comma, line.size - (size_t)(comma - line.data));
    return prefix_take(&rest, ",\"partition\":") && decimal_take(&rest, ret_partition) &&
           prefix_take(&rest, ",\"offset\":") && decimal_take(&rest, ret_offset) &&
           *ret_offset < INT64_MAX;
}

enum error events_write_record(struct events *events, struct slice line, struct text *out)
{
    int64_t partition, offset;
    struct next_offsets *offsets = &events->offsets;
    if (!place_read(line, &partition, &offset) || memchr(line.data, '\r', line.size) != NULL)
        return ERROR_MALFORMED;
    int64_t index = events->partition < 0 ? partition : 0;
    if (index >= NEXT_OFFSETS_MAX)
        return ERROR_TOO_LARGE;
    while (offsets->count <= index) /* The topic has got more partitions. */
        offsets->next[offsets->count++] = 0;
    int64_t *next = &offsets->next[index];
    if (offset < *next) /* After an election a partition may end before the id for a moment. */
        return ERROR_NONE;
    *next = offset + 1;
    event_write(events, line, out);
    return ERROR_NONE;
}
