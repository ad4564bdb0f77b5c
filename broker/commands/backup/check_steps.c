/* SPDX-License-Identifier: Apache-2.0 */
/* Each right and feature that broker/backup needs of a bucket, and the harm if it is missing. All
 * steps up to the removal share one object, so a bucket that removes nothing keeps only that. */
#include "backup/listing.h"
#include "backup/transfers.h"
#include "base/text.h"
#include "commands/backup/check.h"
#include "commands/backup/progress.h"
#include "s3/open.h"

enum {
    SMALL_BYTES = 70000,
    FEW_LISTED = 3,
    FULL_TAIL_BYTES = 32 << 20, /* See backup/rounds/tails.c. */
    OVERHANG_BYTES = 2 << 20,   /* For an object's last batch and its index. */
    SKEW_MS_MIN = 15 * 60000,   /* S3 accepts signatures that are off by this much. */
};

/* Takes the outcome of a request that must end with the error `expected`. */
static enum error refusal_expect(enum error error, enum error expected, const char *complaint,
                                 struct failure *failure)
{
    if (error == ERROR_NONE)
        return failure_because(failure, ERROR_MALFORMED, "%s", complaint);
    if (error != expected)
        return error;
    *failure = (struct failure){0};
    return ERROR_NONE;
}

/* ---- the user's prefix ---- */

static enum error list_try_await(struct procedure *self, void *context, struct failure *failure)
{
    struct check *check = context;
    return backup_survey_await(self, &check->offline.survey, failure);
}

static enum error absence_try_await(struct procedure *self, void *context, struct failure *failure)
{
    const struct check *check = context;
    struct bucket_request get;
    bucket_request_init(&get, check->offline.bucket, BUCKET_GET, "probes/never-written");
    get.size = SMALL_BYTES;
    return refusal_expect(transfer_await(self, &get, failure), ERROR_NOT_FOUND,
                          "the server sends an object that was never written", failure);
}

/* ---- one small object ---- */

static enum error write_try_await(struct procedure *self, void *context, struct failure *failure)
{
    struct check *check = context;
    *failure = check->folder_failure;
    if (failure->code != ERROR_NONE)
        return failure->code;
    return check_put_await(self, check, CHECK_SMALL, SMALL_BYTES, failure);
}

static enum error expiry_judge(const struct check *check, struct failure *failure)
{
    if (!bucket_habits(check->folder).expires_objects)
        return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "a lifecycle rule expires the new object (x-amz-expiration)");
}

static enum error lifecycle_try(struct procedure *self, void *context, struct failure *failure)
{
    (void)self;
    return expiry_judge(context, failure);
}

/* NOT_FOUND: the folder is listed as empty. */
static enum error small_list_await(struct procedure *self, const struct check *check,
                                   struct bucket_entry *ret_entry, struct failure *failure)
{
    struct bucket_listing listing = {.bucket = check->folder};
    const struct bucket_entry *entry = bucket_listing_next_await(self, &listing);
    *ret_entry = entry == NULL ? (struct bucket_entry){0} : *entry;
    enum error error = bucket_listing_end(&listing, failure);
    if (error == ERROR_NONE && ret_entry->key[0] == '\0')
        return failure_because(failure, ERROR_NOT_FOUND, "the listing lacks the new object");
    return error;
}

static enum error entry_try_await(struct procedure *self, void *context, struct failure *failure)
{
    struct bucket_entry entry;
    enum error error = small_list_await(self, context, &entry, failure);
    if (error != ERROR_NONE || entry.size == SMALL_BYTES)
        return error;
    return failure_because(failure, ERROR_MALFORMED, "an object of %d bytes is listed with %lld",
                           SMALL_BYTES, (long long)entry.size);
}

/* The collector believes the bucket's clock up to a quarter of the grace. */
static enum error time_try_await(struct procedure *self, void *context, struct failure *failure)
{
    const struct check *check = context;
    struct bucket_entry entry;
    char listed[TIME_TEXT_BYTES], now[TIME_TEXT_BYTES];
    enum error error = small_list_await(self, check, &entry, failure);
    int64_t now_ms = wall_clock_ms(), skew_ms = llabs(entry.modified_ms - now_ms);
    if (error != ERROR_NONE || skew_ms <= SKEW_MS_MIN ||
        skew_ms <= config_node_number(check->offline.config, "topicfs.backup.grace.ms") / 4)
        return error;
    return failure_because(failure, ERROR_MALFORMED,
                           "the new object has the time %s, but this machine has %s",
                           text_time(entry.modified_ms, listed), text_time(now_ms, now));
}

static enum error read_try_await(struct procedure *self, void *context, struct failure *failure)
{
    return check_get_await(self, context, CHECK_SMALL, SMALL_BYTES, 0, SMALL_BYTES, failure);
}

static enum error range_try_await(struct procedure *self, void *context, struct failure *failure)
{
    static const struct {
        size_t position, count;
    } ranges[] = {{0, 100}, {17, 66000}, {SMALL_BYTES - 1, 1}};
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++) {
        enum error error = check_get_await(self, context, CHECK_SMALL, SMALL_BYTES,
                                           ranges[i].position, ranges[i].count, failure);
        if (error != ERROR_NONE)
            return error;
    }
    /* A restore recognises a truncated tail in this way. */
    return refusal_expect(
        check_get_await(self, context, CHECK_SMALL, SMALL_BYTES, SMALL_BYTES, 100, failure),
        ERROR_MALFORMED, "the server sends bytes beyond the object's end", failure);
}

static enum error rewrite_try_await(struct procedure *self, void *context, struct failure *failure)
{
    struct check *check = context;
    const size_t size = SMALL_BYTES + 1;
    enum error error = check_put_await(self, check, CHECK_SMALL, size, failure);
    if (error != ERROR_NONE || !(check->passed & STEP_BIT(STEP_READ)))
        return error;
    return check_get_await(self, check, CHECK_SMALL, size, 0, size, failure);
}

static enum error remove_try_await(struct procedure *self, void *context, struct failure *failure)
{
    struct check *check = context;
    struct bucket_entry entry;
    enum error error = check_request_await(self, check, BUCKET_REMOVE, CHECK_SMALL, failure);
    if (error == ERROR_NONE && (check->passed & STEP_BIT(STEP_ABSENCE)))
        error = refusal_expect(check_request_await(self, check, BUCKET_GET, CHECK_SMALL, failure),
                               ERROR_NOT_FOUND, "a removed object can still be read", failure);
    if (error == ERROR_NONE && (check->passed & STEP_BIT(STEP_ENTRY)))
        error = refusal_expect(small_list_await(self, check, &entry, failure), ERROR_NOT_FOUND,
                               "a removed object is still listed", failure);
    if (error != ERROR_NONE)
        return error;
    check->objects[CHECK_SMALL] = CHECK_ABSENT;
    /* A removal is repeated if its answer was lost. */
    return check_request_await(self, check, BUCKET_REMOVE, CHECK_SMALL, failure);
}

/* ---- listings ---- */

struct filling {
    struct check *check;
    size_t count;
    struct failure failure;
};

/* The last key goes first, which exposes a server that lists by age. An error is not returned,
 * because it would cancel the other uploads, and those could then land after the cleaning. */
static enum error listed_put_await(struct procedure *self, void *context, size_t index)
{
    struct filling *filling = context;
    struct failure failure = {0};
    size_t object = CHECK_LISTED + filling->count - 1 - index;
    if (filling->failure.code == ERROR_NONE && filling->check->objects[object] != CHECK_STORED &&
        check_put_await(self, filling->check, object, 1, &failure) != ERROR_NONE)
        filling->failure = failure;
    return ERROR_NONE;
}

static enum error listed_fill_await(struct procedure *self, struct check *check, size_t count,
                                    struct failure *failure)
{
    struct filling filling = {.check = check, .count = count};
    enum error error = each_await(self, count, CHECK_LANES, listed_put_await, &filling);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "write %zu objects", count);
    *failure = filling.failure;
    return failure->code;
}

/* The listing must have exactly the listed objects from `first` to before `end`, or their folders.
 */
static enum error listing_expect_await(struct procedure *self, const struct check *check,
                                       const char *after, bool lists_folders, size_t first,
                                       size_t end, struct failure *failure)
{
    struct bucket_listing listing = {
        .bucket = check->folder, .folder = CHECK_LISTED_FOLDER, .lists_folders = lists_folders};
    struct failure difference = {0};
    (void)snprintf(listing.after, sizeof listing.after, "%s", after);
    for (size_t i = first; i <= end && difference.code == ERROR_NONE; i++) {
        char due[BUCKET_KEY_BYTES] = "its end";
        if (i < end)
            check_key(CHECK_LISTED + i, due);
        if (i < end && lists_folders)
            strrchr(due, '/')[1] = '\0';
        const struct bucket_entry *entry = bucket_listing_next_await(self, &listing);
        const char *found = entry == NULL ? "its end" : entry->key;
        if (strcmp(found, due) != 0)
            (void)failure_because(&difference, ERROR_MALFORMED, "the listing has %s in place of %s",
                                  found, due);
    }
    if (bucket_listing_end(&listing, failure) == ERROR_NONE)
        *failure = difference;
    return failure->code;
}

static enum error folders_try_await(struct procedure *self, void *context, struct failure *failure)
{
    enum error error = listed_fill_await(self, context, FEW_LISTED, failure);
    if (error == ERROR_NONE)
        error = listing_expect_await(self, context, "", true, 0, FEW_LISTED, failure);
    return error;
}

/* A round starts its listing at a part of a key, which names no object. */
static enum error start_try_await(struct procedure *self, void *context, struct failure *failure)
{
    char after[BUCKET_KEY_BYTES];
    check_key(CHECK_LISTED + 1, after);
    enum error error = listed_fill_await(self, context, FEW_LISTED, failure);
    if (error == ERROR_NONE)
        error = listing_expect_await(self, context, after, false, 2, FEW_LISTED, failure);
    after[strlen(after) - 1] = '\0';
    if (error == ERROR_NONE)
        error = listing_expect_await(self, context, after, false, 1, FEW_LISTED, failure);
    return error;
}

/* The client sorts each page, so only a second page shows the server's order. */
static enum error pages_try_await(struct procedure *self, void *context, struct failure *failure)
{
    enum error error = listed_fill_await(self, context, CHECK_LISTED_COUNT, failure);
    if (error == ERROR_NONE)
        error = listing_expect_await(self, context, "", false, 0, CHECK_LISTED_COUNT, failure);
    if (error == ERROR_NONE)
        error = listing_expect_await(self, context, "", true, 0, CHECK_LISTED_COUNT, failure);
    return error;
}

/* ---- one large object ---- */

static enum error large_try_await(struct procedure *self, void *context, struct failure *failure)
{
    struct check *check = context;
    char text[AMOUNT_BYTES];
    int64_t piece = config_node_number(check->offline.config, "topicfs.backup.piece.bytes");
    size_t size = (size_t)(piece > FULL_TAIL_BYTES ? piece : FULL_TAIL_BYTES) + OVERHANG_BYTES;
    enum error error = check_put_await(self, check, CHECK_LARGE, size, failure);
    if (error == ERROR_NONE && check->signal == 0)
        error = check_get_await(self, check, CHECK_LARGE, size, 0, size, failure);
    if (error == ERROR_NONE && (check->passed & STEP_BIT(STEP_LIFECYCLE)))
        error = expiry_judge(check, failure); /* A rule may go by the size. */
    if (error != ERROR_NONE)
        (void)failure_at(failure, error, "%s", size_text((int64_t)size, text));
    return error;
}

/* clang-format off */
const struct check_step check_steps[STEP_COUNT] = {
    [STEP_LIST] = {"look for backups",
        "No backup begins, and a restore finds no checkpoint.",
        list_try_await, 0},
    [STEP_ABSENCE] = {"recognise a missing object",
        "A lost object looks like an outage or like damage, so repairs and restores can stall.",
        absence_try_await, 0},
    [STEP_WRITE] = {"write an object",
        "Nothing is saved, and tiered and compacted topics fill the disks.",
        write_try_await, 0},
    [STEP_LIFECYCLE] = {"keep it without an expiry date",
        "The backup and tiered topics lose records, because they need old objects.",
        lifecycle_try, STEP_BIT(STEP_WRITE)},
    [STEP_ENTRY] = {"list it at once, with its size",
        "Sound objects count as lost, and a restore can miss the newest checkpoint.",
        entry_try_await, STEP_BIT(STEP_WRITE) | STEP_BIT(STEP_LIST)},
    [STEP_TIME] = {"list it with its time",
        "Old objects can stay too long, or new ones be removed before a checkpoint names them.",
        time_try_await, STEP_BIT(STEP_ENTRY)},
    [STEP_READ] = {"read it back",
        "Nothing can be restored, and tiered topics cannot read their old records.",
        read_try_await, STEP_BIT(STEP_WRITE)},
    [STEP_RANGE] = {"read parts of it",
        "A restore or a mounted backup cannot read the newest records.",
        range_try_await, STEP_BIT(STEP_READ)},
    [STEP_REWRITE] = {"write it again",
        "An upload fails if its first answer is lost, and a copy cannot replace damaged objects.",
        rewrite_try_await, STEP_BIT(STEP_WRITE)},
    [STEP_REMOVE] = {"remove it",
        "The bucket grows without end, and keeps the records that you delete.",
        remove_try_await, STEP_BIT(STEP_WRITE)},
    [STEP_FOLDERS] = {"list folders",
        "A restore does not find the backup.",
        folders_try_await, STEP_BIT(STEP_ENTRY) | STEP_BIT(STEP_REMOVE)},
    [STEP_START] = {"list from a given key",
        "The cluster cannot confirm its last checkpoint, so it writes no further one.",
        start_try_await, STEP_BIT(STEP_ENTRY) | STEP_BIT(STEP_REMOVE)},
    [STEP_PAGES] = {"list over 1,000 objects in order",
        "Once the backup has grown, objects count as lost and a restore can miss checkpoints.",
        pages_try_await, STEP_BIT(STEP_FOLDERS) | STEP_BIT(STEP_START)},
    [STEP_LARGE] = {"store a large object",
        "The records of busy partitions are not saved, or cannot be restored.",
        large_try_await, STEP_BIT(STEP_READ) | STEP_BIT(STEP_REMOVE)},
};
/* clang-format on */
