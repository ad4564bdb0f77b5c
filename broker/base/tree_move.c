/* SPDX-License-Identifier: Apache-2.0 */
/* Moving a directory by links, in steps that a crash may interrupt anywhere. */
#include "base/tree_move.h"

#include "base/tree_removal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define COPY_PATH TREE_MOVE_FOLDER "/copy"
#define FROM_PATH TREE_MOVE_FOLDER "/from"

enum { DIRECTORY_MODE = 0700, FILE_MODE = 0600, DEPTH_MAX = 32 };

static enum error last_error(void)
{
    if (errno == EINTR || errno == 0)
        return ERROR_STORAGE;
    return errno == ENOTEMPTY ? ERROR_EXISTS : error_from_errno(errno);
}

static enum error error_of(int result)
{
    return result < 0 ? last_error() : ERROR_NONE;
}

static enum error unless_absent(enum error error)
{
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static int directory_open(int parent, const char *path)
{
    return openat(parent, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Of a file or a directory. */
static enum error path_sync(int parent, const char *path)
{
    int descriptor = openat(parent, path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return last_error();
    enum error error = error_of(fsync(descriptor));
    (void)close(descriptor);
    return error;
}

/* ---- the copy ---- */

static enum error tree_link(int from_parent, const char *from, int to_parent, const char *to,
                            int depth);

static enum error entry_link(int from, int to, const char *name, int depth)
{
    struct stat status;
    if (fstatat(from, name, &status, AT_SYMLINK_NOFOLLOW) != 0)
        return last_error();
    bool is_directory = S_ISDIR(status.st_mode);
    enum error error = error_of(is_directory ? mkdirat(to, name, DIRECTORY_MODE)
                                             : linkat(from, name, to, name, 0));
    if (error == ERROR_NONE && is_directory)
        return tree_link(from, name, to, name, depth + 1);
    /* The link may have copied the file to the upper layer. */
    return error == ERROR_NONE && S_ISREG(status.st_mode) ? path_sync(to, name) : error;
}

static enum error entries_link(DIR *from, int to, int depth)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE) {
        errno = 0;
        const struct dirent *entry = readdir(from);
        if (entry == NULL)
            return errno == 0 ? error_of(fsync(to)) : last_error();
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            error = entry_link(dirfd(from), to, entry->d_name, depth);
    }
    return error;
}

/* Fills the empty directory `to`. */
static enum error tree_link(int from_parent, const char *from, int to_parent, const char *to,
                            int depth)
{
    if (depth > DEPTH_MAX)
        return ERROR_STORAGE;
    int source = directory_open(from_parent, from);
    if (source < 0)
        return last_error();
    DIR *stream = fdopendir(source);
    if (stream == NULL) {
        enum error error = last_error();
        (void)close(source);
        return error;
    }
    int target = directory_open(to_parent, to);
    enum error error = target < 0 ? last_error() : entries_link(stream, target, depth);
    if (target >= 0)
        (void)close(target);
    (void)closedir(stream);
    return error;
}

/* ---- the old name ---- */

static enum error from_write(int root, const char *from)
{
    int file = openat(root, FROM_PATH, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
    if (file < 0)
        return last_error();
    ssize_t written = write(file, from, strlen(from));
    enum error error = written < 0                      ? last_error()
                       : (size_t)written < strlen(from) ? ERROR_DISK_FULL
                                                        : error_of(fsync(file));
    (void)close(file);
    return error;
}

static enum error from_read(int root, char ret_from[NAME_MAX + 1])
{
    int file = openat(root, FROM_PATH, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return last_error();
    ssize_t size = pread(file, ret_from, NAME_MAX, 0);
    enum error error = size < 0 ? last_error() : ERROR_NONE;
    (void)close(file);
    if (size < 0)
        return error;
    ret_from[size] = '\0';
    bool is_entry = size > 0 && strcspn(ret_from, "/") == (size_t)size &&
                    strcmp(ret_from, ".") != 0 && strcmp(ret_from, "..") != 0;
    return is_entry ? ERROR_NONE : ERROR_MALFORMED;
}

/* ---- finishing ---- */

static enum error old_remove(int root)
{
    char from[NAME_MAX + 1] = "";
    enum error error = from_read(root, from);
    if (error != ERROR_NONE)
        return unless_absent(error);
    error = path_sync(root, TREE_MOVE_FOLDER); /* A power cut must not bring the copy back. */
    if (error == ERROR_NONE)
        error = unless_absent(tree_remove(root, from));
    return error == ERROR_NONE ? path_sync(root, ".") : error;
}

/* Removes the old directory if the copy has been renamed, and then the folder. */
static enum error move_finish(int root)
{
    struct stat status;
    if (fstatat(root, TREE_MOVE_FOLDER, &status, AT_SYMLINK_NOFOLLOW) != 0)
        return unless_absent(last_error());
    enum error error = error_of(fstatat(root, COPY_PATH, &status, AT_SYMLINK_NOFOLLOW));
    if (error == ERROR_NOT_FOUND)
        error = old_remove(root);
    /* First, because this file without a copy condemns the directory that it names. */
    if (error == ERROR_NONE)
        error = unless_absent(error_of(unlinkat(root, FROM_PATH, 0)));
    if (error == ERROR_NONE)
        error = path_sync(root, TREE_MOVE_FOLDER);
    return error == ERROR_NONE ? tree_remove(root, TREE_MOVE_FOLDER) : error;
}

/* With the lock. */
static enum error mover_finish(struct tree_mover *mover)
{
    enum error error = move_finish(mover->root);
    if (error == ERROR_NONE)
        atomic_store(&mover->is_unfinished, false);
    return error == ERROR_INTERRUPTED ? ERROR_STORAGE : error;
}

enum error tree_move_recover(const char *directory)
{
    int root = directory_open(AT_FDCWD, directory);
    if (root < 0)
        return last_error();
    enum error error = move_finish(root);
    (void)close(root);
    return error;
}

/* ---- moving ---- */

static bool is_deleted(const char *to)
{
    size_t size = strlen(to), suffix_size = strlen(TREE_MOVE_DELETED_SUFFIX);
    return size > suffix_size && strcmp(to + size - suffix_size, TREE_MOVE_DELETED_SUFFIX) == 0;
}

static enum error move_prepare(int root, const char *from, bool keeps_files)
{
    enum error error = error_of(mkdirat(root, TREE_MOVE_FOLDER, DIRECTORY_MODE));
    if (error == ERROR_NONE)
        error = error_of(mkdirat(root, COPY_PATH, DIRECTORY_MODE));
    if (error == ERROR_NONE && keeps_files)
        error = tree_link(root, from, root, COPY_PATH, 0);
    if (error == ERROR_NONE) /* A power cut must not keep the old name without the copy. */
        error = path_sync(root, TREE_MOVE_FOLDER);
    if (error == ERROR_NONE)
        error = from_write(root, from);
    if (error == ERROR_NONE)
        error = path_sync(root, TREE_MOVE_FOLDER);
    return error == ERROR_NONE ? path_sync(root, ".") : error;
}

static enum error parent_sync(int root, const char *path)
{
    char parent[PATH_MAX];
    const char *slash = strrchr(path, '/');
    (void)snprintf(parent, sizeof parent, "./%.*s", slash == NULL ? 0 : (int)(slash - path), path);
    return path_sync(root, parent);
}

/* With the lock. */
static enum error mover_move(struct tree_mover *mover, const char *from, const char *to)
{
    int root = mover->root;
    enum error error = mover_finish(mover);
    if (error != ERROR_NONE)
        return error;
    error = move_prepare(root, from, !is_deleted(to));
    if (error == ERROR_NONE)
        error = error_of(renameat(root, COPY_PATH, root, to));
    if (error != ERROR_NONE) {
        (void)mover_finish(mover); /* What stays is in nobody's way. */
        return error;
    }
    if (parent_sync(root, to) != ERROR_NONE || mover_finish(mover) != ERROR_NONE) {
        (void)snprintf(mover->from, sizeof mover->from, "%s", from);
        atomic_store(&mover->is_unfinished, true); /* The next use of the old name tries again. */
    }
    return ERROR_NONE;
}

enum error tree_move(struct tree_mover *mover, const char *from, const char *to)
{
    if (strchr(from, '/') != NULL)
        return ERROR_STORAGE;
    (void)pthread_mutex_lock(&mover->lock);
    enum error error = mover_move(mover, from, to);
    (void)pthread_mutex_unlock(&mover->lock);
    return error;
}

bool tree_move_hides(struct tree_mover *mover, const char *path)
{
    if (!atomic_load(&mover->is_unfinished))
        return false;
    size_t size = strcspn(path, "/");
    (void)pthread_mutex_lock(&mover->lock);
    bool hides = atomic_load(&mover->is_unfinished) && strlen(mover->from) == size &&
                 memcmp(mover->from, path, size) == 0;
    (void)pthread_mutex_unlock(&mover->lock);
    return hides;
}

enum error tree_move_clear(struct tree_mover *mover, const char *path)
{
    if (!tree_move_hides(mover, path))
        return ERROR_NONE;
    (void)pthread_mutex_lock(&mover->lock);
    enum error error = mover_finish(mover);
    (void)pthread_mutex_unlock(&mover->lock);
    return error;
}

void tree_mover_init(struct tree_mover *mover, int root)
{
    mover->root = root;
    (void)pthread_mutex_init(&mover->lock, NULL);
    atomic_init(&mover->is_unfinished, false);
}

void tree_mover_done(struct tree_mover *mover)
{
    (void)pthread_mutex_destroy(&mover->lock);
}
