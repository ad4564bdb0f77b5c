/* SPDX-License-Identifier: Apache-2.0 */
/* Shows, also after a crash, whether a log's older segments have changed. */
#ifndef BROKER_LOG_LAYOUT_H
#define BROKER_LOG_LAYOUT_H

#include <stdint.h>

struct log;

/* Changes when a segment begins, goes or is rewritten to another size. It is 0 for one segment. */
uint32_t log_layout_checksum(struct log *log);

#endif
