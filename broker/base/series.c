/* SPDX-License-Identifier: Apache-2.0 */
/* Writing samples. */
#include "base/series.h"

void series_begin(struct text *text, const char *name, const char *type, const char *help)
{
    text_add(text, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void series_add(struct text *text, const char *name, struct slice labels, int64_t value)
{
    size_t name_size = strlen(name), size = name_size + labels.size + 1;
    if (!text_reserve(text, size))
        return;
    char *end = text->bytes + text->size;
    memcpy(end, name, name_size);
    memcpy(end + name_size, labels.data, labels.size);
    end[size - 1] = ' ';
    text->size += size;
    text_add_number(text, value);
    text_add_bytes(text, "\n", 1);
}

void series_one(struct text *text, const char *name, const char *type, const char *help,
                int64_t value)
{
    series_begin(text, name, type, help);
    series_add(text, name, SLICE_EMPTY, value);
}

/* The count is the sum of the buckets as they were read: they go on counting meanwhile. */
void series_add_latency(struct text *text, const char *name, const char *label,
                        const struct latency *latency)
{
    unsigned long long count = 0, sum_ns = atomic_load(&latency->sum_ns);
    double bound = (double)LATENCY_FIRST_NS / 1e9;
    for (int i = 0; i < LATENCY_BUCKETS; i++, bound *= 2) {
        count += atomic_load(&latency->buckets[i]);
        if (i + 1 < LATENCY_BUCKETS)
            text_add(text, "%s_bucket{%s,le=\"%.6g\"} %llu\n", name, label, bound, count);
    }
    text_add(text, "%s_bucket{%s,le=\"+Inf\"} %llu\n", name, label, count);
    text_add(text, "%s_sum{%s} %.9g\n%s_count{%s} %llu\n", name, label, (double)sum_ns / 1e9, name,
             label, count);
}
