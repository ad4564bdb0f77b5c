/* SPDX-License-Identifier: Apache-2.0 */
/* Goes through the open files of the inode, because fstat(2) names none. */
#include "fs/kinds/records/writer_stat.h"

#include "fs/kinds/records/rewrite.h"
#include "fs/process/size_need.h"

enum { DISK_BLOCK_BYTES = 4096 };

bool writer_stat_applies(const struct inode *inode)
{
    const struct file_ops *ops = inode->class->file;
    return ops != NULL && ops->has_layouts && inode->writers > 0;
}

void writer_stat_tell(struct tree *tree, const struct inode *inode, pid_t thread,
                      const char *program, struct stat *stat)
{
    bool reads = false, writes = false;
    list_each(struct open_file, file, &tree->open_files, link) {
        if (file->inode != inode)
            continue;
        if (thread != 0 && file->opener == thread)
            *(file->is_writable ? &writes : &reads) = true;
        if (file->is_writable && file->ops == &partition_file_ops)
            rewrite_note_size(tree, file, (uint64_t)stat->st_size);
    }
    /* A conditional write is whole only within one write(2), so `N@OFFSET` keeps large buffers. */
    if ((writes || !reads) && !inode->class->is_selection && !blocks_are_copied_by(program))
        stat->st_blksize = DISK_BLOCK_BYTES;
}
