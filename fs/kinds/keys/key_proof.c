/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a version with the index, and asks again where the answer may be out of date. */
#include "fs/kinds/keys/key_proof.h"

#include "base/numbers.h"
#include "fs/kinds/keys/key_round.h"
#include "fs/kinds/keys/keys.h"
#include "record/partitioner.h"

#include <inttypes.h>
#include <stdarg.h>

enum { HIDDEN_LOOK_MS = 20 };

int32_t key_found_partition(const struct key_found *found, uint32_t partition_count)
{
    return found->version_count > 0 ? found->latest.partition
                                    : partition_of_key(key_bytes(&found->key), partition_count);
}

static void proof_end(struct key_proof *proof, enum error error)
{
    proof->error = error;
    proof->found = proof->query.found;
    proof->query.found = (struct key_found){0};
    inode_unref(&proof->tree->inodes, proof->directory, 1);
    proof->directory = NULL;
    proof->done(proof);
}

__attribute__((format(printf, 3, 4))) static void
proof_fail(struct key_proof *proof, enum error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(proof->reason, sizeof proof->reason, format, arguments);
    va_end(arguments);
    proof_end(proof, error);
}

static void index_ask(struct key_proof *proof, enum key_age age)
{
    proof->query.age = age;
    key_query_start(proof->tree, proof->directory, &proof->query);
}

/* The index has all records of the key below this offset. The mount's own may lie beyond the reach
 * of its scans, and then the records before them no longer matter. */
static int64_t known_to(const struct key_query *query, int32_t partition)
{
    int64_t offset = query->answerer->store.reaches[partition].offset;
    for (uint32_t i = 0; i < query->found.version_count; i++) {
        if (query->found.versions[i].partition == partition)
            offset = larger(offset, query->found.versions[i].offset + 1);
    }
    return offset;
}

int64_t key_query_next_since(const struct key_query *query)
{
    return known_to(query, key_found_partition(&query->found, query->answerer->part_count));
}

static bool index_agrees(const struct key_found *found, struct version version)
{
    if (version_is_none(version))
        return !key_found_has_value(found);
    return found->version_count > 0 && found->latest.partition == version.partition &&
           found->latest.offset == version.offset;
}

static void pause_over(struct timer *timer)
{
    struct key_proof *proof = container_of(timer, struct key_proof, timer);
    proof->is_pausing = false;
    index_ask(proof, KEYS_OF_NOW);
}

/* Another node may have stored this version behind an open transaction, where no scan sees it. */
static void hidden_wait(struct key_proof *proof, const char *wanted)
{
    struct executor *executor = tree_executor(proof->tree);
    if (proof->hidden_until_ms == 0)
        proof->hidden_until_ms =
            executor_monotonic_ms(executor) + proof->tree->options.write_timeout_ms;
    if (executor_monotonic_ms(executor) >= proof->hidden_until_ms) {
        proof_fail(proof, ERROR_REQUEST_TIMED_OUT,
                   "the version %s lies behind an open transaction: end that transaction, or try "
                   "again later",
                   wanted);
        return;
    }
    proof->is_pausing = true;
    proof->timer.fire = pause_over;
    executor_timer_start(executor, &proof->timer, HIDDEN_LOOK_MS);
}

/* The index is that of now. */
static void difference_judge(struct key_proof *proof)
{
    char wanted[VERSION_TEXT_BYTES], present[VERSION_TEXT_BYTES];
    const struct key_query *query = &proof->query;
    const struct version version = proof->version;
    (void)version_write(version, wanted);
    if (version_is_none(version) || version.offset < known_to(query, version.partition)) {
        proof_fail(
            proof, ERROR_EXISTS, "the key's version is %s and not %s: read it again",
            version_write(key_found_version(&query->found, proof->directory->topic_id), present),
            wanted);
        return;
    }
    struct source *source = query->answerer->parts[version.partition].source;
    int64_t end = source_extent(source_bind(source, proof->tree, source->inode, version.partition))
                      .offsets.high_watermark;
    if (version.offset < end)
        hidden_wait(proof, wanted);
    else
        proof_fail(proof, ERROR_OFFSET_OUT_OF_RANGE,
                   "the version %s lies beyond the partition's end, which is %" PRId64
                   ": read the key again",
                   wanted, end);
}

static void query_answered(struct key_query *query)
{
    struct key_proof *proof = container_of(query, struct key_proof, query);
    enum error error = query->is_withdrawn ? ERROR_INTERRUPTED : query->error;
    if (error != ERROR_NONE) {
        proof_fail(proof, error, "%s", query->reason != NULL ? query->reason : error_text(error));
    } else if (query->found.is_doubted && query->age != KEYS_REBUILT) {
        index_ask(proof, KEYS_REBUILT); /* It may have missed the key's tombstone. */
    } else if (index_agrees(&query->found, proof->version)) {
        if (proof->partition < 0)
            proof->partition = key_found_partition(&query->found, query->answerer->part_count);
        proof->since = known_to(query, proof->partition);
        proof_end(proof, ERROR_NONE);
    } else if (query->age == KEYS_RECENT) {
        index_ask(proof, KEYS_OF_NOW);
    } else {
        difference_judge(proof);
    }
}

void key_proof_start(struct tree *tree, struct inode *inode, struct key_proof *proof)
{
    _Static_assert((int)REASON_BYTES >= (int)GUARD_REASON_BYTES, "the guard writes the reason");
    const struct catalog_topic *topic = inode_topic(tree, inode);
    int32_t named = proof->version.partition;
    proof->tree = tree;
    while (inode != topic_around(inode))
        inode = inode->parent;
    proof->directory = inode_fixed(tree, inode, &keys_class, ".keys");
    proof->query.done = query_answered;
    proof->query.known = proof->version;
    enum error error = topic == NULL              ? ERROR_STALE
                       : proof->directory == NULL ? ERROR_OUT_OF_MEMORY
                                                  : ERROR_NONE;
    if (error != ERROR_NONE)
        proof_fail(proof, error, "%s", error_text(error));
    else if ((error = guard_check(tree, proof->caller, proof->directory, NEED_READ,
                                  proof->reason)) != ERROR_NONE)
        proof_end(proof, error);
    else if (tree->options.read_uncommitted)
        proof_fail(proof, ERROR_NOT_PERMITTED,
                   "a version is that of a committed record: use a mount without "
                   "isolation=read_uncommitted");
    else if (!uuid_is_zero(&proof->version.topic_id) &&
             !uuid_equals(&proof->version.topic_id, &topic->id))
        proof_fail(proof, ERROR_EXISTS,
                   "the version is of another topic, such as a deleted one with this name: read "
                   "the key again");
    else if (larger(named, proof->partition) >= topic->partition_count)
        proof_fail(proof, ERROR_OFFSET_OUT_OF_RANGE, "the topic has no partition %" PRId64,
                   larger(named, proof->partition));
    else if (named >= 0 && proof->partition >= 0 && named != proof->partition)
        proof_fail(proof, ERROR_INVALID_REQUEST,
                   "the version lies in partition %d, but the record would go to partition %d: "
                   "write it to the version's partition",
                   named, proof->partition);
    else
        index_ask(proof, proof->needs_now ? KEYS_OF_NOW : KEYS_RECENT);
}

void key_proof_cancel(struct key_proof *proof)
{
    if (proof->is_pausing) {
        proof->is_pausing = false;
        executor_timer_stop(tree_executor(proof->tree), &proof->timer);
        proof_fail(proof, ERROR_INTERRUPTED, "the wait for an open transaction was ended");
    } else if (proof->directory != NULL) {
        key_query_withdraw(&proof->query);
    }
}
