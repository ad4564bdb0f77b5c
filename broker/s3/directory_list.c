/* SPDX-License-Identifier: Apache-2.0 */
/* One page of a directory bucket's keys, in byte order.
 *
 * A folder's key ends with '/', so a walk in the order of keys visits the files in byte order. A
 * page reads only the folders that hold its keys and those above them. The functions here return 0
 * or an errno. */
#include "s3/directory.h"

#include "base/memory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BATCH = BUCKET_ENTRIES_MAX + 24 };

struct listing {
    struct job *job;
    /* Not NULL: the walk only looks for any object, and sets this when it has found one. */
    bool *has_object;
};

/* The first keys of a folder that are still to be visited. */
struct batch {
    char keys[2 * BATCH][BUCKET_KEY_BYTES];
    size_t count;
    bool has_more;
};

static bool is_over(const struct listing *listing)
{
    return listing->has_object != NULL ? *listing->has_object : listing->job->request.is_truncated;
}

static bool is_folder(const char *key)
{
    return key[strlen(key) - 1] == '/';
}

static int key_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void batch_trim(struct batch *batch)
{
    qsort(batch->keys, batch->count, sizeof batch->keys[0], key_compare);
    if (batch->count > BATCH) {
        batch->count = BATCH;
        batch->has_more = true;
    }
}

/* An empty key: the entry is neither an object nor a folder of objects. */
static int key_of(int folder, const struct dirent *entry, const char *prefix,
                  char ret_key[BUCKET_KEY_BYTES])
{
    unsigned type = entry->d_type;
    ret_key[0] = '\0';
    if (!bucket_key_valid(entry->d_name))
        return 0;
    if (type == DT_UNKNOWN) {
        struct stat status;
        if (fstatat(folder, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0)
            return errno == ENOENT ? 0 : errno;
        type = IFTODT(status.st_mode);
    }
    if ((type != DT_DIR && type != DT_REG) ||
        snprintf(ret_key, BUCKET_KEY_BYTES, "%s%s%s", prefix, entry->d_name,
                 type == DT_DIR ? "/" : "") >= BUCKET_KEY_BYTES)
        ret_key[0] = '\0';
    return 0;
}

static bool is_wanted(const struct listing *listing, const char *key)
{
    const struct bucket_request *request = &listing->job->request;
    return listing->has_object != NULL || strcmp(key, request->after) > 0 ||
           (!request->lists_folders && is_folder(key) &&
            strncmp(key, request->after, strlen(key)) == 0);
}

static int batch_read(const struct listing *listing, DIR *stream, int folder, const char *prefix,
                      const char *visited, struct batch *batch)
{
    batch->count = 0;
    batch->has_more = false;
    rewinddir(stream);
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(stream);
        if (entry == NULL && errno != 0)
            return errno;
        if (entry == NULL)
            break;
        char *key = batch->keys[batch->count];
        int refused = key_of(folder, entry, prefix, key);
        if (refused != 0)
            return refused;
        if (strcmp(key, visited) <= 0 || !is_wanted(listing, key) ||
            (batch->has_more && strcmp(key, batch->keys[BATCH - 1]) > 0))
            continue;
        if (listing->has_object != NULL && !is_folder(key)) {
            *listing->has_object = true;
            return 0;
        }
        if (++batch->count == (size_t)2 * BATCH)
            batch_trim(batch);
    }
    batch_trim(batch);
    job_progress(listing->job);
    return job_is_abandoned(listing->job) ? EINTR : 0;
}

static int add(const struct listing *listing, const char *key, int64_t size, int64_t modified_ms)
{
    struct bucket_request *request = &listing->job->request;
    request->is_truncated = request->entry_count == BUCKET_ENTRIES_MAX;
    if (request->is_truncated)
        return 0;
    return job_add_entry(listing->job, key, size, modified_ms) == ERROR_NONE ? 0 : ENOMEM;
}

static int walk(const struct listing *listing, int parent, const char *name, const char *prefix);

static int visit(const struct listing *listing, int folder, const char *prefix, const char *key)
{
    char name[BUCKET_KEY_BYTES];
    const char *rest = key + strlen(prefix);
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(rest, "/"), rest);
    if (!is_folder(key)) {
        struct stat status;
        if (fstatat(folder, name, &status, AT_SYMLINK_NOFOLLOW) != 0)
            return errno == ENOENT ? 0 : errno;
        return add(listing, key, status.st_size,
                   (int64_t)status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1000000);
    }
    if (listing->has_object != NULL || !listing->job->request.lists_folders)
        return walk(listing, folder, name, key);
    /* As in S3, a folder exists only while it holds an object. */
    bool has_object = false;
    const struct listing search = {.job = listing->job, .has_object = &has_object};
    int refused = walk(&search, folder, name, key);
    return refused == 0 && has_object ? add(listing, key, 0, 0) : refused;
}

/* The length of a key bounds the depth. */
static int walk(const struct listing *listing, int parent, const char *name, const char *prefix)
{
    int folder = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0)
        return errno == ENOENT ? 0 : errno;
    DIR *stream = fdopendir(folder);
    if (stream == NULL) {
        int refused = errno;
        (void)close(folder);
        return refused;
    }
    struct batch *batch = memory_allocate_raw(sizeof *batch);
    char visited[BUCKET_KEY_BYTES] = "";
    int refused = batch == NULL ? ENOMEM : 0;
    for (bool has_more = true; refused == 0 && has_more && !is_over(listing);) {
        refused = batch_read(listing, stream, folder, prefix, visited, batch);
        for (size_t i = 0; refused == 0 && i < batch->count && !is_over(listing); i++)
            refused = visit(listing, folder, prefix, batch->keys[i]);
        has_more = batch->has_more;
        if (has_more)
            memcpy(visited, batch->keys[BATCH - 1], sizeof visited);
    }
    memory_free(batch);
    (void)closedir(stream);
    return refused;
}

int directory_list(int folder, struct job *job)
{
    const struct listing listing = {.job = job};
    return walk(&listing, folder, ".", job->request.key);
}
