/* SPDX-License-Identifier: Apache-2.0 */
/* The GET checks the object outside the monitor, and the pool writes the file. Nothing is synced:
 * the next start removes the file. */
#include "backup/tiers/download.h"

static enum error file_write(struct storage *storage, const char *path, struct slice payload)
{
    struct storage_file *file = NULL;
    enum error error = storage_make_directory(storage, CACHE_DIRECTORY);
    if (error == ERROR_NONE || error == ERROR_EXISTS)
        error = storage_open(
            storage, path, STORAGE_WRITE | STORAGE_CREATE | STORAGE_TRUNCATE | STORAGE_ONE_OF_MANY,
            &file);
    if (error == ERROR_NONE)
        error = storage_write(file, 0, payload.data, payload.size);
    storage_close(file);
    return error;
}

static void store_run(struct work *work)
{
    struct download *download = container_of(work, struct download, work);
    struct storage *storage = download->backup->broker->storage;
    struct slice payload = slice_from(download->request.body->data, download->request.body->size);
    enum error error = file_write(storage, download->path, payload);
    if (error == ERROR_NONE)
        error =
            piece_file_open(storage, download->path, &download->piece, payload, &download->file);
    if (error == ERROR_NONE)
        return;
    (void)storage_remove(storage, download->path); /* Else the next start removes it. */
    if (error == ERROR_CORRUPT_MESSAGE || error == ERROR_UNSUPPORTED_VERSION)
        (void)failure_because(&download->failure, error,
                              "%s is not the piece that its manifest describes",
                              download->request.key);
    else
        (void)failure_at(&download->failure, error_is_shortage(error) ? error : ERROR_STORAGE,
                         "store %s in " CACHE_DIRECTORY, download->request.key);
}

static void download_end(struct work *work)
{
    struct download *download = container_of(work, struct download, work);
    bucket_request_done(&download->request);
    download->done(download);
}

static void got(struct bucket_request *request)
{
    struct download *download = container_of(request, struct download, request);
    download->work = (struct work){.run = store_run, .done = download_end};
    if (request->error == ERROR_NONE) {
        executor_work_as(download->backup->broker->executor, WORK_COLD, &download->work);
        return;
    }
    download->failure = request->failure;
    download->failure.code = request->error;
    download_end(&download->work);
}

void download_start(struct download *download)
{
    download->failure = (struct failure){0};
    piece_request_init(&download->request, download->backup->bucket, &download->piece);
    download->request.done = got;
    bucket_start(&download->request);
}
