/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs backup check-bucket: check.c runs the steps of check_steps.c on the objects of
 * check_objects.c. */
#ifndef BROKER_COMMANDS_BACKUP_CHECK_H
#define BROKER_COMMANDS_BACKUP_CHECK_H

#include "commands/backup/offline.h"

/* In the order in which they run. */
enum check_step_id {
    STEP_LIST,
    STEP_ABSENCE,
    STEP_WRITE,
    STEP_LIFECYCLE,
    STEP_ENTRY,
    STEP_TIME,
    STEP_READ,
    STEP_RANGE,
    STEP_REWRITE,
    STEP_REMOVE,
    STEP_FOLDERS,
    STEP_START,
    STEP_PAGES,
    STEP_LARGE,
    STEP_COUNT
};

#define STEP_BIT(step) (1U << (step))

/* The objects have numbers: a small one, a large one, and then those for the listings. */
enum {
    CHECK_SMALL,
    CHECK_LARGE,
    CHECK_LISTED,
    CHECK_LISTED_COUNT = BUCKET_ENTRIES_MAX + 3,
    CHECK_OBJECTS = CHECK_LISTED + CHECK_LISTED_COUNT,
    CHECK_LANES = 12
};

#define CHECK_LISTED_FOLDER "listed/"

enum check_object_state {
    CHECK_ABSENT,
    CHECK_REFUSED, /* A server that answers wrongly may have stored it all the same. */
    CHECK_STORED
};

struct check {
    struct offline offline;        /* Has the user's prefix, which is only read. */
    struct bucket *folder;         /* The check's own prefix below it. */
    struct failure folder_failure; /* Why a directory did not get that folder. */
    unsigned passed, failed;       /* Masks of STEP_BIT. */
    int signal;                    /* Once one has come, no upload begins. */
    bool has_written;
    bool has_unanswered_upload;
    enum check_object_state objects[CHECK_OBJECTS];
    struct failure removal_failure;
};

struct check_step {
    const char *name;
    const char *consequence; /* Tells the user how a failure affects the backup. */
    offline_job *try_await;  /* The context is the struct check. */
    unsigned needs;          /* It is tried only if these steps have passed. */
};

extern const struct check_step check_steps[STEP_COUNT];

/* The error says nothing about the bucket's rights and features. */
bool check_error_is_inconclusive(enum error error);

void check_key(size_t object, char ret_key[BUCKET_KEY_BYTES]);
/* An object's bytes follow from its size. */
enum error check_put_await(struct procedure *self, struct check *check, size_t object, size_t size,
                           struct failure *failure);
/* Reads `count` bytes from `position` on, and compares them. A count of `size` needs no range. */
enum error check_get_await(struct procedure *self, struct check *check, size_t object, size_t size,
                           size_t position, size_t count, struct failure *failure);
/* A GET whose bytes do not matter, or a REMOVE. */
enum error check_request_await(struct procedure *self, struct check *check, enum bucket_verb verb,
                               size_t object, struct failure *failure);
/* An offline_job. After an error, the objects that are still CHECK_STORED may be left. */
enum error check_clean_await(struct procedure *self, void *context, struct failure *failure);

#endif
