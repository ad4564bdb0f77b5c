/* SPDX-License-Identifier: Apache-2.0 */
/* Offsets that no segment covers, and that no trusted list of segments explains.
 *
 * They may be lost. But an earlier release may also have deleted them just before a crash. So the
 * opening stops before it records anything, and its caller judges them and opens the log again. */
#ifndef BROKER_LOG_CHECK_ABSENCE_H
#define BROKER_LOG_CHECK_ABSENCE_H

#include "log/log.h"

struct log_absence {
    int64_t offset;
    int64_t end_offset;
    int64_t base_offset; /* The batch that holds `offset` begins here, or behind it. */
    bool is_front;       /* It lies before the first segment. The caller may raise its offset. */
    bool is_lost;        /* It becomes a hole. The opening sets this if the files prove it. */
    bool is_suspect;     /* It is lost, unless another replica knows that it was deleted. */
};

/* Zero-initialised but for the first two fields. */
struct log_absences {
    bool has_peers;    /* False: only proven losses are named. */
    bool expects_list; /* The last program on this directory kept lists of segments. */
    bool is_judged;
    bool may_lack_end; /* Result: neither a list nor a clean stop says where the log ended. */
    uint32_t count;
    struct log_absence *each; /* The caller frees it. Ascending. */
    uint64_t tail_cut_bytes;  /* By the opening that has stopped. */
};

/* As log_open. PENDING: it has filled `absences`. The next call makes holes of the lost ones, and
 * accepts the others for good. */
enum error log_open_judged(const struct log_open_options *options, struct log_absences *absences,
                           struct log **ret_log, struct failure *failure);

#endif
