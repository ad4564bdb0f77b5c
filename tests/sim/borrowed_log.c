/* SPDX-License-Identifier: Apache-2.0 */
/* Gives procedures handles in place of logs: see borrowed.h. Each function of the log that a
 * procedure calls has a row here and in meson.build, which turns the handle back into the log. The
 * sanitizer reports a missing row as use-after-poison in that function. */
#include "sim/borrowed.h"

#include "log/backlog.h"
#include "log/check/damage.h"
#include "log/log.h"
#include "log/log_state.h"
#include "log/piece.h"
#include "log/tier.h"
#include "partition/partition.h"

WRAPPED(partition_log);
enum error __wrap_partition_log(struct partition *partition, struct log **ret_log)
{
    enum error error = __real_partition_log(partition, ret_log);
    if (error == ERROR_NONE && borrowed_is_checked())
        *ret_log = borrowed_handle(*ret_log, sizeof **ret_log);
    return error;
}

#define FORWARD(result, name, parameters, arguments)                                               \
    WRAPPED(name);                                                                                 \
    result __wrap_##name parameters                                                                \
    {                                                                                              \
        log = borrowed_original(log);                                                              \
        return __real_##name arguments;                                                            \
    }

#define FORWARD_VOID(name, parameters, arguments)                                                  \
    WRAPPED(name);                                                                                 \
    void __wrap_##name parameters                                                                  \
    {                                                                                              \
        log = borrowed_original(log);                                                              \
        __real_##name arguments;                                                                   \
    }

FORWARD(enum error, log_backlog_bytes,
        (struct log * log, struct log_anchor *anchor, struct log_lookup *lookup,
         int64_t *ret_bytes),
        (log, anchor, lookup, ret_bytes))
FORWARD(enum error, log_cut_begin,
        (struct log * log, const struct log_cut_options *options, struct log_lookup *lookup,
         struct log_cut **ret_cut),
        (log, options, lookup, ret_cut))
FORWARD(enum error, log_cut_begin_gap,
        (const struct log *log, const struct log_cut_options *options, int32_t epoch,
         struct log_cut **ret_cut),
        (log, options, epoch, ret_cut))
FORWARD(int64_t, log_end_offset, (const struct log *log), (log))
FORWARD(int32_t, log_epoch_at, (const struct log *log, int64_t offset), (log, offset))
FORWARD(int32_t, log_epoch_latest, (const struct log *log), (log))
FORWARD(uint32_t, log_generation, (const struct log *log), (log))
FORWARD(int64_t, log_local_start, (const struct log *log), (log))
FORWARD(const struct log_piece *, log_pieces, (const struct log *log, uint32_t *ret_count),
        (log, ret_count))
FORWARD(bool, log_pieces_are_lost, (const struct log *log), (log))
FORWARD(enum error, log_pieces_offer,
        (struct log * log, struct piece_array *array, const struct log_piece *pieces,
         uint32_t count),
        (log, array, pieces, count))
FORWARD_VOID(log_producer_each,
             (struct log * log, void (*each)(void *context, const struct log_producer *),
              void *context),
             (log, each, context))
FORWARD_VOID(log_producer_expire, (struct log * log, int64_t wall_clock_ms), (log, wall_clock_ms))
FORWARD(enum error, log_read,
        (struct log * log, int64_t offset, size_t max_bytes, bool at_least_one,
         enum log_read_limit limit, struct log_lookup *lookup, struct log_slice *ret_slice),
        (log, offset, max_bytes, at_least_one, limit, lookup, ret_slice))
FORWARD(int64_t, log_sealed_offset, (const struct log *log, int64_t limit), (log, limit))
FORWARD_VOID(log_segments_keep, (struct log * log, int64_t offset), (log, offset))
FORWARD(int64_t, log_size_bytes, (const struct log *log), (log))
FORWARD(enum error, log_slice_check_anew,
        (struct log * log, struct log_lookup *lookup, struct log_slice *slice),
        (log, lookup, slice))
FORWARD(enum error, log_slice_find,
        (struct log * log, int64_t offset, size_t max_bytes, bool at_least_one,
         enum log_read_limit limit, struct log_lookup *lookup, struct log_slice *ret_slice),
        (log, offset, max_bytes, at_least_one, limit, lookup, ret_slice))
FORWARD(enum error, log_slice_hand_over,
        (struct log * log, struct log_lookup *lookup, struct log_slice *slice,
         struct log_places *ret_places),
        (log, lookup, slice, ret_places))
FORWARD(int64_t, log_stable_offset, (const struct log *log), (log))
FORWARD(int64_t, log_start_offset, (const struct log *log), (log))
FORWARD(int64_t, log_visible_bytes_after,
        (struct log * log, int64_t offset, enum log_read_limit limit, struct log_lookup *lookup),
        (log, offset, limit, lookup))
FORWARD(int64_t, log_visible_offset, (const struct log *log), (log))
