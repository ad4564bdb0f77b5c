/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches batches from a partition's leader, and checks a reader's place with it. */
#include "fs/sources/leader.h"

#include "base/memory.h"

enum { BATCH_BYTES_MAX = 128 << 20, CALL_TIMEOUT_MS = 5000 };

static void look_done(struct remote_look *look)
{
    struct source_read *read = container_of(look, struct source_read, look);
    if (look->error == ERROR_NONE || read->cursor->source->replica != NULL)
        source_read_attempt(read);
    else
        source_read_finish(read, look->error);
}

/* After a request that has brought no batches. PENDING: the leader is new. */
static void read_go_on(struct source_read *read, enum error error)
{
    if (error == ERROR_NONE) {
        source_read_attempt(read);
    } else if (error == ERROR_PENDING) {
        read->damage.kind = CLIENT_DAMAGE_NONE;
        read->look = (struct remote_look){.topic_id = read->cursor->source->topic_id,
                                          .index = read->cursor->source->index,
                                          .source = read->cursor->source,
                                          .timeout_ms = source_read_left_ms(read),
                                          .done = look_done};
        remote_look_start(read->tree, &read->look);
    } else {
        source_read_finish(read, error);
    }
}

/* ---- requests ---- */

static void fetch_answered(struct source_read *read, struct fetch *fetch, enum error error);
static void check_answered(struct source_read *read, struct fetch *check, enum error error);

static void fetch_release(struct fetch *fetch)
{
    if (fetch == NULL || --fetch->references > 0)
        return;
    fetch->source->tree->sources->ahead_count -= fetch->is_ahead;
    client_request_done(&fetch->request);
    inode_unref(&fetch->source->tree->inodes, fetch->source->inode, 1);
    memory_free(fetch);
}

static struct fetch *fetch_new(struct source_cursor *cursor)
{
    struct fetch *fetch = memory_new(sizeof *fetch);
    fetch->source = cursor->source;
    fetch->cursor = cursor;
    fetch->references = 1;
    list_init(&fetch->joined);
    (void)inode_ref(cursor->source->inode);
    return fetch;
}

static void fetch_drop(struct fetch *fetch)
{
    fetch->cursor = NULL;
    shared_fetch_withdraw(fetch);
    if (fetch->request.is_running)
        client_request_cancel(&fetch->request);
    else
        fetch_release(fetch);
}

/* A replica has come to this node, or the topic is deleted. */
static bool is_needless(struct fetch *fetch)
{
    return fetch->protocol != NULL &&
           (inode_topic(fetch->source->tree, fetch->source->inode) == NULL ||
            source_choose(fetch->source)->protocol != fetch->protocol);
}

static bool request_should_retry(struct client_request *request, enum error error)
{
    struct fetch *fetch = fetch_of(request);
    return fetch->cursor != NULL && !fetch->is_ahead && error != ERROR_PENDING &&
           error_is_retriable(error) && !is_needless(fetch);
}

/* A failure may be due to the user, the place or the deadline of the fetch's own read. So the
 * others then ask for themselves, and all at once. */
static void joined_answer(struct fetch *fetch, enum error error)
{
    while (!list_empty(&fetch->joined)) {
        struct source_read *read =
            container_of(fetch->joined.next, struct source_read, joined_link);
        shared_fetch_leave(read);
        read->fetches_alone = error != ERROR_NONE && error != ERROR_INTERRUPTED;
        if (error == ERROR_NONE && shared_fetch_answers(fetch, read)) {
            fetch->references++;
            fetch_answered(read, fetch, ERROR_NONE);
        } else {
            source_read_attempt(read);
        }
    }
}

static void request_ended(struct client_request *request)
{
    struct fetch *fetch = fetch_of(request);
    struct tree *tree = fetch->source->tree;
    struct source_read *read = fetch->read;
    enum error error = request->timed_out ? ERROR_REQUEST_TIMED_OUT : request->error;
    fetch->took_ms = sources_now_ms(tree) - fetch->asked_ms;
    fetch->read = NULL;
    fetch->references++;
    shared_fetch_withdraw(fetch);
    if (read != NULL) {
        read->fetch = NULL;
        if (fetch->is_ahead)
            source_read_attempt(read);
        else if (fetch->protocol != NULL)
            fetch_answered(read, fetch, error);
        else
            check_answered(read, fetch, error);
    } else if (fetch->cursor == NULL) {
        fetch_release(fetch);
    }
    joined_answer(fetch, error);
    fetch_release(fetch);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

/* `read` is NULL for a fetch ahead. */
static void request_send(struct fetch *fetch, struct source_read *read)
{
    struct tree *tree = fetch->source->tree;
    fetch->read = read;
    if (read != NULL)
        read->fetch = fetch;
    fetch->request.should_retry = request_should_retry;
    fetch->request.done = request_ended;
    /* The tree waits for it as for an operation. */
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    client_request_start(&fetch->request,
                         read != NULL ? source_read_left_ms(read) : tree->options.write_timeout_ms);
}

/* False: the text positions of this leader are not known yet. */
static bool leader_note(struct fetch *fetch)
{
    const struct source *source = fetch->source;
    const struct remote_partition *known =
        remote_find(source->tree, &source->topic_id, source->index);
    if (known == NULL || known->epoch < fetch->request.route.leader_epoch)
        return false;
    fetch->known = *known;
    return true;
}

/* ---- the reader's place ---- */

static enum error check_prepare(struct client_request *request, int32_t wait_ms)
{
    struct fetch *check = fetch_of(request);
    (void)wait_ms;
    check->known.epoch = request->route.leader_epoch;
    if (!tree_can(check->source->tree)->tells_setbacks && !leader_note(check))
        return ERROR_PENDING;
    client_place_check_fill(request, check->cursor->place, check->known.epoch);
    return ERROR_NONE;
}

static void check_answered(struct source_read *read, struct fetch *check, enum error error)
{
    if (!check->request.timed_out)
        error = client_place_check_end(&check->request, read->cursor->place, &read->cut_offset);
    fetch_release(check);
    read_go_on(read, read->cut_offset >= 0 ? ERROR_OFFSET_OUT_OF_RANGE : error);
}

void leader_place_check(struct source_read *read)
{
    const struct source *source = read->cursor->source;
    struct fetch *check = fetch_new(read->cursor);
    client_place_check_init(&check->request, read->tree->broker, source->topic_id,
                            inode_name(topic_around(source->inode)), source->index);
    check->request.prepare = check_prepare;
    request_send(check, read);
}

/* Moves the place behind the batches. False: they are from a leader that is not checked. */
static bool place_note(struct source_cursor *cursor, const struct batch_run *run, int32_t epoch)
{
    bool tells_setbacks = tree_can(cursor->source->tree)->tells_setbacks;
    if (tells_setbacks ? source_cursor_is_due(cursor) : client_place_is_due(cursor->place, epoch))
        return false;
    if (run->size > 0 && tells_setbacks)
        source_cursor_rely(cursor, run->end_offset, epoch);
    else if (run->size > 0)
        client_place_note(cursor->place, run->end_offset, run->last_epoch, epoch);
    return true;
}

/* ---- fetching ---- */

static enum error fetch_prepare(struct client_request *request, int32_t wait_ms)
{
    struct fetch *fetch = fetch_of(request);
    (void)wait_ms;
    if (fetch->cursor == NULL)
        return ERROR_INTERRUPTED;
    if (request->route.node_id == request->broker->node_id)
        return ERROR_LEADER_NOT_AVAILABLE; /* The replica here is not ready yet. */
    if (!leader_note(fetch) || source_cursor_is_due(fetch->cursor))
        return ERROR_PENDING;
    fetch->asked_ms = sources_now_ms(fetch->source->tree);
    fetch->number = ++fetch->source->tree->sources->fetch_count;
    return fetch->protocol->fill(fetch);
}

static struct fetch *fetch_make(const struct source_read *read, struct source_point at)
{
    const struct source *source = read->cursor->source;
    const struct fetch_protocol *protocol = source->ops->protocol;
    struct tree *tree = read->tree;
    struct slice user = principal_user(read->caller);
    struct fetch *fetch = fetch_new(read->cursor);
    client_request_init(&fetch->request, tree->broker, user, protocol->api_key, protocol->version);
    struct client_request *request = &fetch->request;
    fetch->protocol = protocol;
    fetch->at = at;
    fetch->max_bytes = pacing_fetch_bytes(read);
    request->target = client_to_leader(source->topic_id, source->index);
    request->target.includes_trash = true;
    request->channel = CALL_READ;
    /* A slow link notices a silent broker by itself. */
    request->attempt_ms =
        tree_can(tree)->has_fast_link ? CALL_TIMEOUT_MS : tree->options.write_timeout_ms;
    request->prepare = fetch_prepare;
    request->error_of = protocol->error_of;
    return fetch;
}

static void ahead_start(const struct source_read *read, int64_t offset)
{
    struct fetch *ahead = fetch_make(read, source_point_at(read->cursor->source, offset));
    ahead->is_ahead = true;
    read->tree->sources->ahead_count++;
    read->cursor->ahead = ahead;
    request_send(ahead, NULL);
}

static int64_t first_offset_of(const struct fetch *fetch)
{
    if (fetch->records.size < BATCH_HEADER_BYTES)
        return -1;
    return (int64_t)load_be64(fetch->records.data + BATCH_BASE_OFFSET_AT);
}

/* A reader of text positions knows no offset until it has passed a record. -1: not known. */
static int64_t asked_offset(const struct source_read *read, const struct fetch *fetch)
{
    if (!tree_can(read->tree)->has_text_positions)
        return (int64_t)read->at.text;
    if (read->at.anchor.offset >= 0)
        return read->at.anchor.offset;
    if (!text_is_before(fetch->known.text_start, read->at.text))
        return fetch->known.log_start_offset;
    return first_offset_of(fetch);
}

static enum error batches_take(struct source_read *read, struct fetch *fetch,
                               struct batch_run *ret_run)
{
    struct source_batches *batches = &read->batches;
    uint64_t text =
        fetch->has_anchor_text ? fetch->anchor_text + read->at.anchor.line_bytes : read->at.text;
    read->has_skipped = text_is_before(text, fetch->text_start);
    if (read->has_skipped || fetch->is_below_start)
        text = fetch->text_start;
    *batches = (struct source_batches){
        .first_offset = first_offset_of(fetch),
        .first_text = fetch->first_text,
        .text = text,
        .start_text = fetch->text_start,
        .below_start = text == fetch->text_start && read->at.text != text,
        .moves = UINT32_MAX,
        .shifted_ns = fetch->shifted_ns,
        .end_offset = fetch->known.anchor_offset,
    };
    enum error error = fetch->protocol->holes_find(fetch, &batches->window);
    if (error == ERROR_NONE)
        error = batch_window_hold(&batches->window, fetch->request.frame, fetch->records, ret_run);
    if (error == ERROR_NONE && (ret_run->needed > BATCH_BYTES_MAX ||
                                (ret_run->size > 0 && text_is_before(text, fetch->first_text))))
        return ERROR_CORRUPT_MESSAGE;
    return error;
}

/* A new leader shows no record above its high watermark, which may be too low at first. */
static bool ends_too_early(const struct source_read *read, const struct fetch *fetch)
{
    return fetch->records.size == 0 && fetch->known.settling_until_ms != 0 &&
           read->cursor->proved_offset >= 0 && !source_read_has_all(read);
}

static void end_ask_again(struct source_read *read)
{
    if (source_read_left_ms(read) > 0) {
        read->must_look = true;
        source_read_pause(read);
    } else {
        read->lag_reason = NEW_LEADER_REASON;
        source_read_finish(read, ERROR_REQUEST_TIMED_OUT);
    }
}

static void fetch_answered(struct source_read *read, struct fetch *fetch, enum error error)
{
    struct source_cursor *cursor = read->cursor;
    struct batch_run run = {0};
    read->miss = fetch->miss;
    read->epoch = fetch->known.epoch;
    read->has_fetched = true;
    read->damage = (struct client_damage){CLIENT_DAMAGE_NONE, fetch->request.route.node_id,
                                          cursor->source->index, asked_offset(read, fetch)};
    if (fetch->request.response != NULL)
        read->damage.kind = error == ERROR_NONE ? CLIENT_DAMAGE_RECEIVED : CLIENT_DAMAGE_REPORTED;
    if (fetch->request.timed_out)
        cursor->fetch_bytes = 0; /* The link may have become slower. */
    if (error == ERROR_NONE && ends_too_early(read, fetch)) {
        fetch_release(fetch);
        end_ask_again(read);
        return;
    }
    if (error == ERROR_NONE)
        error = batches_take(read, fetch, &run);
    if (error == ERROR_NONE && run.needed == 0 && place_note(cursor, &run, read->epoch)) {
        read->asked_bytes = fetch->max_bytes;
        cursor->round_trip_ms = fetch->took_ms;
        fetch_release(fetch);
        if (run.size > 0 && pacing_arrived(read, &run))
            ahead_start(read, run.end_offset);
        source_read_finish(read, ERROR_NONE);
        return;
    }
    if (error == ERROR_NONE && run.needed > 0)
        read->least_bytes = (int32_t)run.needed;
    if (error == ERROR_NONE && source_read_left_ms(read) == 0)
        error = ERROR_REQUEST_TIMED_OUT; /* A leader may cut every answer short. */
    if (is_needless(fetch))
        error = ERROR_NONE;
    read->has_skipped = false;
    batch_window_close(&read->batches.window);
    fetch_release(fetch);
    if ((error == ERROR_STORAGE || read->damage.kind == CLIENT_DAMAGE_RECEIVED) &&
        read->miss.code == ERROR_NONE && source_read_left_ms(read) > 0 &&
        source_read_repeats(read, error))
        source_read_pause(read);
    else
        read_go_on(read, error);
}

/* A fetch ahead is only a guess, so no failure and no end of a file is learnt from it. */
static bool ahead_fits(const struct fetch *ahead, const struct source_point *at)
{
    bool has_text = tree_can(ahead->source->tree)->has_text_positions;
    if (has_text ? ahead->at.anchor.offset != at->anchor.offset || at->anchor.line_bytes > 0
                 : ahead->at.text != at->text)
        return false;
    return ahead->request.is_running ||
           (ahead->request.error == ERROR_NONE && ahead->records.size > 0 &&
            (!has_text || ahead->has_anchor_text));
}

static void ahead_drop(struct source_cursor *cursor)
{
    if (cursor->ahead == NULL || cursor->ahead->read != NULL)
        return;
    fetch_drop(cursor->ahead);
    cursor->ahead = NULL;
}

/* False: the read has to fetch for itself. */
static bool ahead_take(struct source_read *read)
{
    struct fetch *ahead = read->cursor->ahead;
    if (ahead == NULL || ahead->read != NULL || !ahead_fits(ahead, &read->at)) {
        ahead_drop(read->cursor);
        return false;
    }
    if (ahead->request.is_running) {
        ahead->read = read;
        read->fetch = ahead;
    } else {
        read->cursor->ahead = NULL;
        fetch_answered(read, ahead, ERROR_NONE);
    }
    return true;
}

struct source_batches leader_no_batches(const struct source_read *read)
{
    return (struct source_batches){.text = read->at.text,
                                   .moves = UINT32_MAX,
                                   .end_offset = leader_extent(read->cursor->source).end_offset};
}

void leader_read(struct source_read *read)
{
    if (read->must_look) {
        read->must_look = false;
        read_go_on(read, ERROR_PENDING);
        return;
    }
    if (pacing_end_is_known(read)) {
        read->batches = leader_no_batches(read);
        source_read_finish(read, ERROR_NONE);
        return;
    }
    if (ahead_take(read) || shared_fetch_join(read) || !pacing_turn_take(read))
        return;
    struct fetch *fetch = fetch_make(read, read->at);
    if (fetch->max_bytes < read->least_bytes)
        fetch->max_bytes = read->least_bytes;
    shared_fetch_offer(fetch, read);
    request_send(fetch, read);
}

void leader_read_stop(struct source_read *read)
{
    struct fetch *fetch = read->fetch;
    pacing_turn_leave(read);
    shared_fetch_leave(read);
    remote_look_stop(&read->look);
    if (fetch == NULL)
        return;
    read->fetch = NULL;
    fetch->read = NULL;
    if (!fetch->is_ahead)
        fetch_drop(fetch);
}

bool source_read_widen(struct source_read *read)
{
    if (read->asked_bytes > BATCH_BYTES_MAX / 2) {
        read->damage.kind = CLIENT_DAMAGE_NO_PROGRESS;
        return false;
    }
    read->least_bytes = 2 * read->asked_bytes;
    return true;
}

size_t source_cursor_bytes(const struct source_cursor *cursor)
{
    return cursor->ahead == NULL ? 0 : (size_t)cursor->ahead->max_bytes;
}

void source_cursor_rest(struct source_cursor *cursor, bool asks_less)
{
    ahead_drop(cursor);
    pacing_streaming_set(cursor, false);
    if (asks_less)
        cursor->fetch_bytes = 0;
}
