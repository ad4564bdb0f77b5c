/* SPDX-License-Identifier: Apache-2.0 */
/* What a program does with the size of a file. stat(2) does not say, so programs are known by their
 * names and libraries. */
#ifndef FS_SIZE_NEED_H
#define FS_SIZE_NEED_H

#include "fs/process/writer.h"

enum size_need {
    SIZE_UNUSED,  /* It reads to the end, whatever the size is. */
    SIZE_WANTED,  /* It is not known. */
    SIZE_TRUSTED, /* It reads as many bytes as the size says, and reports nothing. */
};

enum { SIZE_CALLER_BYTES = WRITER_TEXT_BYTES + 16 };

/* As writer_describe. For a caller that has the file open, it also names a library that trusts
 * sizes. Outside the monitor. */
void size_caller_describe(pid_t thread, uid_t uid, bool has_file_open, char out[SIZE_CALLER_BYTES]);

/* From that description. Pure. */
enum size_need size_need_of(const char *caller);

/* Whether the program only looks for names, or else reads until it meets the end or a failure. An
 * old size then shortens no result. topicfs-files(7) has this list too. Pure. */
bool size_is_ignored_by(const char *caller);

/* Whether the program is tail, or is not known. Pure. */
bool size_may_be_followed_by(const char *caller);

#endif
