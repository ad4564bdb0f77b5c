/* SPDX-License-Identifier: Apache-2.0 */
/* Writes, reads and removes the files of a directory bucket.
 *
 * Several nodes share the directory, so any folder may be made or removed at any time. The root is
 * opened anew for each request, because a share may have been mounted since. No link below it is
 * followed. The functions here return 0 or an errno. */
#include "s3/directory.h"

#include "base/clock.h"
#include "base/expected_mounts.h"
#include "base/memory.h"
#include "base/polite.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    CHUNK_BYTES = 4 << 20, /* Between two signs of progress. */
    LEFT_OVER_S = 3600,
    PLACE_TRIES_MAX = 100,
    FOLDER_FLAGS = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC,
};

static const char incoming[] = ".incoming"; /* No key has a dot. */

struct directory {
    struct store store;
    atomic_int_fast64_t next_cleaning_ms;
    atomic_uint_fast64_t checked_root; /* Its device and inode when it was found mounted. */
    char path[];
};

/* Some network file systems cannot sync a folder. Their server makes names durable by itself. */
static int folder_sync(int folder)
{
    return fsync(folder) == 0 || errno == EINVAL ? 0 : errno;
}

/* Opens the folder in which the last part of `key` lies. With `makes` it makes what is missing, and
 * syncs every parent: another writer may have made a folder and not synced it yet. */
static int folder_open(int root, const char *key, bool makes, int *ret_folder)
{
    int folder = openat(root, ".", FOLDER_FLAGS);
    int refused = folder < 0 ? errno : 0;
    for (const char *slash; refused == 0 && (slash = strchr(key, '/')) != NULL; key = slash + 1) {
        char name[BUCKET_KEY_BYTES];
        (void)snprintf(name, sizeof name, "%.*s", (int)(slash - key), key);
        if (makes && mkdirat(folder, name, 0700) != 0 && errno != EEXIST)
            refused = errno;
        int inner = refused == 0 ? openat(folder, name, FOLDER_FLAGS) : -1;
        if (refused == 0)
            refused = inner < 0 ? errno : makes ? folder_sync(folder) : 0;
        (void)close(folder);
        folder = inner;
    }
    if (refused != 0 && folder >= 0)
        (void)close(folder);
    *ret_folder = refused == 0 ? folder : -1;
    return refused;
}

static const char *name_of(const char *key)
{
    const char *slash = strrchr(key, '/');
    return slash == NULL ? key : slash + 1;
}

/* ---- put ---- */

/* Removes the files of writers that were killed. `now` is by the file system's clock. A file that
 * cannot be removed only takes room, and the next pass tries again. */
static void left_overs_remove(int temporary, time_t now)
{
    int copy = openat(temporary, ".", FOLDER_FLAGS);
    DIR *stream = copy < 0 ? NULL : fdopendir(copy);
    if (stream == NULL) {
        if (copy >= 0)
            (void)close(copy);
        return;
    }
    for (const struct dirent *entry; (entry = readdir(stream)) != NULL;) {
        struct stat status;
        if (fstatat(temporary, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISREG(status.st_mode) && status.st_mtime < now - LEFT_OVER_S)
            (void)unlinkat(temporary, entry->d_name, 0);
    }
    (void)closedir(stream);
}

static int file_write(int file, struct job *job)
{
    const struct buffer *body = job->request.body;
    for (size_t done = 0; done < body->size;) {
        size_t left = polite_step(body->size - done);
        ssize_t size = write(file, body->data + done, left < CHUNK_BYTES ? left : CHUNK_BYTES);
        if (size <= 0 || job_is_abandoned(job))
            return size < 0 ? errno : size == 0 ? EIO : EINTR;
        done += (size_t)size;
        job_progress(job);
    }
    if (fsync(file) != 0)
        return errno;
    (void)posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED); /* The page cache is for the logs. */
    return 0;
}

/* ENOENT, or ESTALE on NFS, means that a REMOVE has just taken an empty folder away. */
static int file_place(int root, int temporary, const char *name, const char *key)
{
    int refused = ENOENT;
    for (int tries = 0; (refused == ENOENT || refused == ESTALE) && tries < PLACE_TRIES_MAX;
         tries++) {
        int folder;
        refused = folder_open(root, key, true, &folder);
        if (refused != 0)
            continue;
        refused =
            renameat(temporary, name, folder, name_of(key)) != 0 ? errno : folder_sync(folder);
        (void)close(folder);
    }
    return refused;
}

static int put(struct directory *directory, int root, struct job *job)
{
    if (mkdirat(root, incoming, 0700) != 0 && errno != EEXIST)
        return errno;
    int temporary = openat(root, incoming, FOLDER_FLAGS);
    if (temporary < 0)
        return errno;
    char name[24];
    (void)snprintf(name, sizeof name, "%016llx", (unsigned long long)job->random);
    int file = openat(temporary, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int refused = file < 0 ? errno : 0;
    if (file >= 0) {
        struct stat status;
        if (clock_now_ms() >= directory->next_cleaning_ms && fstat(file, &status) == 0) {
            directory->next_cleaning_ms = clock_now_ms() + (int64_t)LEFT_OVER_S * 1000;
            left_overs_remove(temporary, status.st_mtime);
        }
        refused = file_write(file, job);
        if (close(file) != 0 && refused == 0)
            refused = errno;
        if (refused == 0)
            refused = file_place(root, temporary, name, job->request.key);
        if (refused != 0)
            (void)unlinkat(temporary, name, 0);
    }
    (void)close(temporary);
    return refused;
}

/* ---- get ---- */

/* EFBIG: the file is larger than the limit. ERANGE: it ends before the range does. */
static int file_read(int file, struct job *job)
{
    struct bucket_request *request = &job->request;
    struct stat status;
    if (fstat(file, &status) != 0)
        return errno;
    if (!S_ISREG(status.st_mode))
        return ENOENT;
    uint64_t whole = (uint64_t)status.st_size;
    uint64_t position = request->is_range ? request->position : 0;
    if (!request->is_range && whole > request->size)
        return EFBIG;
    if (request->is_range && (position > whole || request->size > whole - position))
        return ERANGE;
    struct buffer *body = request->body =
        buffer_new_to_fill(request->is_range ? request->size : whole);
    if (body == NULL)
        return ENOMEM;
    while (body->size < body->capacity) {
        size_t left = body->capacity - body->size;
        ssize_t size = pread(file, body->data + body->size, left < CHUNK_BYTES ? left : CHUNK_BYTES,
                             (off_t)(position + body->size));
        if (size <= 0 || job_is_abandoned(job))
            return size < 0 ? errno : size == 0 ? ERANGE : EINTR;
        body->size += (size_t)size;
        job_progress(job);
    }
    return 0;
}

static int get(int folder, struct job *job)
{
    int file =
        openat(folder, name_of(job->request.key), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (file < 0)
        return errno;
    int refused = file_read(file, job);
    (void)close(file);
    return refused;
}

/* ---- remove ---- */

static int unlink_object(int root, int folder, const char *key)
{
    if (unlinkat(folder, name_of(key), 0) != 0 && errno != ENOENT && errno != EISDIR)
        return errno;
    /* A checkpoint must not come back after a crash, when its objects have gone. */
    int refused = folder_sync(folder);
    char path[BUCKET_KEY_BYTES];
    (void)snprintf(path, sizeof path, "%s", key);
    for (char *slash; (slash = strrchr(path, '/')) != NULL;) {
        *slash = '\0';
        if (unlinkat(root, path, AT_REMOVEDIR) != 0)
            break;
    }
    return refused;
}

int directory_remove_empty(const char *path)
{
    int root = open(path, FOLDER_FLAGS);
    if (root < 0)
        return errno;
    int refused = unlinkat(root, incoming, AT_REMOVEDIR) == 0 || errno == ENOENT ? 0 : errno;
    (void)close(root);
    return refused != 0 || rmdir(path) == 0 ? refused : errno;
}

/* ---- the store ---- */

static int in_folder(int root, struct job *job)
{
    const struct bucket_request *request = &job->request;
    int folder;
    int refused = folder_open(root, request->key, false, &folder);
    if (refused == ENOENT)
        return request->verb == BUCKET_GET ? ENOENT : 0;
    if (refused != 0)
        return refused;
    refused = request->verb == BUCKET_GET    ? get(folder, job)
              : request->verb == BUCKET_LIST ? directory_list(folder, job)
                                             : unlink_object(root, folder, request->key);
    (void)close(folder);
    return refused;
}

static enum error explain(struct job *job, int refused)
{
    bool reads = job->request.verb == BUCKET_GET;
    enum error error = error_from_errno(refused);
    const char *reason = strerror(refused);
    if (refused == EACCES || refused == EPERM) {
        error = ERROR_NOT_PERMITTED;
        if (job->request.verb == BUCKET_PUT)
            reason = "the bucket is read-only for this user (Permission denied)";
    } else if (refused == ENOSPC || refused == EDQUOT) {
        reason = refused == ENOSPC ? BUCKET_IS_FULL " (No space left on device)"
                                   : BUCKET_IS_FULL " (Disk quota exceeded)";
    } else if (refused == EROFS) {
        error = ERROR_NOT_PERMITTED;
        reason = "the bucket is read-only for this node (see THE BUCKET in topicfs-backup(7))";
    } else if (refused == ENOENT && reads) {
        reason = "no such object";
    } else if (refused == EFBIG && reads) {
        error = ERROR_TOO_LARGE;
        reason = "the object is larger than expected";
    } else if (refused == ERANGE && reads) {
        error = ERROR_MALFORMED;
        reason = "the object is shorter than expected";
    } else if (error == ERROR_EXISTS || error == ERROR_NOT_FOUND) {
        error = ERROR_STORAGE;
    }
    return job_fail(job, error, reason);
}

/* The bare mount point would pass for an empty bucket. Another root means that a filesystem has
 * been mounted or unmounted. */
static enum error root_check(struct directory *directory, int root, struct job *job)
{
    struct stat status;
    struct failure failure = {0};
    if (fstat(root, &status) != 0)
        return explain(job, errno);
    uint64_t identity = (uint64_t)status.st_dev << 32 ^ status.st_ino;
    if (directory->checked_root == identity)
        return ERROR_NONE;
    enum error error = expected_mounts_check(directory->path, &failure);
    if (error != ERROR_NONE)
        return failure_because(&job->request.failure,
                               error == ERROR_INVALID_CONFIG ? ERROR_NOT_PERMITTED : error, "%s",
                               failure.where);
    /* A filesystem that was mounted since `root` was opened has passed the check in its place. */
    struct stat now;
    if (stat(directory->path, &now) != 0 || now.st_dev != status.st_dev ||
        now.st_ino != status.st_ino)
        return job_fail(job, ERROR_STORAGE, "the directory has just been replaced");
    directory->checked_root = identity;
    return ERROR_NONE;
}

static enum error directory_perform(struct store *store, void **session, struct job *job)
{
    (void)session;
    struct directory *directory = container_of(store, struct directory, store);
    struct bucket_request *request = &job->request;
    int root = open(directory->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root < 0 && errno == ENOENT)
        return failure_because(&request->failure, ERROR_NOT_PERMITTED,
                               "the directory %s does not exist: make it, or mount its file system",
                               directory->path);
    if (root < 0)
        return explain(job, errno);
    enum error error = root_check(directory, root, job);
    int refused = 0;
    if (error == ERROR_NONE)
        refused = request->verb == BUCKET_PUT ? put(directory, root, job) : in_folder(root, job);
    (void)close(root);
    return refused == 0 ? error : explain(job, refused);
}

static void directory_free(struct store *store)
{
    memory_free(container_of(store, struct directory, store));
}

enum error directory_store_new(const char *path, struct store **ret_store)
{
    size_t size = strlen(path);
    while (size > 1 && path[size - 1] == '/')
        size--;
    struct directory *directory = memory_allocate(sizeof *directory + size + 1);
    if (directory == NULL)
        return ERROR_OUT_OF_MEMORY;
    directory->store = (struct store){.perform = directory_perform, .free = directory_free};
    memcpy(directory->path, path, size);
    *ret_store = &directory->store;
    return ERROR_NONE;
}
