/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a file or a listing. A short answer is sent whole, so that a failure has a status. The next
 * read begins only when the stream has room, which bounds the memory of a slow reader. */
#include "base/memory.h"
#include "fs/formats/decoded.h"
#include "fs/web/events.h"
#include "fs/web/syntax.h"
#include "fs/web/transfer.h"
#include "handle/broker.h"
#include "handle/security/quotas.h"
#include "schema/json_print.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    PIECE_BYTES = 64 << 10,
    WAITING_READ_BYTES = 2 << 10,     /* A follower holds buffers of this size while it waits. */
    READ_BYTES_MAX = (512 << 10) - 1, /* A text with one more byte takes twice the memory. */
    HEARTBEAT_MS = 5000,
};

static void download_go_on(struct transfer *transfer);

/* ---- sending ---- */

static void stream_drained(struct web_call *call)
{
    struct transfer *transfer = call->context;
    transfer->download.is_full = false;
    if (transfer->download.awaits_room && !transfer->session.is_stopped)
        download_go_on(transfer);
}

static void stream_send(struct transfer *transfer, struct slice bytes)
{
    if (bytes.size > 0 && !web_stream_send(transfer->call, bytes))
        transfer->download.is_full = true;
}

static void stream_begin(struct transfer *transfer, int64_t length)
{
    struct web_call *call = transfer->call;
    struct text gathered = call->response->body;
    call->response->body = (struct text){0};
    call->drained = stream_drained;
    transfer->download.is_streaming = true;
    web_stream_begin(call, length);
    stream_send(transfer, slice_from(gathered.bytes, gathered.size));
    text_done(&gathered);
}

static void bytes_send(struct transfer *transfer, struct slice bytes)
{
    if (bytes.size == 0)
        return;
    if (!transfer->download.is_streaming) {
        struct text *body = &transfer->call->response->body;
        /* The next read of a queue may wait for ever. */
        if (!transfer->session.file->ops->changes_by_reading &&
            body->size + bytes.size < PIECE_BYTES && text_reserve(body, bytes.size)) {
            text_add_bytes(body, bytes.data, bytes.size);
            return;
        }
        stream_begin(transfer, HTTP_LENGTH_UNKNOWN);
    }
    stream_send(transfer, bytes);
}

/* Frees the text. False: the transfer has ended. */
static bool text_send(struct transfer *transfer, struct text *text)
{
    bool is_whole = !text->failed;
    if (is_whole)
        bytes_send(transfer, slice_from(text->bytes, text->size));
    else
        transfer_lacks_memory(transfer);
    text_done(text);
    return is_whole;
}

/* A read may wait for days, and its rule may be removed meanwhile. False: the transfer has ended.
 */
static bool rights_check(struct transfer *transfer)
{
    char reason[GUARD_REASON_BYTES];
    if (session_check_rights(&transfer->session, reason))
        return true;
    transfer_fail(transfer, 403, reason);
    return false;
}

/* Proxies close a silent stream. The comment has no empty line, which some clients take for an
 * event. */
static void heartbeat_due(struct timer *timer)
{
    struct transfer *transfer = container_of(timer, struct transfer, heartbeat);
    const struct download *download = &transfer->download;
    if (!rights_check(transfer))
        return;
    if (download->shows == SHOW_EVENTS && download->is_streaming && !download->is_full)
        stream_send(transfer, slice_of(":\n"));
    executor_timer_start(tree_executor(transfer->session.tree), timer, HEARTBEAT_MS);
}

/* ---- events ---- */

/* `id` may be empty. False: the transfer has ended. */
static bool events_prepare(struct transfer *transfer, struct slice id)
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
    struct events *events = transfer->events = memory_allocate(sizeof *events);
    if (events == NULL)
        return transfer_reject(transfer, 503, error_text(ERROR_OUT_OF_MEMORY));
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

/* The head goes out with the first id, so a client that has seen a 200 can resume without a gap.
 * False: the transfer has ended. */
static bool events_begin(struct transfer *transfer)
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
    stream_begin(transfer, HTTP_LENGTH_UNKNOWN);
    events_write_mark(transfer->events, "start", &start);
    return text_send(transfer, &start);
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
    struct open_file *file = transfer->session.file;
    size_t left = download->unsent.size - download->unsent_at, size_before = out->size;
    if (left == 0 || download->lines_left == 0)
        return ERROR_NOT_FOUND;
    const char *begin = download->unsent.bytes + download->unsent_at;
    const char *end = memchr(begin, download->shows == SHOW_EVENTS ? '\n' : '\0', left);
    if (end == NULL)
        return ERROR_NOT_FOUND;
    struct slice item = slice_from(begin, (size_t)(end - begin));
    int64_t log_start =
        file->ops->log_start == NULL ? -1 : file->ops->log_start(transfer->session.tree, file);
    enum error error = download->shows == SHOW_EVENTS
                           ? events_write_record(transfer->events, item, log_start, out)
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

/* An id may be much longer than its line, so items are formatted only while the stream has room.
 * False: the transfer has ended. */
static bool items_send(struct transfer *transfer)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && !transfer->download.is_full) {
        struct text piece = {0};
        while (error == ERROR_NONE && piece.size < PIECE_BYTES)
            error = item_write(transfer, &piece);
        if (!text_send(transfer, &piece))
            return false;
    }
    if (error == ERROR_NOT_FOUND)
        sent_items_drop(&transfer->download);
    else if (error != ERROR_NONE)
        events_fail(transfer, error);
    return error == ERROR_NONE || error == ERROR_NOT_FOUND;
}

/* ---- reading ---- */

static void download_end(struct transfer *transfer)
{
    struct text last = {0};
    const struct download *download = &transfer->download;
    if (download->bytes_left > 0 || (download->lines_left != 0 && download->unsent.size > 0)) {
        transfer_fail(transfer, 500, "the file has ended too early");
        return;
    }
    if (download->shows == SHOW_JSON_NAMES)
        text_add(&last, download->has_names ? "]\n" : "[]\n");
    if (download->shows == SHOW_EVENTS)
        events_write_mark(transfer->events, "end", &last);
    if (text_send(transfer, &last))
        transfer_answer(transfer, 200);
}

static void ack_call(struct session *session)
{
    const struct file_io io = {.bytes = slice_of("ack\n"), .waits = true};
    session->file->ops->write(session->tree, session_as_request(session), session->file, &io);
}

/* The answer ends only after the commit, so the client's next request gets the next record. */
static void last_record_ack(struct transfer *transfer)
{
    transfer->then = download_end;
    session_compute(&transfer->session, ack_call);
}

/* Returns the part of a read that `lines` allows. A read of a queue has one record, which must not
 * be cut at a newline in its value. */
static struct slice lines_take(struct transfer *transfer, struct slice data)
{
    int64_t *left = &transfer->download.lines_left;
    size_t size = 0;
    if (*left < 0)
        return data;
    if (transfer->session.file->ops->changes_by_reading) {
        *left -= slice_ends_with(data, "\n");
        return data;
    }
    while (*left > 0 && size < data.size)
        *left -= data.data[size++] == '\n';
    return slice_from(data.data, size);
}

static void quota_charge(struct transfer *transfer, size_t bytes)
{
    transfer->download.owed_ms =
        quotas_charge_bytes(transfer->session.tree->broker->quotas, &transfer->call->requester,
                            QUOTA_CONSUMER_BYTES, (double)bytes);
}

/* Reads grow while they come back full. */
static size_t next_read_bytes(const struct transfer *transfer, size_t got)
{
    const struct open_file *file = transfer->session.file;
    size_t least = file->inode->class->follows ? WAITING_READ_BYTES : PIECE_BYTES;
    if (file->ops->changes_by_reading || 4 * got > READ_BYTES_MAX)
        return READ_BYTES_MAX;
    return 4 * got > least ? 4 * got : least;
}

static void read_ended(struct transfer *transfer)
{
    struct download *download = &transfer->download;
    struct slice data = slice_from(transfer->data.bytes, transfer->data.size);
    if (data.size == 0) {
        download_end(transfer);
        return;
    }
    if (transfer->session.file->inode->class->follows && !rights_check(transfer))
        return;
    bool was_full = data.size == transfer->session.read_size;
    download->wanted_bytes = next_read_bytes(transfer, was_full ? data.size : 0);
    if (download->bytes_left > 0)
        download->bytes_left -= (int64_t)data.size;
    if (download->shows == SHOW_BYTES) {
        data = lines_take(transfer, data);
        bytes_send(transfer, data);
    } else {
        text_add_bytes(&download->unsent, data.data, data.size);
    }
    if (was_full) { /* A new buffer for each read would cost a fault for each of its pages. */
        transfer->session.output = transfer->data;
        transfer->session.output.size = 0;
        transfer->data = (struct text){0};
    }
    text_done(&transfer->data);
    quota_charge(transfer, data.size);
    transfer_charge(transfer, 2 * data.size); /* The stream holds a copy. */
    if (download->unsent.failed)
        transfer_lacks_memory(transfer);
    else
        download_go_on(transfer);
}

static void read_begin(struct transfer *transfer)
{
    const struct download *download = &transfer->download;
    int64_t size = (int64_t)download->wanted_bytes;
    if (!transfer->session.file->ops->changes_by_reading)
        size = quotas_read_bytes(transfer->session.tree->broker->quotas, &transfer->call->requester,
                                 size);
    if (download->bytes_left > 0 && download->bytes_left < size)
        size = download->bytes_left;
    transfer->session.read_size = size > 0 ? (size_t)size : 1;
    transfer_act(transfer, FILES_READ, read_ended);
}

static void download_go_on(struct transfer *transfer)
{
    struct download *download = &transfer->download;
    if (download->shows == SHOW_EVENTS && !download->is_streaming && !events_begin(transfer))
        return;
    if (!items_send(transfer))
        return;
    download->awaits_room = download->is_full;
    if (download->is_full)
        return;
    if (download->lines_left == 0 && download->acks_last)
        last_record_ack(transfer);
    else if (download->lines_left == 0 || download->bytes_left == 0)
        download_end(transfer);
    else
        transfer_delay(transfer, download->owed_ms, read_begin);
}

/* ---- opening ---- */

static bool tag_is_listed(struct slice header, const char *tag)
{
    return header_lists(header, tag) || header_lists(header, "*");
}

/* Only a file that never changes has a size, a tag and ranges. Returns the status. */
static int range_choose(struct transfer *transfer)
{
    char tag[80], range[80], topic_id[UUID_TEXT_BYTES];
    int64_t from, to;
    struct stat stat;
    struct session *session = &transfer->session;
    struct inode *inode = session->file->inode;
    struct http_response *response = transfer->call->response;
    inode_stat(session->tree, inode, &stat);
    int64_t size = stat.st_size;
    uuid_to_text(&inode->topic_id, topic_id);
    (void)snprintf(tag, sizeof tag, "\"%s-%" PRIx64 "-%" PRId64 "\"", topic_id, inode->identity,
                   size);
    response->type = "application/octet-stream";
    http_response_header(response, "ETag", tag);
    http_response_header(response, "Accept-Ranges", "bytes");
    struct slice if_match = transfer_header(transfer, "If-Match");
    struct slice if_range = transfer_header(transfer, "If-Range");
    if (if_match.size > 0 && !tag_is_listed(if_match, tag))
        return 412;
    if (tag_is_listed(transfer_header(transfer, "If-None-Match"), tag))
        return 304;
    bool takes_range = if_range.size == 0 || slice_equals_text(if_range, tag);
    int status = byte_range_parse(takes_range ? transfer_header(transfer, "Range") : SLICE_NULL,
                                  size, &from, &to);
    if (status == 416)
        (void)snprintf(range, sizeof range, "bytes */%" PRId64, size);
    else
        (void)snprintf(range, sizeof range, "bytes %" PRId64 "-%" PRId64 "/%" PRId64, from, to - 1,
                       size);
    if (status != 200)
        http_response_header(response, "Content-Range", range);
    session->position = (uint64_t)from;
    transfer->download.bytes_left = to - from;
    return status;
}

static void file_opened(struct transfer *transfer)
{
    struct download *download = &transfer->download;
    const struct open_file *file = transfer->session.file;
    bool is_head = transfer->call->http->is_head;
    bool has_size = file->ops->is_immutable && download->lines_left < 0;
    int status = has_size ? range_choose(transfer) : 200;
    if (status >= 300) {
        transfer_answer(transfer, status);
        return;
    }
    transfer->call->response->status = status;
    if (download->shows == SHOW_JSON_NAMES || download->shows == SHOW_EVENTS)
        transfer->call->response->type =
            download->shows == SHOW_EVENTS ? WEB_TYPE_EVENTS : WEB_TYPE_JSON;
    if (is_head || has_size || (file->inode->class->follows && download->shows == SHOW_BYTES))
        stream_begin(transfer, has_size ? download->bytes_left : HTTP_LENGTH_UNKNOWN);
    download->wanted_bytes = next_read_bytes(transfer, 0);
    transfer->heartbeat.fire = heartbeat_due;
    executor_timer_start(tree_executor(transfer->session.tree), &transfer->heartbeat, HEARTBEAT_MS);
    quota_charge(transfer, 0);
    transfer_charge(transfer, 0);
    if (is_head)
        transfer_answer(transfer, status);
    else
        download_go_on(transfer);
}

/* False: the transfer has ended. */
static bool limits_read(struct transfer *transfer, int64_t default_lines)
{
    struct download *download = &transfer->download;
    struct slice lines = http_request_parameter(transfer->call->http, "lines");
    download->bytes_left = -1;
    download->lines_left = default_lines;
    if (slice_is_null(lines) || (decimal_take(&lines, &download->lines_left) && lines.size == 0 &&
                                 download->lines_left > 0))
        return true;
    return transfer_reject(transfer, 400, "lines is a whole number above 0");
}

bool download_queue(struct transfer *transfer)
{
    struct slice name = slice_of(transfer->session.name);
    /* A stream of `take` would empty the queue into buffers that the client may never read. */
    if (!limits_read(transfer, prefix_take(&name, "take") ? 1 : -1))
        return false;
    if (prefix_take(&name, "claim") && transfer->download.lines_left > 0)
        return transfer_reject(transfer, 400,
                               "a claim ends with its request: leave out lines, and keep the "
                               "stream open until the work is done");
    transfer->download.acks_last = prefix_take(&name, "next");
    transfer->session.action = FILES_OPEN;
    transfer->then = file_opened;
    return true;
}

static bool path_found(struct transfer *transfer)
{
    const struct inode_class *class = transfer->session.found->class;
    struct slice accept = transfer_header(transfer, "Accept");
    struct slice id = transfer_header(transfer, "Last-Event-ID");
    if (id.size == 0)
        id = http_request_parameter(transfer->call->http, "after");
    if (!limits_read(transfer, -1))
        return false;
    if (class->follows && header_lists(accept, WEB_TYPE_EVENTS))
        return events_prepare(transfer, id);
    if (id.size > 0)
        return transfer_reject(
            transfer, 400,
            "an event's id needs a file below .follow, and Accept: " WEB_TYPE_EVENTS);
    if (class->file != NULL && class->file->changes_by_reading) {
        http_response_header(transfer->call->response, "Allow", "POST, PUT");
        return transfer_reject(transfer, 405,
                               "this file changes a group or a transaction, so it needs POST");
    }
    if (S_ISDIR(class->mode)) {
        transfer->session.action = FILES_OPEN_DIRECTORY;
        transfer->download.shows =
            header_lists(accept, WEB_TYPE_JSON) ? SHOW_JSON_NAMES : SHOW_NAMES;
    }
    return true;
}

void download_begin(struct transfer *transfer)
{
    static const struct next_offsets as_named = {0};
    transfer->session.offsets = &as_named; /* A plain follower must miss no record either. */
    transfer->found = path_found;
    transfer_act(transfer, FILES_OPEN, file_opened);
}
