/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the index on behalf of an op, and reads from the log what the index does not hold. */
#include "fs/kinds/keys/key_op.h"

#include "base/memory.h"
#include "fs/formats/json.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"

#include <errno.h>
#include <stdio.h>

enum { HISTORY_MIB_MAX = 16, MISSES_MAX = 8, ENTRY_BYTES = 40, PAGE_NAMES_MAX = 4096 };

/* `sed -i.bak`, tar, and mv from another filesystem remove a key just before they write it. */
enum { REPLACING_MS = 60000 };

enum { WINNER_LOOK_MS = 20 };

struct key_reading {
    struct key_op *key;
    struct scan scan;
    uint32_t next; /* For the history: among found.versions. */
    bool has_record;
    struct text text;
    struct record_place place;
    struct schema_fetch fetch;
    struct schema_set schemas;
    struct schema_cursor cursor;
};

static void query_send(struct node_op *op);
static void reading_next(struct key_reading *reading);

static bool shows_value(enum key_view view)
{
    return view == KEY_VALUE || view == KEY_RECORD;
}

static bool shows_headers(enum key_view view)
{
    return view == KEY_HEADERS || view == KEY_RECORD;
}

/* ---- reading records ---- */

static void source_drop(struct key_reading *reading)
{
    struct source *source = reading->scan.source;
    scan_close(&reading->scan);
    if (source != NULL)
        inode_unref(&source->tree->inodes, source->inode, 1);
    reading->scan.source = NULL;
}

/* Compaction or retention may have taken the record since the index was read. If the index names it
 * again, the index is wrong. */
static void miss_note(struct key_op *key)
{
    int64_t offset = key->query.found.latest.offset;
    bool is_repeated = key->misses > 0 && offset == key->missed_offset;
    key->query.age = is_repeated ? KEYS_REBUILT : KEYS_OF_NOW;
    key->missed_offset = offset;
    if (++key->misses <= MISSES_MAX)
        query_send(key->op);
    else
        node_op_fail(key->op, ERROR_STORAGE, "the log kept changing under the read: try again");
}

static void reading_free(struct key_reading *reading)
{
    struct op *op = &reading->key->op->op;
    reading->key->reading = NULL;
    schema_fetch_stop(&reading->fetch);
    source_drop(reading);
    schema_set_done(&reading->schemas);
    text_done(&reading->text);
    memory_free(reading);
    op_unref(op);
}

/* NOT_FOUND: the log lacks a record that the index has named. */
static void reading_end(struct key_reading *reading, enum error error, const char *reason)
{
    struct key_op *key = reading->key;
    struct node_op *op = key->op;
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND) {
        op_complete(&op->op, error, reason);
        reading_free(reading);
        return;
    }
    op->text = reading->text;
    reading->text = (struct text){0};
    reading_free(reading);
    if (error == ERROR_NONE)
        key->then(key);
    else
        miss_note(key);
}

static enum error record_take(struct scan *scan, const struct record *record)
{
    struct key_reading *reading = container_of(scan, struct key_reading, scan);
    struct key_op *key = reading->key;
    struct text *headers = &key->query.found.headers;
    enum error error = ERROR_NONE;
    if (!slice_equals(record->key, key_bytes(&key->query.found.key)))
        return ERROR_NONE;
    if (reading->text.size > HISTORY_MIB_MAX << 20)
        return ERROR_TOO_LARGE;
    reading->has_record = true;
    reading->place.has_append_time = scan->walk.has_append_timestamp;
    if (shows_headers(key->view) && record->header_count > 0 && headers->size == 0)
        text_add_bytes(headers, record->headers.data, record->headers.size);
    if (shows_value(key->view) && !slice_is_null(record->value))
        text_add_bytes(&reading->text, record->value.data, record->value.size);
    if (key->view != KEY_DECODED && key->view != KEY_HISTORY)
        error = headers->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    else if (scan->source->tree->broker->registry == NULL)
        json_format.write(&reading->place, record, &reading->text);
    else
        error = decoded_write(&reading->cursor, &reading->place, record, &reading->text);
    return reading->text.failed ? ERROR_OUT_OF_MEMORY : error;
}

static void schemas_fetched(struct schema_fetch *fetch, enum error error, const char *reason)
{
    struct key_reading *reading = container_of(fetch, struct key_reading, fetch);
    if (error == ERROR_NONE)
        scan_start(&reading->scan);
    else
        reading_end(reading, error, reason);
}

static void scan_ended(struct scan *scan)
{
    struct key_reading *reading = container_of(scan, struct key_reading, scan);
    if (reading->key->op->op.complete) {
        reading_free(reading);
    } else if (scan->error == ERROR_PENDING) {
        reading->fetch.done = schemas_fetched;
        schema_fetch_for_reader(&reading->fetch, scan->source->tree, scan->source->inode,
                                &reading->cursor, scan->limit_offset);
    } else if (scan->loss != SCAN_WHOLE) {
        reading_end(reading, ERROR_NOT_FOUND, NULL);
    } else if (scan->error == ERROR_TOO_LARGE && scan->is_refused) {
        _Static_assert(HISTORY_MIB_MAX == 16, "the reason names it");
        reading_end(reading, scan->error,
                    "the records of this key are more than 16 MiB: search .json/all for them");
    } else if (scan->error == ERROR_REQUEST_TIMED_OUT &&
               source_extent(scan->source).end_offset < scan->limit_offset) {
        reading_end(reading, scan->error,
                    "the key's last record lies behind an open transaction, or this node lacks it: "
                    "try again later");
    } else if (scan->error != ERROR_NONE) {
        reading_end(reading, scan->error, scan->reason[0] != '\0' ? scan->reason : NULL);
    } else {
        reading_next(reading);
    }
}

static void reading_next(struct key_reading *reading)
{
    struct op *op = &reading->key->op->op;
    const struct key_found *found = &reading->key->query.found;
    bool is_history = reading->key->view == KEY_HISTORY;
    source_drop(reading);
    if (reading->next == (is_history ? found->version_count : 1)) {
        /* The index keeps a tombstone longer than the log does. */
        bool is_missed = !reading->has_record && key_found_has_value(found);
        reading_end(reading, is_missed ? ERROR_NOT_FOUND : ERROR_NONE, NULL);
        return;
    }
    const struct key_version *last = is_history ? &found->versions[reading->next] : &found->latest;
    struct source *source = key_source_get(op->tree, keys_around(op->inode), last->partition);
    if (source == NULL) {
        reading_end(reading, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    reading->next++;
    reading->place = (struct record_place){topic_around(op->inode)->name, last->partition, false};
    reading->cursor.set = &reading->schemas;
    reading->cursor.user = principal_user(op->caller);
    reading->cursor.partition = last->partition;
    reading->cursor.last[0] = reading->cursor.last[1] = NULL;
    reading->scan = (struct scan){
        .source = source,
        .caller = op->caller,
        .offset = is_history ? source_extent(source).offsets.log_start_offset : last->offset,
        .limit_offset = last->offset + 1,
        .is_brief = !is_history,
        .record = record_take,
        .done = scan_ended};
    scan_start(&reading->scan);
}

/* ---- asking ---- */

/* A history ends with the record that counts. */
static void latest_put_last(struct key_found *found)
{
    for (uint32_t i = 0; i + 1 < found->version_count; i++) {
        if (found->versions[i].partition == found->latest.partition) {
            found->versions[i] = found->versions[i + 1];
            found->versions[i + 1] = found->latest;
        }
    }
}

static bool needs_log(const struct key_op *key)
{
    const struct key_found *found = &key->query.found;
    if (key->view == KEY_HISTORY || (found->is_doubted && key->query.age != KEYS_AS_FOUND) ||
        (shows_headers(key->view) && found->has_headers && found->headers.size == 0))
        return true;
    return key_found_has_value(found) &&
           (key->view == KEY_DECODED || (shows_value(key->view) && !found->has_bytes));
}

static void found_take(struct key_op *key)
{
    struct key_found *found = &key->query.found;
    struct node_op *op = key->op;
    int64_t now_ms = executor_wall_clock_ms(tree_executor(op->op.tree));
    if (!key_found_has_value(found) && found->latest.timestamp < now_ms - REPLACING_MS) {
        found->has_headers = false;
        text_done(&found->headers);
    }
    if (!needs_log(key)) {
        if (shows_value(key->view)) {
            op->text = found->value;
            found->value = (struct text){0};
        }
        key->then(key);
    } else {
        key->reading = memory_new(sizeof *key->reading);
        atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
        key->reading->key = key;
        latest_put_last(found);
        reading_next(key->reading);
    }
}

/* A look-up without a verb would leave no line in .errors, and would turn EACCES into ENOENT. */
static void op_fail(struct node_op *op, enum error error, const char *reason)
{
    if (op->op.verb == NULL && error != ERROR_NOT_FOUND)
        op->op.verb = "lookup";
    op_complete(&op->op, error, reason);
}

static void answer_take(struct key_op *key, enum error error, const char *reason)
{
    struct node_op *op = key->op;
    if (error_to_errno(error) == ENOENT) /* That would mean "no such key". */
        error = ERROR_STORAGE;
    if (key->query.is_withdrawn) { /* The cancel completes the op, or has done so. */
        op_unref(&op->op);
        return;
    }
    if (!op->op.complete && error != ERROR_NONE) {
        if (key->has_claim && key->claim.refused != NULL)
            key->claim.refused(key, error);
        op_fail(op, error, reason);
    } else if (!op->op.complete) {
        found_take(key);
    }
    op_unref(&op->op);
}

static void query_answered(struct key_query *query)
{
    struct key_op *key = container_of(query, struct key_op, query);
    if (query->error == ERROR_NONE && !query->is_withdrawn && query->name[0] != '\0')
        key->since = key_query_next_since(query);
    answer_take(key, query->error, query->reason);
}

struct op_proof {
    struct key_proof proof;
    struct key_op *key;
};

static void proof_ended(struct key_proof *proof)
{
    struct op_proof *own = container_of(proof, struct op_proof, proof);
    struct key_op *key = own->key;
    key->proof = NULL;
    key_found_done(&key->query.found);
    key->query.found = proof->found;
    key->since = proof->since;
    answer_take(key, proof->error, proof->reason);
    memory_free(own);
}

static void proof_start(struct key_op *key)
{
    struct op_proof *own = memory_new(sizeof *own);
    own->key = key;
    key->proof = &own->proof;
    memcpy(own->proof.query.name, key->query.name, sizeof key->query.name);
    own->proof.version = key->claim.version;
    own->proof.partition = -1;
    own->proof.needs_now = key->claim.needs_now || key->misses > 0;
    own->proof.caller = key->op->op.caller;
    own->proof.done = proof_ended;
    key_proof_start(key->op->op.tree, key->op->op.inode, &own->proof);
}

static void state_cancel(void *state)
{
    struct key_op *key = state;
    key_query_withdraw(&key->query);
    topic_settings_wait_stop(&key->settings);
    if (key->proof != NULL)
        key_proof_cancel(key->proof);
    if (key->reading != NULL && key->reading->scan.is_running)
        scan_stop(&key->reading->scan);
    else if (key->reading != NULL)
        reading_free(key->reading);
}

static void state_done(void *state)
{
    struct key_op *key = state;
    key_found_done(&key->query.found);
    listing_done(&key->query.listing);
}

static const struct op_state_class state_class = {sizeof(struct key_op), state_cancel, state_done};

static void query_send(struct node_op *op)
{
    struct key_op *key = node_op_state(op, &state_class);
    text_done(&op->text);
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    if (key->has_claim)
        proof_start(key);
    else
        key_query_start(op->op.tree, keys_around(op->op.inode), &key->query);
}

bool key_op_is_forbidden(struct node_op *op)
{
    char reason[GUARD_REASON_BYTES];
    struct tree *tree = op->op.tree;
    enum error error = guard_check(tree, op->op.caller, op->op.inode, NEED_READ, reason);
    if (error != ERROR_NONE)
        op_fail(op, error, reason);
    else if (tree->options.read_uncommitted)
        op_fail(op, ERROR_NOT_PERMITTED, SCAN_UNCOMMITTED_REASON);
    else
        return false;
    return true;
}

static void ask(struct node_op *op, const char *name, enum key_view view, enum key_age age,
                const struct key_claim *claim, void (*then)(struct key_op *key))
{
    struct key_op *key = key_op_is_forbidden(op) ? NULL : node_op_state(op, &state_class);
    if (key == NULL)
        return;
    key->op = op;
    key->then = then;
    key->view = view;
    key->misses = 0;
    key->has_claim = claim != NULL;
    if (claim != NULL)
        key->claim = *claim;
    (void)snprintf(key->query.name, sizeof key->query.name, "%s", name);
    uint64_t fitting = op->number / ENTRY_BYTES;
    key->query.count = fitting > 0 && fitting < PAGE_NAMES_MAX ? (uint32_t)fitting : PAGE_NAMES_MAX;
    key->query.after = (uint64_t)op->value;
    key->query.age = age;
    key->query.done = query_answered;
    if (age == KEYS_AS_FOUND)
        query_send(op);
    else /* There may be new partitions. */
        node_op_refresh(op, FOREIGN_TOPIC, inode_name(topic_around(op->op.inode)),
                        REFRESH_LISTING_MS, query_send);
}

void key_op_ask(struct node_op *op, const char *name, enum key_view view, enum key_age age,
                void (*then)(struct key_op *key))
{
    ask(op, name, view, age, NULL, then);
}

void key_op_prove(struct node_op *op, const char *name, const struct key_claim *claim,
                  void (*then)(struct key_op *key))
{
    ask(op, name, claim->needs_value ? KEY_RECORD : KEY_HEADERS, KEYS_OF_NOW,
        key_put_is_repeated(&op->op) ? NULL : claim, then);
}

/* ---- asking after a lost race ---- */

static void winner_found(struct key_op *key);

static void winner_ask(struct key_op *key, const char *name)
{
    if (executor_monotonic_ms(tree_executor(key->op->op.tree)) < key->loss.until_ms)
        key_op_ask(key->op, name, KEY_RECORD, KEYS_OF_NOW, winner_found);
    else
        node_op_fail(key->op, ERROR_REQUEST_TIMED_OUT,
                     "other writers or an open transaction keep changing the key, so this call has "
                     "not changed it%s: try again later",
                     key->op->moves_into != NULL ? ", but its value is copied to the new name"
                                                 : "");
}

static void winner_wait_run(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    if (!node_op_pause_await(op, WINNER_LOOK_MS))
        return;
    struct key_op *key = node_op_state(op, &state_class);
    memcpy(name, key->query.name, sizeof name); /* The question overwrites it. */
    winner_ask(key, name);
}

static void winner_found(struct key_op *key)
{
    const struct key_found *found = &key->query.found;
    if (key->since == key->loss.since &&
        (found->version_count == 0 || found->latest.partition == key->loss.partition))
        node_op_spawn(key->op, winner_wait_run);
    else
        key->loss.then(key);
}

void key_op_ask_after(struct node_op *op, const char *name, struct key_loss loss)
{
    struct key_op *key = node_op_state(op, &state_class);
    if (key == NULL)
        return;
    if (key->loss.until_ms != 0)
        loss.until_ms = key->loss.until_ms;
    key->op = op;
    key->loss = loss;
    winner_ask(key, name);
}
