/* SPDX-License-Identifier: Apache-2.0 */
/* Renames a directory of the real storage where rename(2) answers EXDEV. Overlayfs does so for each
 * directory that a lower layer has, for example the image of a container.
 *
 *   topicfs.moving/copy gets a link to each file --> topicfs.moving/from gets the old name
 *       --> copy is renamed --> the old directory is removed --> topicfs.moving is removed
 *
 * The rename of the copy decides. Before it the old directory is whole. After it the old name stays
 * out of use until its directory is gone, also after an error or a crash. All functions block. */
#ifndef BROKER_BASE_TREE_MOVE_H
#define BROKER_BASE_TREE_MOVE_H

#include "base/error.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#define TREE_MOVE_FOLDER "topicfs.moving"
/* A directory gets such a name only to be removed, so it arrives there empty. A link would copy the
 * file to the upper layer. */
#define TREE_MOVE_DELETED_SUFFIX "-delete"

struct tree_mover {
    int root;
    pthread_mutex_t lock; /* One move at a time. It guards `from`. */
    atomic_bool is_unfinished;
    char from[NAME_MAX + 1]; /* With is_unfinished: the old directory could not be removed. */
};

void tree_mover_init(struct tree_mover *mover, int root);
void tree_mover_done(struct tree_mover *mover);

/* `from` is a directory in the root. After an error it is as before. */
enum error tree_move(struct tree_mover *mover, const char *from, const char *to);

/* Whether `path` lies in the old directory of an unfinished move. */
bool tree_move_hides(struct tree_mover *mover, const char *path);

/* Before each use of a path. An error: the path is hidden, and the move still cannot be finished.
 */
enum error tree_move_clear(struct tree_mover *mover, const char *path);

/* Finishes or undoes the move that a crash interrupted. The caller has locked the directory.
 * MALFORMED: topicfs.moving/from names no entry of it. */
enum error tree_move_recover(const char *directory);

#endif
