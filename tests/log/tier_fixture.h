/* SPDX-License-Identifier: Apache-2.0 */
/* A tiered log, a twin that keeps everything on its disk, and the pieces that were cut so far. */
#ifndef TESTS_LOG_TIER_FIXTURE_H
#define TESTS_LOG_TIER_FIXTURE_H

#include "log/fixture.h"
#include "log/tier.h"

enum { TWINS_PIECES_MAX = 512, TWINS_PRODUCERS = 4 };

struct twins {
    struct fixture plain;
    struct fixture tiered;
    struct random random;
    int32_t epoch;
    int32_t sequences[TWINS_PRODUCERS];
    int64_t start_checkpoint; /* What log_open is told. */

    struct log_piece pieces[TWINS_PIECES_MAX];
    struct buffer *payloads[TWINS_PIECES_MAX];
    uint32_t piece_count;

    /* The smallest cache: each download closes all files that are not pinned. */
    struct piece_source source;
    struct simulated_storage *cache;
    struct piece_file *files[TWINS_PIECES_MAX];
    struct list awaited;
    uint32_t wanted;
    uint32_t downloads;
    enum error bucket_error;
    struct log_lookup lookup;
};

/* Both logs are open and empty. The tiered one keeps as little as it may. */
struct twins *twins_new(uint64_t seed);
void twins_free(struct twins *twins);

/* Opens a log that reads the pieces. */
enum error twins_open(struct twins *twins, struct storage *storage, const struct log_config *config,
                      bool clean, int64_t recovery_point, struct log **ret_log);

/* Serves what the last attempt waits for. False: it did not wait, and the lookup has ended. */
bool twins_again(struct twins *twins);
/* Repeats a call that takes &twins->lookup, and stores its last result. */
#define TWINS_ASK(twins, error, call)                                                              \
    do                                                                                             \
        (error) = (call);                                                                          \
    while (twins_again(twins))
#define TWINS_MUST(twins, call)                                                                    \
    do {                                                                                           \
        enum error asked_error;                                                                    \
        TWINS_ASK(twins, asked_error, call);                                                       \
        assert_int_equal(asked_error, ERROR_NONE);                                                 \
    } while (false)

/* The same random batches into both: plain ones, transactions, markers and new leader epochs. */
void twins_append(struct twins *twins, int batches);
/* Ends all transactions, syncs, and makes everything visible. */
void twins_settle(struct twins *twins);
/* Appends what `to` lacks, as a follower does, and makes it visible. */
void twins_copy(struct log *from, struct log *to);

/* Cuts the next piece from `log`. False: there is none. */
bool twins_cut(struct twins *twins, struct log *log, size_t bytes);
struct slice twins_payload(const struct twins *twins, uint32_t index);
/* Forgets the pieces from that one on. */
void twins_pieces_drop(struct twins *twins, uint32_t first);
/* Offers all pieces, and runs retention until nothing more is due. */
enum error twins_retain(struct twins *twins, struct log *log, int64_t wall_clock_ms);

/* Asserts that every call gives the same on `log` and on the plain twin. */
void twins_compare(struct twins *twins, struct log *log);

#endif
