/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the file of a download. The next read begins only when the stream has room, which bounds
 * the memory of a slow reader. */
#include "base/account.h"
#include "fs/door/current.h"
#include "fs/kinds/kinds.h"
#include "fs/web/download.h"
#include "fs/web/events.h"
#include "handle/broker.h"
#include "handle/security/quotas.h"

enum {
    WAITING_READ_BYTES = 2 << 10,     /* A follower holds buffers of this size while it waits. */
    READ_BYTES_MAX = (512 << 10) - 1, /* A text with one more byte takes twice the memory. */
    HEARTBEAT_MS = 5000,
    SILENT_HEARTBEATS_MAX = 58, /* The server drops a request without an answer after 5 minutes. */
};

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
 * event. The id moves past offsets without a record, or their removal by retention would look like
 * a gap. False: the transfer has ended. */
static bool heartbeat_send(struct transfer *transfer)
{
    struct text news = {0};
    struct next_offsets passed;
    text_add(&news, ":\n");
    if (!transfer->session.is_stopped && follower_passed(transfer->session.file, &passed))
        events_write_progress(transfer->events, &passed, transfer->session.search != NULL, &news);
    return download_send_text(transfer, &news);
}

static void heartbeat_due(struct timer *timer)
{
    struct transfer *transfer = container_of(timer, struct transfer, heartbeat);
    struct download *download = &transfer->download;
    if (!rights_check(transfer))
        return;
    const char *stall = session_check_stall(&transfer->session);
    if (stall != NULL) {
        transfer_fail(transfer, 503, stall);
        return;
    }
    if (transfer->session.file->ops->changes_by_reading && !download->is_streaming &&
        ++download->silent_heartbeats == SILENT_HEARTBEATS_MAX) {
        transfer_fail(transfer, 504, "no record has come: with max and wait that is no failure");
        return;
    }
    if (download->shows == SHOW_EVENTS && download->is_streaming && !download->is_full &&
        !heartbeat_send(transfer))
        return;
    executor_timer_start(tree_executor(transfer->session.tree), timer, HEARTBEAT_MS);
}

static void download_end(struct transfer *transfer)
{
    struct text last = {0};
    const struct download *download = &transfer->download;
    if (download->bytes_left > 0 || (download->lines_left != 0 && download->unsent.size > 0)) {
        transfer_fail(transfer, 500, "the file has ended too early");
        return;
    }
    if (!searching_tell(transfer, true))
        return;
    if (download->shows == SHOW_JSON_NAMES)
        text_add(&last, download->has_names ? "]\n" : "[]\n");
    if (download->shows == SHOW_EVENTS)
        events_write_mark(transfer->events, "end", &last);
    if (download_send_text(transfer, &last))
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

/* Reads grow while they come back full, unless HTTP has a quarter of its share of memory. */
static size_t next_read_bytes(const struct transfer *transfer, size_t got)
{
    const struct open_file *file = transfer->session.file;
    size_t least = file->inode->class->follows ? WAITING_READ_BYTES : PIECE_BYTES;
    if (!file->ops->changes_by_reading && 4 * got > PIECE_BYTES &&
        account_held(ACCOUNT_HTTP) > account_share(ACCOUNT_HTTP) / 4)
        return PIECE_BYTES - 1;
    if (file->ops->changes_by_reading || 4 * got > READ_BYTES_MAX)
        return READ_BYTES_MAX;
    return 4 * got > least ? 4 * got : least;
}

static void read_ended(struct transfer *transfer)
{
    struct download *download = &transfer->download;
    struct slice data = slice_from(transfer->data.bytes, transfer->data.size);
    if (data.size == 0 && !searching_goes_on(transfer)) {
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
        download_send(transfer, data);
    } else {
        text_add_bytes(&download->unsent, data.data, data.size);
    }
    size_t searched_bytes = searching_count(transfer, data);
    if (was_full) { /* A new buffer for each read would cost a fault for each of its pages. */
        transfer->session.output = transfer->data;
        transfer->session.output.size = 0;
        transfer->data = (struct text){0};
    }
    text_done(&transfer->data);
    quota_charge(transfer, data.size + searched_bytes);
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

void download_go_on(struct transfer *transfer)
{
    struct download *download = &transfer->download;
    if (download->shows == SHOW_EVENTS && !download->is_streaming &&
        !download_begin_events(transfer))
        return;
    if (!download_send_items(transfer))
        return;
    download->awaits_room = download->is_full;
    if (download->is_full)
        return;
    if (download->lines_left == 0 && download->acks_last)
        last_record_ack(transfer);
    else if (download->lines_left == 0 || download->bytes_left == 0)
        download_end(transfer);
    else if (searching_tell(transfer, false))
        transfer_delay(transfer, download->owed_ms, read_begin);
}

void download_read(struct transfer *transfer)
{
    transfer->download.wanted_bytes = next_read_bytes(transfer, 0);
    transfer->heartbeat.fire = heartbeat_due;
    executor_timer_start(tree_executor(transfer->session.tree), &transfer->heartbeat, HEARTBEAT_MS);
    quota_charge(transfer, 0);
    transfer_charge(transfer, 0);
    download_go_on(transfer);
}
