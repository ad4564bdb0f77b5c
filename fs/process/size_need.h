/* SPDX-License-Identifier: Apache-2.0 */
/* What a program does with the size of a file. stat(2) does not say, so programs are known by their
 * names. A name only saves work: a program that is not known, or that the mount cannot see, gets
 * the true size or an error. `caller` is the text of writer_describe. Calls that take
 * it are pure, and the others are for outside the monitor. */
#ifndef FS_SIZE_NEED_H
#define FS_SIZE_NEED_H

#include "fs/process/writer.h"

enum size_need {
    SIZE_EXACT,    /* It may read as many bytes as the size says, and report nothing. */
    SIZE_OPTIONAL, /* So may Python. But it asks at each open, and goes on if that fails. */
    SIZE_LISTED,   /* It lists or tests names, and reads no file by its size. */
    SIZE_UNUSED,   /* It reads to the end if the size is 0. */
};

/* As writer_describe. But /proc gives a script its own name, and this names its interpreter if that
 * is known. */
void size_caller_describe(pid_t thread, uid_t uid, char out[WRITER_TEXT_BYTES]);

enum size_need size_need_of(const char *caller);

/* Whether the program must get the true size or an error. */
bool size_is_trusted_by(const char *caller);

/* Whether the program only looks for names, or else reads until it meets the end or a failure. An
 * old size then shortens no result. */
bool size_is_ignored_by(const char *caller);

/* Whether the program passes each block on as soon as it has read it, however large st_blksize is.
 */
bool blocks_are_copied_by(const char *caller);

/* Whether the program is tail, or the mount cannot see it. */
bool size_may_be_followed_by(const char *caller);

/* For a thread that waits for pages of the inode: whether it may go on behind the size that it was
 * told, as a copy by sendfile(2) does. */
bool size_may_be_passed_by(pid_t thread, uid_t uid, uint64_t inode_number);

#endif
