/* SPDX-License-Identifier: Apache-2.0 */
/* Partition files seen from the outside: how large, from where to where, and the bytes. */
#include "fs/kinds/records/partition_file.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/marks_file.h"
#include "fs/kinds/records/notifier.h"
#include "fs/kinds/records/text_position.h"
#include "fs/kinds/records/topic_stat.h"
#include "fs/tree/kept.h"
#include "handle/broker.h"
#include "partition/tiering.h"

/* Around the position where a read came upon damage: it reads ahead less than that. */
enum { SUSPECT_BYTES = 2 << 20 };

/* ---- extent ---- */

/* When the text last grew: what the newest record says at first, then what was seen. */
static void note_growth(struct tree *tree, struct inode *inode, struct log *log, uint64_t text_end)
{

    if (records_of(inode)->modified_ms != 0 && text_end == records_of(inode)->text_end_seen)
        return;
    int64_t now_ms = executor_wall_clock_ms(tree_executor(tree));
    if (records_of(inode)->modified_ms != 0)
        records_of(inode)->modified_ms = now_ms;
    else if (log_largest_timestamp(log) > 0)
        records_of(inode)->modified_ms = log_largest_timestamp(log);
    records_of(inode)->text_end_seen = text_end;
}

bool partition_file_is_settled(struct tree *tree, struct inode *inode)
{
    struct partition *replica = inode_replica(tree, inode);
    if (replica != NULL && partition_await_stored(replica, NULL) == ERROR_PENDING)
        return false;
    if (replica == NULL && records_of(inode)->measuring != NULL && inode_is_led_here(tree, inode))
        return false;
    if (replica == NULL ? !inode_is_led_here(tree, inode) : partition_is_settled(replica))
        return true;
    int64_t age_ms = executor_wall_clock_ms(tree_executor(tree)) - tree->started_ms;
    return catalog_node_count(tree->broker->catalog) > 1 && age_ms > PARTITION_STAT_WAIT_MS;
}

/* ---- positions ---- */

bool partition_file_start(struct tree *tree, struct inode *inode, uint64_t *ret_text,
                          int64_t *ret_offset)
{
    struct log *log;
    struct partition *replica = inode_replica(tree, inode);
    if (replica == NULL) {
        const struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
        if (known == NULL || known->epoch < 0)
            return false;
        *ret_text = known->text_start;
        *ret_offset = known->log_start_offset;
        return true;
    }
    if (!partition_has_log(replica) || partition_log(replica, &log) != ERROR_NONE)
        return false;
    *ret_text = log_view_start(log, tree_view(tree)) - (uint64_t)records_of(inode)->local_shift;
    *ret_offset = log_start_offset(log);
    return true;
}

/* The number of a file whose position 0 is there. It is the same after a restart as long as all
 * positions are. Compaction moves them behind the first record too, and nobody knows that after a
 * restart: then each start of the node has its own. */
static uint64_t number_of(struct tree *tree, const struct inode *inode, uint64_t text_start,
                          int64_t start_offset)
{
    uint64_t life = (uint64_t)start_offset;
    if (records_of(inode)->partition != NULL &&
        partition_config(records_of(inode)->partition)->compacted)
        life = ((uint64_t)tree->started_ms << 20) + text_start;
    if (format_is_decoded(inode->class->format))
        life ^= (uint64_t)topic_state_of(topic_around(inode))->renewals << 48;
    return inode_number_in(inode, life);
}

/* Whether somebody has the file open to read it; with `here`, through this very inode. */
static bool is_read(struct tree *tree, const struct inode *inode, bool here)
{
    list_for_each(link, &tree->open_files)
    {
        const struct open_file *file = container_of(link, struct open_file, link);
        if (file->keeps_positions && file->inode->class == inode->class &&
            (file->inode == inode || (!here && file->inode->identity == inode->identity &&
                                      uuid_equals(&file->inode->topic_id, &inode->topic_id))))
            return true;
    }
    return false;
}

bool partition_file_is_read(struct tree *tree, const struct inode *inode)
{
    return is_read(tree, inode, true);
}

static void fix_positions(struct tree *tree, struct inode *inode, uint64_t text_start,
                          int64_t start_offset)
{
    records_of(inode)->keeps_number = records_of(inode)->based && is_read(tree, inode, false);
    records_of(inode)->based = true;
    records_of(inode)->text_base = text_start;
    records_of(inode)->has_base_offset = true;
    records_of(inode)->base_offset = start_offset;
    records_of(inode)->setback_epoch = inode_setback_epoch(tree, inode);
    /* cp compares the numbers before and after open(2), and a hidden size is stated unasked. */
    if (!records_of(inode)->keeps_number && !inode_hides_size(tree, inode))
        inode->number = number_of(tree, inode, text_start, start_offset);
}

/* Where retention removed the anchor, a new source of the text may start at the old position. */
static bool start_has_moved(const struct inode *inode, uint64_t text_start, int64_t start_offset)
{
    return text_start != records_of(inode)->text_base ||
           (records_of(inode)->has_base_offset && start_offset != records_of(inode)->base_offset);
}

void partition_file_rebase(struct tree *tree, struct inode *inode)
{
    uint64_t text_start;
    int64_t start_offset;
    if (!partition_file_start(tree, inode, &text_start, &start_offset) ||
        (records_of(inode)->based && !start_has_moved(inode, text_start, start_offset)))
        return;
    marks_clear(records_of(inode)->marks);
    records_of(inode)->counted_size = 0;
    fix_positions(tree, inode, text_start, start_offset);
}

struct inode *partition_file_renew(struct tree *tree, struct inode *inode)
{
    uint64_t text_start;
    int64_t start_offset;
    if (!records_of(inode)->based || !partition_file_start(tree, inode, &text_start, &start_offset))
        return inode;
    /* After a setback the marks and the size may be of lost records. */
    bool has_moved = start_has_moved(inode, text_start, start_offset) ||
                     inode_setback_epoch(tree, inode) > records_of(inode)->setback_epoch;
    if (!has_moved && !records_of(inode)->has_base_offset) {
        records_of(inode)->base_offset = start_offset;
        records_of(inode)->has_base_offset = true;
    }
    if (!has_moved && !records_of(inode)->keeps_number)
        return inode;
    if (has_moved && is_read(tree, inode, true)) {
        struct inode *fresh = inode_renew(&tree->inodes, inode);
        if (fresh == NULL)
            return inode; /* Its size counts what is gone, until there is memory. */
        records_of(fresh)->based = true;
        notifier_wake(tree->kinds->notifier);
        inode_unref(&tree->inodes, inode, 1);
        inode = fresh;
    } else if (has_moved) {
        marks_clear(records_of(inode)->marks);
        records_of(inode)->counted_size = 0;
    }
    fix_positions(tree, inode, text_start, start_offset);
    return inode;
}

/* Positions are compared by their distance: with a shift they may lie below 0. */
static uint64_t view_size(const struct inode *inode, uint64_t text_end)
{
    int64_t size = (int64_t)(text_end - records_of(inode)->view_from.text);
    int64_t most = (int64_t)(records_of(inode)->view_to.text - records_of(inode)->view_from.text);
    if (records_of(inode)->view_to.offset != VIEW_OPEN.offset && most < size)
        size = most;
    return size > 0 ? (uint64_t)size : 0;
}

/* Without a replica: as last heard of the leader, nothing when that never was. */
static uint64_t remote_extent(struct tree *tree, struct inode *inode)
{
    const struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    if (known == NULL)
        return 0;
    if (records_of(inode)->modified_ms == 0)
        records_of(inode)->modified_ms = known->max_timestamp > 0 ? known->max_timestamp : 0;
    else if (known->text_end != records_of(inode)->text_end_seen)
        records_of(inode)->modified_ms = executor_wall_clock_ms(tree_executor(tree));
    records_of(inode)->text_end_seen = known->text_end;
    if (inode->class->is_selection)
        return view_size(inode, known->text_end);
    if (!records_of(inode)->based)
        fix_positions(tree, inode, known->text_start, known->log_start_offset);
    return text_between(records_of(inode)->text_base, known->text_end);
}

/* Where the file goes on if the replica goes. */
static void note_anchor(struct tree *tree, struct inode *inode, struct partition *replica,
                        uint64_t text_end)
{
    struct partition_offsets offsets;
    if (partition_offsets(replica, &offsets) != ERROR_NONE)
        return;
    int64_t offset = tree_end_offset(tree, offsets.high_watermark, offsets.last_stable_offset);
    if (offset == records_of(inode)->anchor_offset && records_of(inode)->based)
        return;
    records_of(inode)->anchor_offset = offset;
    records_of(inode)->anchor_text = text_end - (uint64_t)records_of(inode)->local_shift;
    kept_anchor(tree->kept, inode);
}

enum error partition_file_extent(struct tree *tree, struct inode *inode, uint64_t *ret_size)
{
    struct log *log;
    struct partition *replica = inode_replica(tree, inode);
    if (replica == NULL || !partition_has_log(replica)) {
        *ret_size = replica == NULL ? remote_extent(tree, inode) : 0;
        return ERROR_NONE;
    }
    enum error error = partition_log(replica, &log);
    if (error != ERROR_NONE)
        return error;
    uint64_t text_end = log_view_end(log, tree_view(tree));
    note_growth(tree, inode, log, text_end);
    if (inode->class->is_selection) {
        *ret_size = view_size(inode, text_end - (uint64_t)records_of(inode)->local_shift);
        return ERROR_NONE;
    }
    note_anchor(tree, inode, replica, text_end);
    if (!records_of(inode)->based)
        fix_positions(tree, inode,
                      log_view_start(log, tree_view(tree)) -
                          (uint64_t)records_of(inode)->local_shift,
                      log_start_offset(log));
    text_end -= (uint64_t)records_of(inode)->local_shift;
    *ret_size = text_between(records_of(inode)->text_base, text_end);
    return ERROR_NONE;
}

/* ---- open and read ---- */

enum error partition_file_open(struct tree *tree, struct open_file *file)
{
    struct inode *inode = file->inode;
    struct partition *replica = inode_replica(tree, inode);
    uint64_t size;
    if (inode_is_counted(tree, inode) && records_of(inode)->marks == NULL)
        records_of(inode)->marks = marks_new();
    if (records_of(inode)->marks == NULL && inode_hides_size(tree, inode))
        return ERROR_OUT_OF_MEMORY; /* `tail -f` would take a size of 0 for a truncation. */
    if (replica == NULL && remote_find(tree, &inode->topic_id, inode->index) == NULL)
        return ERROR_REQUEST_TIMED_OUT;
    enum error error = partition_file_extent(tree, inode, &size);
    if (error != ERROR_NONE)
        return error;
    partition_file_of(file)->text_base = records_of(inode)->text_base;
    marks_file_open(tree, inode);
    if (inode->class->is_selection) {
        partition_file_of(file)->text_base = records_of(inode)->view_from.text;
        partition_file_of(file)->first_offset = records_of(inode)->view_from.offset;
        partition_file_of(file)->limit_offset = records_of(inode)->view_to.offset;
        open_file_rely(tree, file, records_of(inode)->view_from.offset,
                       replica != NULL ? partition_leader_epoch(replica)
                                       : remote_find(tree, &inode->topic_id, inode->index)->epoch);
    }
    return ERROR_NONE;
}

/* Where in the text a reader is that compaction may have moved. */
static uint64_t anchor_text(struct tree *tree, struct log *log, const struct text_anchor *anchor,
                            uint64_t text, struct log_lookup *lookup)
{
    uint64_t moved;
    if (anchor->offset >= 0 && anchor->moves != log_text_moves(log)) {
        enum error error = log_view_of_offset(log, tree_view(tree), anchor->offset, lookup, &moved);
        if (error == ERROR_NONE)
            text = moved + anchor->line_bytes;
        else if (anchor->offset < log_start_offset(log))
            text = log_view_start(log, tree_view(tree));
    }

    return text;
}

/* After PENDING the reader is where it was. */
static enum error locate_attempt(struct partition_source *from, uint64_t *text_position,
                                 struct log_lookup *lookup, struct log_text_location *ret_location)
{
    struct log *log;
    struct tree *tree = from->tree;
    if (!inode_alive(tree, from->inode))
        return ERROR_STALE;
    if (from->file != NULL && open_file_is_set_back(tree, from->file))
        return ERROR_LEADER_NOT_AVAILABLE;
    struct partition *replica = inode_replica(tree, from->inode);
    enum error error = replica == NULL ? ERROR_PENDING : partition_log(replica, &log);
    if (error != ERROR_NONE)
        return error == ERROR_PENDING ? ERROR_LEADER_NOT_AVAILABLE : error;
    uint64_t shift = (uint64_t)records_of(from->inode)->local_shift;
    uint64_t start = log_view_start(log, tree_view(tree));
    uint64_t wanted = anchor_text(tree, log, from->source.anchor, *text_position + shift, lookup);
    if (text_is_before(wanted, start))
        wanted = start;
    error = log_lookup_is_pending(lookup)
                ? ERROR_PENDING
                : log_view_locate(log, tree_view(tree), wanted, lookup, ret_location);
    if (error == ERROR_PENDING)
        return error;
    if (error == ERROR_NONE)
        error = log_view_extend(log, tree_view(tree), SIZE_MAX, ret_location);
    from->source.anchor->moves = log_text_moves(log);
    from->source.below_start = wanted == start && *text_position + shift != start;
    from->text_end = log_view_end(log, tree_view(tree));
    from->source.end_offset =
        tree_end_offset(tree, log_visible_offset(log), log_stable_offset(log));
    if (from->file != NULL)
        open_file_rely(tree, from->file, from->source.end_offset, log_epoch_latest(log));
    ret_location->text_position -= shift;
    *text_position = wanted - shift;
    return error;
}

/* In this node's replica: the only part of a read that enters the monitor. This thread reads the
 * index, as it reads the records afterwards. */
static enum error locate_here(struct partition_source *from, uint64_t *text_position,
                              struct log_text_location *ret_location)
{
    struct log_lookup lookup = {0};
    enum error error;
    do {
        monitor_enter(from->tree->monitor);
        struct piece_watch watch = piece_watch_begin(from->tree->broker->partitions, &lookup);
        error = locate_attempt(from, text_position, &lookup, ret_location);
        /* No thread waits for the bucket: the read becomes an op, which can be interrupted. */
        from->lacks_piece = error != ERROR_NONE && piece_watch_miss(&watch) != NULL;
        if (from->lacks_piece) {
            error = ERROR_LEADER_NOT_AVAILABLE;
            log_lookup_end(&lookup);
        }
        monitor_leave(from->tree->monitor);
        if (error == ERROR_PENDING)
            log_lookup_answer(&lookup);
    } while (error == ERROR_PENDING);
    log_lookup_end(&lookup);
    from->starved = error == ERROR_LEADER_NOT_AVAILABLE;
    return error;
}

enum error partition_source_await(struct partition_source *from, struct log_lookup *lookup,
                                  struct failure *miss)
{
    struct log_text_location location = {0};
    struct text_anchor anchor = from->wanted_anchor;
    struct partition_source probe = {
        .source.anchor = &anchor, .tree = from->tree, .inode = from->inode};
    uint64_t position = from->wanted;
    struct piece_watch watch = piece_watch_begin(from->tree->broker->partitions, lookup);
    enum error error = locate_attempt(&probe, &position, lookup, &location);
    if (error != ERROR_NONE && piece_watch_miss(&watch) != NULL)
        *miss = *piece_watch_miss(&watch);
    if (error == ERROR_NONE) {
        log_slice_release(&location.slice);
        memory_free(location.holes);
    }
    return error;
}

/* In what the leader sent. */
static enum error locate_there(struct partition_source *from, uint64_t *text_position,
                               struct log_text_location *ret_location)
{
    if (!from->given || *text_position != from->wanted) {
        from->starved = true;
        return ERROR_LEADER_NOT_AVAILABLE;
    }
    from->given = false;
    from->at_end = from->piece == NULL;
    *text_position = from->found;
    if (text_is_before(*text_position, from->text_start))
        *text_position = from->text_start;
    from->source.below_start =
        *text_position == from->text_start && from->wanted != from->text_start;
    if (from->at_end)
        return ERROR_NONE;
    if (text_is_before(*text_position, from->batch_text))
        return ERROR_CORRUPT_MESSAGE;
    ret_location->slice.file = &from->piece->file;
    ret_location->slice.size = from->piece->bytes.size;
    ret_location->text_position = from->batch_text;
    ret_location->holes = from->piece->holes;
    ret_location->hole_count = from->piece->hole_count;
    from->piece->holes = NULL;
    from->source.piece = from->piece;
    from->piece = NULL;
    return ERROR_NONE;
}

void partition_file_suspect(struct tree *tree, struct inode *inode, uint64_t text_position)
{
    struct log_text_location location = {0};
    struct text_anchor anchor = {.offset = -1};
    struct partition_source from = {.source.anchor = &anchor, .tree = tree, .inode = inode};
    if (locate_here(&from, &text_position, &location) != ERROR_NONE)
        return;
    monitor_enter(tree->monitor);
    if (location.slice.size > 0 && records_of(inode)->partition != NULL)
        partition_suspect(records_of(inode)->partition, location.slice.base_offset, SUSPECT_BYTES);
    monitor_leave(tree->monitor);
    log_slice_release(&location.slice);
    memory_free(location.holes);
}

static enum error partition_locate(struct text_source *source, uint64_t text_position,
                                   struct log_text_location *ret_location,
                                   uint64_t *ret_text_position)
{
    struct partition_source *from = container_of(source, struct partition_source, source);
    uint64_t wanted = text_position;
    source->below_start = false;
    enum error error = from->is_elsewhere ? locate_there(from, &text_position, ret_location)
                                          : locate_here(from, &text_position, ret_location);
    if (from->starved) {
        from->wanted = wanted;
        from->wanted_anchor = *source->anchor;
    }
    *ret_text_position = text_position;
    return error;
}

void partition_source_init(struct partition_source *from, struct tree *tree, struct open_file *file)
{
    *from = (struct partition_source){
        .source = {.pool = &tree->blocks,
                   .codecs = &partition_file_of(file)->decoders,
                   .base = partition_file_of(file)->text_base,
                   .first_offset = partition_file_of(file)->first_offset,
                   .limit_offset = partition_file_of(file)->limit_offset,
                   .start_offset = records_of(file->inode)->base_offset,
                   .text_is_offsets = tree_text_is_offsets(tree),
                   .format = file->inode->class->format,
                   .marks = records_of(file->inode)->marks,
                   .schemas = {.set = &records_of(file->inode)->schemas,
                               .partition = file->inode->index},
                   .locate = partition_locate},
        .tree = tree,
        .inode = file->inode,
        .file = file,
    };
    if (file->inode->class->format != NULL)
        from->source.place = (struct record_place){.topic = topic_around(file->inode)->name,
                                                   .partition = file->inode->index};
    else if (from->source.text_is_offsets)
        from->source.format = &values_format;
}

void partition_source_fill(struct partition_source *from, struct open_file *file, uint64_t position,
                           size_t size)
{
    size_t got = 0;
    uint8_t *room = text_cache_room(&partition_file_of(file)->cache, from->source.pool, position);
    if (room != NULL && text_reader_read(&partition_file_of(file)->reader, &from->source, position,
                                         room, size, &got) == ERROR_NONE)
        partition_file_of(file)->cache.size = got;
    from->starved = false;
}

/* Reads a block of text around the position, if that saves look-ups. */
static void fill_cache(struct partition_source *from, struct open_file *file, uint64_t position,
                       size_t size)
{
    uint64_t begin;
    size_t wanted;
    const struct text_reader *reader = &partition_file_of(file)->reader;
    uint64_t next = reader->sequential ? reader->next_position : 0;
    if (text_trail_has(&reader->trail, position))
        next = position; /* The reader goes straight on. */
    if (text_cache_wanted(&partition_file_of(file)->cache, from->source.pool, position, size, next,
                          &begin, &wanted) &&
        !from->is_elsewhere)
        partition_source_fill(from, file, begin, wanted);
}

enum error partition_source_read(struct partition_source *from, struct open_file *file,
                                 uint64_t position, uint8_t *out, size_t size, size_t *ret_size)
{
    enum error error = ERROR_NONE;
    size_t kept, got = 0;
    from->starved = false;
    from->source.paused = false;
    (void)pthread_mutex_lock(&partition_file_of(file)->reading);
    kept = text_cache_copy(&partition_file_of(file)->cache, position, out, size);
    if (kept == 0) {
        fill_cache(from, file, position, size);
        kept = text_cache_copy(&partition_file_of(file)->cache, position, out, size);
    } else {
        partition_file_of(file)->cache.last = position;
    }
    if (kept < size)
        error = text_reader_read(&partition_file_of(file)->reader, &from->source, position + kept,
                                 out + kept, size - kept, &got);
    *ret_size = kept + (error == ERROR_NONE ? got : 0);
    if (kept > 0 && !from->starved)
        error = ERROR_NONE;
    (void)pthread_mutex_unlock(&partition_file_of(file)->reading);
    text_piece_free(from->source.piece); /* Located, and not taken over. */
    from->source.piece = NULL;
    return from->starved ? ERROR_NONE : error;
}

/* While its positions are the same it does not shrink for who has it open, though records in it
 * were removed. */
void partition_file_counted(struct inode *inode, uint64_t size)
{
    if (!inode->class->is_selection &&
        records_of(inode)->counted_base == records_of(inode)->text_base &&
        size < records_of(inode)->counted_size)
        return;
    records_of(inode)->counted_size = size;
    records_of(inode)->counted_base = records_of(inode)->text_base;
}

static bool partition_alive(struct tree *tree, const struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    return topic != NULL && (uint32_t)inode->index < topic->partition_count;
}

const struct inode_class partition_class = {
    .name = "partition",
    .mode = S_IFREG | 0666,
    .file = &partition_file_ops,
    .attributes = &partition_attributes,
    .alive = partition_alive,
};

const struct inode_class view_class = {
    .name = "view",
    .mode = S_IFREG | 0444,
    .file = &partition_file_ops,
    .attributes = &partition_attributes,
    .is_selection = true,
    .alive = partition_alive,
};
