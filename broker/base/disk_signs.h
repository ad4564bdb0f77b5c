/* SPDX-License-Identifier: Apache-2.0 */
/* The errors and delays that a real storage has met. The node's verdict on itself reads them. Any
 * thread. */
#ifndef BROKER_BASE_DISK_SIGNS_H
#define BROKER_BASE_DISK_SIGNS_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct storage;

enum { DISK_SLOW_MS = 100, DISK_DENIED_PATH_BYTES = 512 };

enum disk_call { DISK_CALL_READ, DISK_CALL_WRITE, DISK_CALL_SYNC };

struct disk_signs {
    /* The verdict resets these four when it reads them. */
    atomic_int write_errno; /* The error of the last failed write or sync. */
    atomic_bool has_other_error;
    atomic_uint syncs, slow_syncs;
    atomic_uint syncs_running;
    /* The probe sets this if the next start would not find the directory. All writes fail then. */
    atomic_bool is_gone;
    atomic_bool marks_lost_pages; /* A failed sync leaves the mark of lost_pages.h. */
    pthread_mutex_t mutex;
    char denied_path[DISK_DENIED_PATH_BYTES]; /* Under the mutex. Empty: none. */
};

/* The storage must come from storage_directory_open. */
struct disk_signs *storage_directory_signs(struct storage *storage);

/* Call these before and after a sync. They keep errno. */
int64_t disk_signs_sync_begin(struct disk_signs *signs);
void disk_signs_sync_end(struct disk_signs *signs, int64_t begun_ms);

/* A call on an open file has failed with `errno_value`. */
void disk_signs_note_call(struct disk_signs *signs, enum disk_call call, int errno_value);

/* A call on `path` has failed with `errno_value`. */
void disk_signs_note_path(struct disk_signs *signs, const char *path, int errno_value);

/* Moves the last path that was denied to `ret_path`. False: there was none since the last call. */
bool disk_signs_take_denied(struct disk_signs *signs, char ret_path[DISK_DENIED_PATH_BYTES]);

#endif
