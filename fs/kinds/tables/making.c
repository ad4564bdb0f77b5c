/* SPDX-License-Identifier: Apache-2.0 */
/* The work for one file. It goes on when its readers have left, since the next query needs it.
 *
 *   look in the cache --> find the edition --> wait for a turn --> turn_run
 *          '-- found ------------------------------------------------'--> end
 *
 * Every file of a topic may wait at once, so only a turn has a stack. */
#include "base/account.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/numbers.h"
#include "fs/formats/file_time.h"
#include "fs/kinds/derived/removals.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/tables/state.h"
#include "fs/kinds/tables/tables.h"

enum {
    MAKINGS_AT_ONCE = 3,     /* On a small machine. Each holds a row group in memory. */
    MAKING_BYTES = 32 << 20, /* A full row group, and its encoding. */
    /* A failure stands for this long, or until the next listing. So the open(2) behind a stat(2)
     * without a size fails too, and a query does not wait for one timeout in each file. */
    TROUBLE_MS = 10000,
};

#define RECORDS_REASON                                                                             \
    "the log no longer has exactly these records, as after retention or compaction: list the "     \
    "directory again"
#define EDITION_REASON "the topic's schemas have changed: list the directory again"

struct making {
    struct list link; /* In tables.makings. */
    struct tree *tree;
    struct inode *inode;
    struct list waits;
    enum { MAKING_LOOKING, MAKING_LISTING, MAKING_QUEUED, MAKING_IN_TURN } step;
    bool runs_alone; /* The second try: the cache was removed, or had no room beside the others. */
    struct trouble trouble;
    struct table_wait census_wait;
    struct work look;
    struct procedure turn;
    struct scan scan;

    /* A pool thread uses these. */
    struct table_name name;
    struct edition *edition;
    bool needs_bytes, is_checked;
    struct table_facts known, made;
    uint64_t sum;
    struct derived_file *bytes;
    struct table_writer *writer;
    struct failure failure;
    bool has_other_records;
};

static void turns_give(struct tree *tree);
static void look_start(struct making *making);

static struct table *table_around(const struct making *making)
{
    return table_of(making->inode->parent);
}

static bool trouble_stands(struct tree *tree, const struct trouble *trouble)
{
    return trouble->error != ERROR_NONE &&
           executor_monotonic_ms(tree_executor(tree)) < trouble->until_ms;
}

static int name_compare(const void *one, const void *other)
{
    const struct table_name *a = one, *b = other;
    if (a->partition != b->partition)
        return a->partition < b->partition ? -1 : 1;
    return (a->first > b->first) - (a->first < b->first);
}

/* The entry with the same records in the last listing, or NULL. */
static const struct table_name *listed_as(const struct table *table, const struct table_name *name)
{
    const struct table_name *found =
        table->names == NULL
            ? NULL
            : bsearch(name, table->names, table->name_count, sizeof *name, name_compare);
    return found != NULL && found->last == name->last && found->digest == name->digest ? found
                                                                                       : NULL;
}

/* ---- the end ---- */

static void trouble_keep(struct making *making)
{
    struct table *table = table_around(making);
    struct table_file *file = table_file_of(making->inode);
    making->trouble.until_ms = executor_monotonic_ms(tree_executor(making->tree)) + TROUBLE_MS;
    file->trouble = making->trouble;
    file->trouble_listing = table->listings;
    if (making->trouble.error != ERROR_STALE && listed_as(table, &making->name) != NULL &&
        !trouble_stands(making->tree, &table->making_trouble))
        table->making_trouble = making->trouble;
}

static void making_end(struct making *making)
{
    struct tree *tree = making->tree;
    struct table_file *file = table_file_of(making->inode);
    list_remove(&making->link);
    file->making = NULL;
    if (making->trouble.error == ERROR_NONE) {
        if (file->facts.size == 0)
            file->facts = making->known;
        if (making->bytes != NULL)
            file->is_checked = true;
    } else if (!list_empty(&making->waits)) {
        trouble_keep(making);
    }
    for (struct list *link; (link = list_take(&making->waits)) != NULL;) {
        struct table_wait *wait = container_of(link, struct table_wait, link);
        wait->bytes = making->bytes;
        wait->done(wait, &making->trouble);
    }
    derived_file_close(making->bytes);
    edition_release(making->edition);
    inode_unref(&tree->inodes, making->inode, 1);
    memory_free(making);
    turns_give(tree);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

/* ---- writing, on a pool thread ---- */

static enum error bytes_take(void *context, struct slice bytes)
{
    struct making *making = context;
    uint64_t at = making->made.size;
    making->made.size += bytes.size;
    making->made.checksum = crc32c((uint32_t)making->made.checksum, bytes.data, bytes.size);
    return derived_file_write(making->bytes, at, bytes.data, bytes.size, &making->failure);
}

static enum error writer_open(struct making *making)
{
    enum error error =
        derived_file_create(making->tree->kinds->cache, &making->bytes, &making->failure);
    if (error != ERROR_NONE)
        return error;
    return table_writer_new(making->edition->layout, bytes_take, making, &making->writer);
}

static enum error records_refuse(struct making *making)
{
    making->has_other_records = true;
    survey_forget(making->tree, making->inode, making->name.partition);
    return failure_because(&making->failure, ERROR_STALE, RECORDS_REASON);
}

static enum error record_take(struct scan *scan, const struct record *record)
{
    char problems[2][EDITION_PROBLEM_BYTES];
    struct making *making = container_of(scan, struct making, scan);
    struct table_row row; /* edition_read sets the rest. Zeroing it twice shows in a profile. */
    row.partition = making->name.partition;
    row.record = record;
    enum error error = making->writer == NULL ? writer_open(making) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    /* An invented name must not turn a whole log into one file. */
    if (record->offset < making->name.last && range_cut_behind(record) == CUT_RANGE)
        return records_refuse(making);
    making->sum += table_record_hash(record);
    if (record->timestamp > making->made.time_ms && time_fits_file(record->timestamp))
        making->made.time_ms = record->timestamp;
    edition_read(making->edition, record, true, &row.key, problems[0]);
    edition_read(making->edition, record, false, &row.value, problems[1]);
    return table_writer_add(making->writer, &row);
}

static enum error file_finish(struct making *making)
{
    char name[DERIVED_NAME_BYTES];
    const struct inode *inode = making->inode;
    if (making->name.digest != (making->writer == NULL ? 0 : table_digest(making->sum)))
        return records_refuse(making);
    enum error error = making->writer == NULL ? writer_open(making) : ERROR_NONE;
    if (error == ERROR_NONE)
        error = table_writer_finish(making->writer);
    if (error != ERROR_NONE)
        return error;
    if (making->known.size != 0 && memcmp(&making->known, &making->made, sizeof making->made) != 0)
        return failure_because(&making->failure, ERROR_STORAGE,
                               "the file was made again and differs: report this as a bug");
    making->known = making->made;
    stored_note_write(making->tree, inode, inode->name,
                      slice_from(&making->known, sizeof making->known));
    return derived_file_publish(making->bytes, stored_name(inode, inode->name, name), false,
                                &making->failure);
}

static void writing_end(void *context)
{
    struct making *making = context;
    if (making->failure.code == ERROR_NONE)
        making->failure.code = file_finish(making);
    table_writer_free(making->writer);
    making->writer = NULL;
}

/* ---- a turn ---- */

static void records_await(struct making *making, struct source *source)
{
    struct tree *tree = making->tree;
    const struct table_name *name = &making->name;
    struct awaited_find ends = {
        .find = {.source = source_bind(source, tree, making->inode, name->partition),
                 .timeout_ms = tree->options.answer_timeout_ms}};
    const struct source_extent *extent = &ends.extent;
    enum error error = source_find_await(&making->turn, &ends);
    if (error != ERROR_NONE || extent->error != ERROR_NONE)
        trouble_of_find(&making->trouble, &ends.find, error != ERROR_NONE ? error : extent->error);
    else if (name->first < extent->offsets.log_start_offset ||
             (name->last >= extent->offsets.log_end_offset && name->last >= extent->end_offset &&
              !extent->may_lag))
        trouble_set(&making->trouble, ERROR_STALE, RECORDS_REASON);
    if (making->trouble.error != ERROR_NONE)
        return;
    making->scan = (struct scan){.source = source,
                                 .offset = name->first,
                                 .limit_offset = name->last + 1,
                                 .record = record_take};
    error = scan_await(&making->turn, &making->scan);
    trouble_set(&making->trouble, making->failure.code, making->failure.where);
    trouble_set(&making->trouble, error,
                making->scan.loss == SCAN_WHOLE ? making->scan.reason : RECORDS_REASON);
}

static void turn_run(struct procedure *self)
{
    struct making *making = container_of(self, struct making, turn);
    struct tree *tree = making->tree;
    struct table *table = table_around(making);
    struct removal_guard guard = {0};
    struct source source = {.tree = NULL};
    making->sum = 0;
    making->made = (struct table_facts){0};
    making->failure = (struct failure){0};
    if (trouble_stands(tree, &table->making_trouble))
        making->trouble = table->making_trouble;
    trouble_set(&making->trouble,
                removal_guard_begin(&guard, tree->kinds->cache, &making->inode->topic_id,
                                    making->name.partition),
                NULL);
    if (making->name.digest != 0 && making->trouble.error == ERROR_NONE)
        records_await(making, &source);
    source_close(&source);

    /* Also after a failure, so that the writer's memory is freed outside the monitor. */
    making->failure.code = making->trouble.error;
    procedure_shield(self, true);
    (void)work_await(self, WORK_UPKEEP, writing_end, making);
    trouble_set(&making->trouble, making->failure.code, making->failure.where);
    if (making->has_other_records && listed_as(table, &making->name) != NULL)
        table->partitions[making->name.partition].is_doubted = true;
    removal_guard_end(&guard, making->trouble.error == ERROR_NONE);
}

static void turn_ended(struct procedure *turn)
{
    struct making *making = container_of(turn, struct making, turn);
    bool is_cache_at_fault = making->failure.where[0] != '\0' && !making->has_other_records;
    making->tree->kinds->tables->running--;
    if (!is_cache_at_fault || making->tree->closing || making->runs_alone ||
        list_empty(&making->waits)) {
        making_end(making);
        return;
    }
    derived_file_close(making->bytes);
    making->bytes = NULL;
    making->trouble.error = ERROR_NONE;
    making->runs_alone = true;
    making->step = MAKING_QUEUED;
    turns_give(making->tree);
}

/* A file that a reader waits for comes first. */
static struct making *next_in_turn(struct tables *tables)
{
    struct making *next = NULL;
    list_each(struct making, making, &tables->makings, link) {
        if (making->step == MAKING_IN_TURN && making->runs_alone)
            return NULL;
        if (making->step == MAKING_QUEUED &&
            (next == NULL || (list_empty(&next->waits) && !list_empty(&making->waits))))
            next = making;
    }
    return next != NULL && next->runs_alone && tables->running > 0 ? NULL : next;
}

/* A file's bytes must be the same on all nodes, so its row groups cannot follow the memory. */
static uint32_t width_of(struct tree *tree)
{
    return (uint32_t)clamp((int64_t)account_share(ACCOUNT_TABLES) / MAKING_BYTES, 1,
                           executor_width(tree_executor(tree), MAKINGS_AT_ONCE));
}

static void turns_give(struct tree *tree)
{
    struct tables *tables = tree->kinds->tables;
    struct making *next;
    while (!tree->closing && tables->running < width_of(tree) &&
           (next = next_in_turn(tables)) != NULL) {
        tables->running++;
        next->step = MAKING_IN_TURN;
        procedure_start(&next->turn, tree_executor(tree), turn_run, turn_ended);
    }
}

/* ---- the edition ---- */

/* False: the table does not have the name's edition. */
static bool queue_join(struct making *making)
{
    making->edition = table_edition(table_around(making), making->name.edition);
    if (making->edition == NULL)
        return false;
    making->edition->holds++;
    making->step = MAKING_QUEUED;
    turns_give(making->tree);
    return true;
}

static void census_done(struct table_wait *wait, const struct trouble *trouble)
{
    struct making *making = container_of(wait, struct making, census_wait);
    if (queue_join(making))
        return;
    trouble_set(&making->trouble, trouble->error, trouble->reason);
    trouble_set(&making->trouble, ERROR_STALE, EDITION_REASON);
    making_end(making);
}

/* ---- looking in the cache ---- */

static bool bytes_are_awaited(const struct making *making)
{
    list_each(struct table_wait, table_wait, &making->waits, link)
        if (table_wait->needs_bytes)
            return true;
    return false;
}

static void look_run(struct work *work)
{
    struct making *making = container_of(work, struct making, look);
    struct text note = {0};
    if (making->known.size == 0)
        stored_note_read(making->tree, making->inode, making->inode->name, &note);
    if (note.size == sizeof making->known)
        memcpy(&making->known, note.bytes, note.size);
    text_done(&note);
    if (making->known.size != 0 && making->needs_bytes)
        making->bytes =
            stored_file_open(making->tree, making->inode, &making->known, making->is_checked);
}

static void look_done(struct work *work)
{
    struct making *making = container_of(work, struct making, look);
    if (making->trouble.error != ERROR_NONE || making->bytes != NULL ||
        (making->known.size != 0 && !bytes_are_awaited(making))) {
        making_end(making);
    } else if (making->known.size != 0 && !making->needs_bytes) {
        look_start(making);
    } else if (!queue_join(making)) { /* Another node or an earlier program has listed it. */
        making->step = MAKING_LISTING;
        making->census_wait.done = census_done;
        census_wait(making->tree, making->inode->parent, &making->census_wait);
    }
}

static void look_start(struct making *making)
{
    making->needs_bytes = bytes_are_awaited(making);
    making->look = (struct work){.run = look_run, .done = look_done};
    executor_work(tree_executor(making->tree), &making->look);
}

/* ---- life ---- */

/* `wait` may be NULL. */
static void making_start(struct tree *tree, struct inode *inode, struct table_wait *wait)
{
    struct table_file *file = table_file_of(inode);
    struct kinds_state *kinds = tree->kinds;
    if (kinds->tables == NULL) {
        kinds->tables = memory_new(sizeof *kinds->tables);
        list_init(&kinds->tables->makings);
    }
    struct making *making = memory_new(sizeof *making);
    *making = (struct making){.tree = tree,
                              .inode = inode_ref(inode),
                              .name = file->name,
                              .census_wait.user = wait == NULL ? NULL : wait->user,
                              .known = file->facts,
                              .is_checked = file->is_checked};
    file->making = making;
    list_push(&kinds->tables->makings, &making->link);
    list_init(&making->waits);
    if (wait != NULL)
        list_push(&making->waits, &wait->link);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    look_start(making);
}

/* Readers ask for one size after another, in the order of the listing. */
static void ahead_start(struct tree *tree, struct inode *inode)
{
    const struct table *table = table_of(inode->parent);
    const struct table_name *name = listed_as(table, &table_file_of(inode)->name);
    uint64_t edition = table_file_of(inode)->name.edition;
    if (name == NULL || table_edition(table, edition) == NULL)
        return;
    for (uint32_t i = 0; i < 2 * width_of(tree) && ++name < table->names + table->name_count; i++) {
        struct table_name own = *name; /* The last listing may have had another edition. */
        own.edition = edition;
        struct inode *next = table_file_get(tree, inode->parent, &own);
        if (next != NULL && table_file_of(next)->facts.size == 0 &&
            table_file_of(next)->making == NULL)
            making_start(tree, next, NULL);
        inode_unref(&tree->inodes, next, 1);
    }
}

void making_wait(struct tree *tree, struct inode *inode, struct table_wait *wait)
{
    struct table_file *file = table_file_of(inode);
    if (!wait->needs_bytes && file->facts.size != 0) {
        wait->done(wait, &(struct trouble){0});
        return;
    }
    if (trouble_stands(tree, &file->trouble) &&
        file->trouble_listing == table_of(inode->parent)->listings) {
        wait->done(wait, &file->trouble);
        return;
    }
    if (file->making != NULL) {
        list_push(&file->making->waits, &wait->link);
    } else if (tree->closing) {
        wait->done(wait, &(struct trouble){.error = ERROR_INTERRUPTED});
        return;
    } else {
        making_start(tree, inode, wait);
    }
    if (file->facts.size == 0)
        ahead_start(tree, inode);
}

void tables_close(struct tree *tree)
{
    if (tree->kinds->tables == NULL)
        return;
    list_each_safe(struct making, making, &tree->kinds->tables->makings, link) {
        trouble_set(&making->trouble, ERROR_INTERRUPTED, NULL);
        if (making->step == MAKING_LISTING)
            census_leave(making->inode->parent, &making->census_wait);
        procedure_cancel(&making->turn);
        if (making->step == MAKING_LISTING || making->step == MAKING_QUEUED)
            making_end(making);
    }
}

void tables_done(struct tree *tree)
{
    memory_free(tree->kinds->tables);
}
