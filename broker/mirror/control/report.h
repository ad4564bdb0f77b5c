/* SPDX-License-Identifier: Apache-2.0 */
/* The report of a mirror's status, as text and as a copy. status.c makes it. Pure. */
#ifndef BROKER_MIRROR_CONTROL_REPORT_H
#define BROKER_MIRROR_CONTROL_REPORT_H

#include "base/text.h"
#include "wire/api_mirror.h"

/* The kind of a remark that needs attention. */
#define MIRROR_TROUBLE "trouble"

void mirror_report_show(const struct mirror_response_report *report, struct text *text);
void mirror_report_show_rows(const struct mirror_response_report *report, struct text *text);

/* Copies the reports, with their texts, from one response to another. False: out of memory. */
bool mirror_reports_copy(const struct mirror_response *from, struct arena *arena,
                         struct mirror_response *to);

/* Copies an array, but not what its items point to. NULL: out of memory. */
void *mirror_items_copy(struct arena *arena, const void *items, uint32_t count, size_t size);

#endif
