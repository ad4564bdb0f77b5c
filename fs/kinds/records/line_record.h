/* SPDX-License-Identifier: Apache-2.0 */
/* The record that a written line is: its value, or what the file's format says; and what else is to
 * be known of a line. */
#ifndef FS_LINE_RECORD_H
#define FS_LINE_RECORD_H

#include "fs/kinds/records/appender.h"

/* Takes off a line what an editor adds and the file does not store: see format_line_begin, and the
 * mount's option crlf. NOT_FOUND: the line holds no record. file->writing is held. */
enum error line_prepare(const struct mount_options *options, struct open_file *file, bool is_first,
                        struct slice *line);

/* The record lies in the line or in appender_of(file)->input until the next one; its offset is not
 * set. MALFORMED and others with a reason in appender_of(file)->input.reason; OUT_OF_MEMORY.
 * appender_of(file)->writing is held.
 */
enum error line_to_record(struct open_file *file, struct slice line, int64_t now_ms,
                          struct record *ret_record);

/* The same of a whole batch, of `.raw`: what is to be appended, and the buffer it is in; NULL:
 * nothing is. Into a partition that was empty batches go with their offsets, each behind the one
 * before; elsewhere one without records is nothing. */
enum error line_to_batch(struct open_file *file, struct slice bytes, struct buffer **ret_batch,
                         struct partition_append *ret_append);

/* Whether the line begun is one that its writer was killed over: inside one write(2), which the
 * kernel had cut, or anywhere in a blob. */
bool line_is_cut(const struct open_file *file);

/* Whether the line itself is to blame: those before it are stored. */
static inline bool line_is_refused(enum error error)
{
    return error == ERROR_MALFORMED || error == ERROR_INVALID_RECORD ||
           error == ERROR_INVALID_TIMESTAMP || error == ERROR_MESSAGE_TOO_LARGE;
}

/* Why, for who has to find the line in what he wrote: of files with a format, and of blobs. `out`
 * is left as it is for others. */
void line_reason(const struct open_file *file, enum error error, char *out, size_t size);

/* Whether a record ends with a newline, and not as its length or close(2) says. */
bool has_lines(const struct inode *inode);

#endif
