/* SPDX-License-Identifier: Apache-2.0 */
/* TOPIC/.parquet/ and .parquet-portable/: a topic's records as Parquet files. state.h shows the
 * parts. TOPIC/.inferred proposes columns for plain JSON. */
#ifndef FS_TABLES_H
#define FS_TABLES_H

#include "fs/tree/tree.h"

extern const struct inode_class table_directory_class, portable_directory_class;
extern const struct inode_class inferred_class;
extern const struct file_ops table_file_ops;

/* Inside the monitor. The first stops the files that are being made, after all ops are cancelled.
 * The second comes when the tree is idle. */
void tables_close(struct tree *tree);
void tables_done(struct tree *tree);

#endif
