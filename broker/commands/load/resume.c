/* SPDX-License-Identifier: Apache-2.0 */
/* Decides from the earlier loads at which row this one begins. Where rows could be stored twice or
 * be missing, it stops and names the option that decides. */
#include "commands/load/load.h"

#include "handle/broker.h"

enum { ROWS_AT_ONCE = 10000 };

#define OR_AGAIN "To store all rows once more, add --again"

/* ---- comparing ---- */

struct passing {
    struct load_source *source;
    int64_t rows;
    bool has_more;
};

static void rows_pass(void *context)
{
    struct passing *passing = context;
    struct load_source *source = passing->source;
    for (int i = 0; i < ROWS_AT_ONCE && passing->has_more; i++)
        passing->has_more = source->digest.rows < passing->rows && load_source_next(source);
}

/* Goes behind so many rows, which the file has. False: the load has ended. */
static bool rows_pass_await(struct procedure *self, struct load *load, int64_t rows)
{
    struct load_source *source = &load->source;
    struct load_input *input = &source->input;
    struct passing passing = {source, rows,
                              source->digest.rows <= rows || load_source_restart(source)};
    while (passing.has_more && work_await(self, WORK_COLD, rows_pass, &passing) == ERROR_NONE)
        progress_show(&load->progress, "passing the stored rows", input_position(input),
                      input->opened.st_size);
    if (passing.has_more)
        return false;
    if (source->digest.rows != rows)
        (void)input_refuse(input, 0, "the file has changed while it was read");
    if (input_has_failed(input))
        (void)load_refuse(load, "%s", input->problem);
    return !load->has_failed;
}

/* The earlier load with the most rows that the file begins with. */
struct match {
    const struct ledger_entry *entry; /* NULL: there is none. */
    struct load_digest rows; /* One fewer than it stored, if its last line was half written. */
};

static bool match_find_await(struct procedure *self, struct load *load,
                             const struct load_history *history, struct match *ret_match)
{
    const struct load_source *source = &load->source;
    *ret_match = (struct match){0};
    for (uint32_t i = 0; i < history->count; i++) {
        const struct ledger_entry *one = &history->entries[i];
        if (one->stored.rows > load->file.whole.rows)
            break;
        if (!rows_pass_await(self, load, one->stored.rows))
            return false;
        if (digest_equals(source->digest, one->stored))
            *ret_match = (struct match){one, source->digest};
        else if (load_ledger_is_finished(one) && one->file.stem_bytes > 0 &&
                 ret_match->rows.rows < one->stored.rows &&
                 load_source_stem(source, one->file.stem_bytes) == one->file.stem_crc)
            *ret_match = (struct match){one, source->before};
    }
    return true;
}

/* The most rows that this load, or one that has continued it, has stored. */
static int64_t furthest_rows(const struct load_history *history, const struct ledger_entry *entry)
{
    int64_t rows = entry->stored.rows;
    for (uint32_t i = 0; i < history->count; i++) {
        const struct ledger_entry *one = &history->entries[i];
        if (one->origin.run == entry->origin.run && one->stored.rows > rows)
            rows = one->stored.rows;
    }
    return rows;
}

/* ---- deleted records ---- */

static bool has_lost_rows(const struct load_history *history, const struct ledger_entry *entry)
{
    return history->offsets.starts > entry->origin.offsets.ends;
}

/* The sums do not tell whether one partition has lost new records, or another one old records. */
static bool may_lack_rows(const struct load *load, const struct load_history *history,
                          const struct ledger_entry *entry)
{
    return has_lost_rows(history, entry) ||
           (load->topic.partition_count > 1 &&
            history->offsets.starts > entry->origin.offsets.starts);
}

/* ---- deciding ---- */

static bool key_check(struct load *load, const struct ledger_entry *entry)
{
    if (entry->file.key != load->file.key)
        (void)load_refuse(load,
                          "%s got rows of %s %s. To replace them, delete the topic. " OR_AGAIN,
                          load->topic.name, load->source.input.name,
                          entry->file.key == 0  ? "without a key"
                          : load->file.key == 0 ? "with --key"
                                                : "with another --key");
    return !load->has_failed;
}

static bool continue_await(struct procedure *self, struct load *load,
                           const struct load_history *history, const struct match *match)
{
    const char *topic = load->topic.name;
    long long rows = match->rows.rows;
    load->origin = match->entry->origin;
    load->may_lack_rows = may_lack_rows(load, history, match->entry);
    if (rows < load->file.whole.rows) {
        if (!rows_pass_await(self, load, rows))
            return false;
        if (!digest_equals(load->source.digest, match->rows)) {
            (void)load_refuse(load, "%s: the file has changed while it was read",
                              load->source.input.name);
            return false;
        }
        if (rows > 0)
            load_say(load, "%s got the first %lld row%s from an earlier load", topic, rows,
                     plural(rows));
    }
    if (rows < match->entry->stored.rows)
        load_say(load, "%s keeps the half-written form of row %lld, and gets the complete one too",
                 topic, rows + 1);
    if (load->may_lack_rows)
        load_say(load,
                 "the first records of %s have been deleted since the earlier load, so it may lack "
                 "rows of that load",
                 topic);
    load->stored_rows = rows;
    return true;
}

/* The same rows have been loaded before, wholly or in part. */
static bool repeat_await(struct procedure *self, struct load *load,
                         const struct load_history *history)
{
    const struct ledger_entry *known = &load->known;
    bool is_finished = load_ledger_is_finished(known), has_lost = has_lost_rows(history, known);
    long long rows = known->stored.rows;
    /* An interrupted load goes on also with --again, for that may be the same command. */
    if (load->is_again && (is_finished || has_lost || known->file.key != load->file.key))
        return true;
    if (!key_check(load, known))
        return false;
    if (has_lost && !load->is_rest) {
        (void)load_refuse(load,
                          "%s got %lld row%s of %s before, but the topic's first records have been "
                          "deleted since. " OR_AGAIN "%s",
                          load->topic.name, rows, plural(rows), load->source.input.name,
                          is_finished ? "" : ". To store only the others, add --rest");
        return false;
    }
    return continue_await(self, load, history, &(struct match){known, known->stored});
}

/* The file begins with the rows of an earlier load. */
static bool growth_await(struct procedure *self, struct load *load,
                         const struct load_history *history, const struct match *match)
{
    const char *name = load->source.input.name, *topic = load->topic.name;
    long long rows = match->entry->stored.rows, furthest = furthest_rows(history, match->entry);
    if (furthest > rows)
        (void)load_refuse(load,
                          "%s begins with the %lld row%s of an earlier load into %s, but not with "
                          "all %lld that it has got since. "
                          "To store only some rows, put them into a file of their own. " OR_AGAIN,
                          name, rows, plural(rows), topic, furthest);
    else if (!key_check(load, match->entry))
        return false;
    else if (load->is_rest)
        return continue_await(self, load, history, match);
    else if (match->rows.rows < rows)
        (void)load_refuse(load,
                          "row %lld of %s was half written when an earlier load stored it in %s. "
                          "To store the complete row and those behind it, add --rest. " OR_AGAIN,
                          rows, name, topic);
    else
        (void)load_refuse(load,
                          "%s begins with the %lld row%s that %s got from %s load. To store only "
                          "the others, add --rest. " OR_AGAIN,
                          name, rows, plural(rows), topic,
                          load_ledger_is_finished(match->entry) ? "an earlier" : "an interrupted");
    return false;
}

/* The file begins with the rows of no earlier load. */
static bool stranger_check(struct load *load, const struct load_history *history)
{
    const struct ledger_entry *namesake = &history->namesake;
    const char *name = load->source.input.name, *topic = load->topic.name;
    long long rows = namesake->stored.rows;
    bool has_same_text = false;
    for (uint32_t i = 0; i < history->count; i++)
        has_same_text |= history->entries[i].file.text_crc == load->file.text_crc;
    if (has_same_text)
        (void)load_refuse(
            load,
            "%s got rows of %s with other options. To replace them, delete the topic. " OR_AGAIN,
            topic, name);
    else if (!load_ledger_is_finished(namesake))
        (void)load_refuse(
            load,
            "%s has changed since an interrupted load of that name, which stored "
            "%lld of %lld rows in %s. Finish that load first, or delete the topic. To "
            "store all rows of this file behind those, add --again",
            name, rows, (long long)namesake->file.whole.rows, topic);
    else if (load->is_rest && history->offsets.ends > 0) /* The groups may have expired. */
        (void)load_refuse(load,
                          "%s does not begin with the rows of a known load into %s. If all its "
                          "rows are new, leave out --rest",
                          name, topic);
    else if (rows > 0)
        load_say(load,
                 "%s got %lld row%s from another file of this name, and gets all rows of this one",
                 topic, rows, plural(rows));
    return !load->has_failed;
}

bool load_resume_await(struct procedure *self, struct load *load,
                       const struct load_history *history)
{
    const struct ledger_entry *known = &load->known;
    struct match match;
    load->origin = (struct ledger_origin){executor_random(self->executor), history->offsets};
    if (known->stored.rows > 0 && !digest_equals(known->file.whole, load->file.whole)) {
        (void)load_refuse(load, "the group %s describes other rows. To store these, delete it",
                          load->groups.of_records);
        return false;
    }
    bool is_overtaken =
        !load_ledger_is_finished(known) && furthest_rows(history, known) > known->stored.rows;
    if (known->stored.rows > 0 && !is_overtaken)
        return repeat_await(self, load, history);
    if (load->is_again || load->file.whole.rows == 0)
        return true;
    if (!match_find_await(self, load, history, &match))
        return false;
    if (match.entry != NULL)
        return growth_await(self, load, history, &match);
    return stranger_check(load, history) && rows_pass_await(self, load, 0);
}
