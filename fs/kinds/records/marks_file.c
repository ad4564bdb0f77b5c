/* SPDX-License-Identifier: Apache-2.0 */
/* Saves marks, and checks saved ones against the log. */
#include "fs/kinds/records/marks_file.h"

#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "fs/kinds/records/partition_read.h"
#include "fs/sources/text_position.h"
#include "handle/broker.h"
#include "log/file_name.h"
#include "partition/tiering.h"

/* The program's version is part of it, because a release may change any format. */
#define MAGIC "TFSMARK1 " TOPICFS_VERSION

/* Bytes only, so it has no padding. */
struct marks_head {
    char magic[sizeof MAGIC];
    uint8_t sample_crc[4]; /* See sample_write. */
    struct uuid topic_id;
    uint8_t view;
    uint8_t start_offset[8];
    /* The batch of the last mark, with its leader epoch and checksum. After a truncation, or on an
     * old copy of the disk, another batch is there or none. */
    uint8_t batch_position[8];
    uint8_t batch_header[BATCH_HEADER_BYTES];
};

enum {
    MARK_BYTES = 24,
    CRC_BYTES = 4,
    FRAME_BYTES = sizeof(struct marks_head) + CRC_BYTES,
};

/* NULL: the inode's marks are not saved. */
static const char *file_name_of(const struct inode *inode)
{
    if (inode->class->is_selection || inode->class->follows)
        return NULL;
#define ROW(name)                                                                                  \
    if (inode->class->format == &name##_format)                                                    \
        return "topicfs.marks." #name;
    RECORD_FORMATS(ROW)
#undef ROW
    return NULL;
}

/* 0 unless this node has the log, and the file still begins where the log does. */
static uint64_t origin_of(struct tree *tree, struct inode *inode, struct log **ret_log)
{
    const struct source *source = source_of(tree, inode);
    *ret_log = source_log(source);
    if (*ret_log == NULL || source_extent(source).text_start != records_of(inode)->text_base)
        return 0;
    const char *topic = topic_around(inode)->name;
    return UINT64_C(1) << 32 | crc32c(log_generation(*ret_log), topic, strlen(topic));
}

void marks_file_open(struct tree *tree, struct inode *inode)
{
    struct log *log = NULL;
    uint64_t origin = file_name_of(inode) == NULL ? 0 : origin_of(tree, inode, &log);
    if (origin != 0)
        marks_set_origin(records_of(inode)->marks, records_of(inode)->text_base, origin,
                         log_view_end(log, tree_view(tree)) - log_view_start(log, tree_view(tree)));
}

/* NULL: the log has changed since the marks began. */
static struct storage *path_find(const struct feed *feed, uint64_t origin,
                                 char ret_path[FILE_PATH_BYTES])
{
    struct log *log = NULL;
    struct storage *storage = NULL;
    monitor_enter(feed->tree->monitor);
    if (origin_of(feed->tree, feed->file->inode, &log) == origin)
        storage = log_file_path(log, file_name_of(feed->file->inode), ret_path);
    monitor_leave(feed->tree->monitor);
    return storage;
}

/* ---- the head ---- */

/* The checksum of a sample record in the format. It changes with the format's code, and with the
 * topic's name if lines hold that. */
static enum error sample_write(const struct text_source *source, uint8_t ret_crc[CRC_BYTES])
{
    uint8_t bytes[UINT8_MAX + 1], headers[2 * sizeof bytes];
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)i;
    struct slice ascii = slice_from(bytes, sizeof bytes / 2);
    const struct record samples[] = {
        {.key = SLICE_NULL, .value = SLICE_NULL, .headers = SLICE_EMPTY},
        {.key = slice_from(bytes, sizeof bytes),
         .value = ascii,
         .headers = slice_from(headers, record_header_write(headers, ascii, ascii)),
         .header_count = 1},
    };
    struct text lines = {0};
    for (size_t i = 0; i < sizeof samples / sizeof samples[0]; i++) {
        const struct record_place place = {source->place.topic, source->place.partition, i == 0};
        source->format->write(&place, &samples[i], &lines);
    }
    enum error error = lines.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (error == ERROR_NONE)
        store_be32(ret_crc, crc32c(0, lines.bytes, lines.size));
    text_done(&lines);
    return error;
}

/* Finds the batch of the last mark. STALE: the mark does not fit the log. Every record adds to the
 * text of values, so the mark's text position reveals any record that compaction has removed. */
static enum error batch_find(const struct feed *feed, uint64_t origin, const struct mark *last,
                             struct log_lookup *lookup, struct marks_head *head,
                             struct log_slice *ret_batch)
{
    struct log *log = NULL;
    struct tree *tree = feed->tree;
    uint64_t text;
    if (origin_of(tree, feed->file->inode, &log) != origin ||
        last->offset >= tree_end_offset(tree, log_visible_offset(log), log_stable_offset(log)))
        return ERROR_STALE;
    enum error error = log_view_of_offset(log, tree_view(tree), last->offset, lookup, &text);
    if (error != ERROR_NONE)
        return error;
    if (text - log_view_start(log, tree_view(tree)) != last->text - feed->text.base)
        return ERROR_STALE;
    head->topic_id = log_topic_id(log);
    head->view = (uint8_t)tree_view(tree);
    store_be64(head->start_offset, (uint64_t)log_start_offset(log));
    error = log_read(log, last->offset, 1, true, LOG_READ_VISIBLE, lookup, ret_batch);
    /* The batch of a tiered topic has another position once it is in a piece. */
    if (error == ERROR_NONE && !inode_extent(tree, feed->file->inode).is_tiered)
        store_be64(head->batch_position, ret_batch->position);
    return error;
}

/* The head of a file whose marks end with `last`, by the log as it is now. */
static enum error head_build(const struct feed *feed, uint64_t origin, const struct mark *last,
                             struct marks_head *ret_head)
{
    struct log_lookup lookup = {0};
    struct log_slice batch = {0};
    enum error error;
    *ret_head = (struct marks_head){.magic = MAGIC};
    do {
        monitor_enter(feed->tree->monitor);
        struct piece_watch watch = piece_watch_begin(feed->tree->broker->partitions, &lookup);
        error = batch_find(feed, origin, last, &lookup, ret_head, &batch);
        if (error != ERROR_NONE && piece_watch_miss(&watch) != NULL)
            error = ERROR_OFFSET_MOVED_TO_TIERED_STORAGE;
        monitor_leave(feed->tree->monitor);
        if (error == ERROR_PENDING)
            log_lookup_answer(&lookup);
    } while (error == ERROR_PENDING);
    log_lookup_end(&lookup);
    if (error != ERROR_NONE)
        return error;
    size_t size = 0;
    if (batch.size > 0)
        error = storage_read(batch.file, batch.position, ret_head->batch_header, BATCH_HEADER_BYTES,
                             &size);
    log_slice_release(&batch);
    if (error == ERROR_NONE && size < BATCH_HEADER_BYTES)
        error = ERROR_STALE;
    return error == ERROR_NONE ? sample_write(&feed->text, ret_head->sample_crc) : error;
}

/* ---- the file ---- */

/* False unless the marks ascend, as all who search them assume. */
static bool marks_decode(const char *at, uint32_t count, uint64_t base, struct mark *ret_marks)
{
    struct mark before = {.text = base, .offset = -1};
    for (uint32_t i = 0; i < count; i++, at += MARK_BYTES) {
        struct mark mark = {load_be64(at), base + load_be64(at + 8), (int64_t)load_be64(at + 16)};
        if (mark.position <= before.position || mark.position > TEXT_POSITION_MAX ||
            mark.text - base <= before.text - base || mark.offset <= before.offset)
            return false;
        ret_marks[i] = before = mark;
    }
    return true;
}

/* The marks spare a download of all pieces, so the one that checks them is waited for. */
static void piece_want(struct feed *feed, const struct mark *last)
{
    marks_load_again(feed->text.marks);
    feed->starved = feed->has_awaited_marks = true;
    feed->has_batches = false;
    feed->wanted = (struct source_point){.text = last->text, .anchor = {.offset = -1}};
}

static void contents_take(struct feed *feed, uint64_t origin, const char *bytes, size_t size)
{
    struct marks_head head;
    if (size <= FRAME_BYTES || (size - FRAME_BYTES) % MARK_BYTES != 0 ||
        crc32c(0, bytes, size - CRC_BYTES) != load_be32(bytes + size - CRC_BYTES))
        return;
    uint32_t count = (uint32_t)((size - FRAME_BYTES) / MARK_BYTES);
    struct mark *saved = memory_allocate_array(count, sizeof *saved);
    enum error error =
        saved != NULL && marks_decode(bytes + sizeof head, count, feed->text.base, saved)
            ? head_build(feed, origin, &saved[count - 1], &head)
            : ERROR_STALE;
    if (error == ERROR_OFFSET_MOVED_TO_TIERED_STORAGE && !feed->has_awaited_marks)
        piece_want(feed, &saved[count - 1]);
    else if (error == ERROR_NONE && memcmp(&head, bytes, sizeof head) == 0)
        marks_load_end(feed->text.marks, feed->text.base, origin, saved, count);
    memory_free(saved);
}

void marks_file_load(struct feed *feed)
{
    char path[FILE_PATH_BYTES], *bytes;
    size_t size;
    uint64_t origin = marks_load_begin(feed->text.marks, feed->text.base);
    struct storage *storage = origin == 0 ? NULL : path_find(feed, origin, path);
    if (storage == NULL || storage_read_whole(storage, path, FRAME_BYTES + MARKS_MAX * MARK_BYTES,
                                              &bytes, &size) != ERROR_NONE)
        return;
    contents_take(feed, origin, bytes, size);
    memory_free(bytes);
}

static void contents_write(const struct feed *feed, uint64_t origin, const struct marks_head *head,
                           const struct mark *marks, uint32_t count)
{
    char path[FILE_PATH_BYTES];
    size_t size = FRAME_BYTES + (size_t)count * MARK_BYTES;
    struct storage *storage = path_find(feed, origin, path);
    uint8_t *bytes = storage == NULL ? NULL : memory_allocate_raw(size);
    if (bytes == NULL)
        return;
    memcpy(bytes, head, sizeof *head);
    uint8_t *at = bytes + sizeof *head;
    for (uint32_t i = 0; i < count; i++, at += MARK_BYTES) {
        store_be64(at, marks[i].position);
        store_be64(at + 8, marks[i].text - feed->text.base);
        store_be64(at + 16, (uint64_t)marks[i].offset);
    }
    store_be32(at, crc32c(0, bytes, size - CRC_BYTES));
    /* ext4 flushes a file that is renamed over another. If a call fails, the next start counts. */
    (void)storage_remove(storage, path);
    (void)storage_replace_whole(storage, path, bytes, size);
    memory_free(bytes);
}

void marks_file_save(const struct feed *feed)
{
    struct marks_head head;
    uint64_t origin = 0;
    uint32_t count = 0;
    struct mark *marks = marks_save_begin(feed->text.marks, feed->text.base, &origin, &count);
    if (marks != NULL && head_build(feed, origin, &marks[count - 1], &head) == ERROR_NONE)
        contents_write(feed, origin, &head, marks, count);
    memory_free(marks);
}
