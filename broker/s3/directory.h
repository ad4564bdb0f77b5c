/* SPDX-License-Identifier: Apache-2.0 */
/* A directory as a bucket: each object is a file, and its key is the path. */
#ifndef BROKER_S3_DIRECTORY_H
#define BROKER_S3_DIRECTORY_H

#include "s3/workers.h"

/* Does not look at the directory, and never makes it. OUT_OF_MEMORY. */
enum error directory_store_new(const char *path, struct store **ret_store);

/* directory_list.c: fills the result of a LIST from its open folder, which stays open. Returns 0 or
 * an errno. */
int directory_list(int folder, struct job *job);

/* Removes the directory of a bucket that has no objects. Returns 0 or an errno. */
int directory_remove_empty(const char *path);

#endif
