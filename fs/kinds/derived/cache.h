/* SPDX-License-Identifier: Apache-2.0 */
/* A bounded directory of files that can be made again from the log: tree->kinds->cache.
 *
 *   derived_file_create --> write ... --> publish(name) --> close --> evicted, least recently
 *                                  derived_file_open(name) --^        used first
 *
 * A node's mount and its door share one cache, and files outlive the process. Without a node the
 * next process may mount another cluster. So a name has to say all that its contents depend on.
 * It begins with the topic's id, and the file is removed when that topic is deleted for good.
 * A node also removes it when the log has lost its records (removals.h).
 * The limit evicts only closed files. A disk that fills up takes open files too, and their reads
 * and writes fail with STALE from then on.
 *
 * Any thread outside the monitor, except where said. Nothing is made before the first file. */
#ifndef FS_DERIVED_CACHE_H
#define FS_DERIVED_CACHE_H

#include "base/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker;
struct derived_cache;
struct derived_file;
struct monitor;
struct mount_options;

enum { DERIVED_NAME_BYTES = 160 /* With the NUL. A name has no '/' and no leading '.'. */ };

/* A Parquet file's name goes on with this, its partition, a dash and its first offset. */
#define DERIVED_TABLE_INFIX ".table."
/* A small file whose name ends so holds no records, and is evicted after the others. */
#define DERIVED_NOTE_SUFFIX ".note"

/* The broker's cache with a reference; the first call makes it. These two are called inside the
 * monitor. */
struct derived_cache *derived_cache_ref(struct broker *broker, const struct mount_options *options);
/* All files are closed before the last one. Accepts NULL. */
void derived_cache_unref(struct derived_cache *cache);

/* Makes the files of the node's last run give way to records, even if the cache is never used.
 * From now on the cache watches the logs. */
void derived_cache_resume(struct derived_cache *cache, struct monitor *monitor);
/* Ends that, inside the monitor. The cache has to be idle before its last reference goes. */
void derived_cache_stop(struct derived_cache *cache);
bool derived_cache_is_idle(const struct derived_cache *cache);

/* How many bytes the cache may hold now: its limit, or less on a small disk. */
uint64_t derived_cache_room(struct derived_cache *cache);

/* A file that is open stays usable until it is closed. Accepts a name that is not there. */
void derived_cache_remove(struct derived_cache *cache, const char *name);

/* Removes the files, except notes, whose names begin with `prefix` and for whose rest `goes` is
 * true. Returns whether a power cut cannot bring them back. */
bool derived_cache_sweep(struct derived_cache *cache, const char *prefix,
                         bool (*goes)(void *context, const char *rest), void *context);

/* `failure->where` is a whole reason for `.errors`, with the way out. */

/* An empty file without a name. It is removed at its close unless it was published. */
enum error derived_file_create(struct derived_cache *cache, struct derived_file **ret_file,
                               struct failure *failure);
/* NOT_FOUND: it was never made, or is evicted. */
enum error derived_file_open(struct derived_cache *cache, const char *name,
                             struct derived_file **ret_file, struct failure *failure);
/* The file needs one more close. Also inside the monitor. */
void derived_file_hold(struct derived_file *file);
/* Also inside the monitor: it never waits for the disk. Accepts NULL. */
void derived_file_close(struct derived_file *file);

/* Makes room first. DISK_FULL: the open files fill the limit, or the disk has no room to spare. */
enum error derived_file_write(struct derived_file *file, uint64_t at, const void *bytes,
                              size_t size, struct failure *failure);
/* Reads all of `size` bytes. STALE: the file is shorter. */
enum error derived_file_read(struct derived_file *file, uint64_t at, void *bytes, size_t size,
                             struct failure *failure);
/* Also inside the monitor. */
uint64_t derived_file_size(const struct derived_file *file);

/* Names a created file, and replaces any other of that name. The file stays open. Without `syncs`
 * a power loss may leave any bytes under the name, so the reader needs a checksum. */
enum error derived_file_publish(struct derived_file *file, const char *name, bool syncs,
                                struct failure *failure);

#endif
