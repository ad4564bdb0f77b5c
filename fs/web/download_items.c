/* SPDX-License-Identifier: Apache-2.0 */
/* Formats what a download has read as events, or as the names of a listing. */
#include "base/memory.h"
#include "fs/formats/decoded.h"
#include "fs/web/download.h"
#include "fs/web/events.h"
#include "schema/json_print.h"

/* ---- events ---- */

bool download_prepare_events(struct transfer *transfer, struct slice id)
{
    struct session *session = &transfer->session;
    const struct inode *inode = session->found;
    const struct record_format *format = inode->class->format;
    const struct catalog_topic *topic = inode_topic(session->tree, inode);
    if (format != &json_format && format != &parsed_format && !format_is_decoded(format))
        return transfer_reject(transfer, 406,
                               "events need a view in JSON: follow .json, .parsed or .decoded");
    if (inode->index < 0 && topic != NULL && topic->partition_count > NEXT_OFFSETS_MAX)
        return transfer_reject(transfer, 400, EVENTS_WIDTH_REASON);
    struct events *events = transfer->events = memory_new(sizeof *events);
    events->topic_id = inode->topic_id;
    events->partition = inode->index;
    if (id.size > 0 && (!events_parse_id(id, events) || events->partition != inode->index))
        return transfer_reject(transfer, 400, "that is not the id of an event of this file");
    if (!uuid_equals(&events->topic_id, &inode->topic_id))
        return transfer_reject(
            transfer, 410,
            "the event's id belongs to another topic, or to a deleted one of this name");
    session->offsets = &events->offsets;
    transfer->download.shows = SHOW_EVENTS;
    return true;
}

static void events_fail(struct transfer *transfer, enum error error)
{
    if (error == ERROR_TOO_LARGE)
        transfer_fail(transfer, 400, EVENTS_WIDTH_REASON);
    else if (error == ERROR_STALE)
        transfer_fail(transfer, 410, "retention has removed records before they were sent");
    else
        transfer_fail(transfer, 500, error_text(error));
}

bool download_begin_events(struct transfer *transfer)
{
    struct text start = {0};
    struct open_file *file = transfer->session.file;
    struct next_offsets *offsets = &transfer->events->offsets;
    enum error error = offsets->count > 0 ? ERROR_NONE : file->ops->first_offsets(file, offsets);
    if (error == ERROR_PENDING) {
        transfer->download.wanted_bytes = 1;
        return true;
    }
    if (error != ERROR_NONE) {
        events_fail(transfer, error);
        return false;
    }
    transfer->write_failure = events_write_failure;
    download_stream_begin(transfer, HTTP_LENGTH_UNKNOWN);
    events_write_mark(transfer->events, "start", &start);
    return download_send_text(transfer, &start);
}

/* ---- items: the names of a listing, or the lines of events ---- */

static enum error name_write(struct download *download, struct slice name, struct text *out)
{
    if (download->shows == SHOW_NAMES) {
        text_add(out, "%.*s\n", SLICE_PRINT(name));
        return ERROR_NONE;
    }
    bool is_directory = slice_ends_with(name, "/");
    json_print_word(out, download->has_names ? ",\n{\"name\":" : "[{\"name\":");
    download->has_names = true;
    if (!json_print_if_utf8(out, slice_from(name.data, name.size - is_directory)))
        return ERROR_MALFORMED;
    json_print_word(out, is_directory ? ",\"directory\":true}" : ",\"directory\":false}");
    return ERROR_NONE;
}

/* NOT_FOUND: no whole item is left. */
static enum error item_write(struct transfer *transfer, struct text *out)
{
    struct download *download = &transfer->download;
    size_t left = download->unsent.size - download->unsent_at, size_before = out->size;
    if (left == 0 || download->lines_left == 0)
        return ERROR_NOT_FOUND;
    const char *begin = download->unsent.bytes + download->unsent_at;
    const char *end = memchr(begin, download->shows == SHOW_EVENTS ? '\n' : '\0', left);
    if (end == NULL)
        return ERROR_NOT_FOUND;
    struct slice item = slice_from(begin, (size_t)(end - begin));
    enum error error = download->shows == SHOW_EVENTS
                           ? events_write_record(transfer->events, item, out)
                           : name_write(download, item, out);
    download->unsent_at += item.size + 1;
    download->lines_left -= download->lines_left > 0 && out->size > size_before;
    return error;
}

static void sent_items_drop(struct download *download)
{
    struct text *unsent = &download->unsent;
    unsent->size -= download->unsent_at;
    if (unsent->size == 0)
        text_done(unsent);
    else
        memmove(unsent->bytes, unsent->bytes + download->unsent_at, unsent->size + 1);
    download->unsent_at = 0;
}

bool download_send_items(struct transfer *transfer)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && !transfer->download.is_full) {
        struct text piece = {0};
        while (error == ERROR_NONE && piece.size < PIECE_BYTES)
            error = item_write(transfer, &piece);
        if (!download_send_text(transfer, &piece))
            return false;
    }
    if (error == ERROR_NOT_FOUND)
        sent_items_drop(&transfer->download);
    else if (error != ERROR_NONE)
        events_fail(transfer, error);
    return error == ERROR_NONE || error == ERROR_NOT_FOUND;
}
