/* SPDX-License-Identifier: Apache-2.0 */
/* A partition or `all` that gives only the matches of a search. Each read does a bounded amount of
 * work, so it may give no bytes before the search is over. Inside the monitor; in all_file.c. */
#ifndef FS_SEARCH_FILE_H
#define FS_SEARCH_FILE_H

#include "fs/tree/open_file.h"

struct search;

/* Offsets may outnumber records. */
struct search_progress {
    uint64_t records, bytes;  /* These were searched. */
    uint64_t offsets;         /* The file had so many when it was opened, */
    uint64_t earlier_offsets; /* and its partitions had so many before them. */
    uint64_t hidden_offsets;  /* Open transactions kept these out of the file. */
    uint64_t unclear_records; /* A condition could not be applied to them. */
    bool is_over;
};

bool search_file_takes(const struct inode_class *class);

/* Runs in place of call_open. The search must outlive the open file. */
void search_file_open(struct node_op *op, struct search *search);

struct search_progress search_file_progress(const struct open_file *file);

#endif
