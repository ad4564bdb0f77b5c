/* SPDX-License-Identifier: Apache-2.0 */
/* The ledger's hashes and notes, and the list of changes that another cluster asks for.
 * The notes are named ledger.0.CLUSTER to ledger.f.CLUSTER. */
#include "mirror/state/ledger.h"

#include "base/hash.h"
#include "handle/security/quota_entity.h"
#include "secure/acl.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    SHARDS = 16, /* A change rewrites only its share of the ledger. */
    HASH_DIGITS = 16,
    ENTRY_BYTES = 2 * HASH_DIGITS + 4,
    KIND_BYTES = MIRROR_CLUSTER_ID_BYTES + 16,
};

/* ---- items ---- */

/* FNV-1a, with a zero byte behind the text. The hashes are stored and sent, so it must stay. */
static uint64_t hash_add(uint64_t hash, struct slice text)
{
    return fnv_add(fnv_add(hash, text), slice_from("", 1));
}

uint64_t ledger_id(enum catalog_resource resource, struct slice name, struct slice key)
{
    return hash_add(hash_add(FNV_START ^ (uint64_t)resource, name), key);
}

struct listing {
    struct ledger_items items; /* Without `each` it only counts. */
    enum catalog_resource resource;
    struct slice name;
    const struct config_set *kept;
    uint64_t passwords;
};

/* `mark` ends in "@CLUSTER" if the item is a copy. */
static void item_add(struct listing *listing, const char *key, uint64_t value, const char *mark,
                     bool is_own_denial)
{
    const char *at = strchr(mark, '@');
    if (listing->items.each != NULL)
        listing->items.each[listing->items.count] =
            (struct ledger_item){.id = ledger_id(listing->resource, listing->name, slice_of(key)),
                                 .value = value == 0 ? 1 : value,
                                 .resource = listing->resource,
                                 .name = listing->name,
                                 .key = key,
                                 .source_id = at == NULL ? NULL : at + 1,
                                 .is_own_denial = is_own_denial};
    listing->items.count++;
}

static const char *quota_mark(const struct config_set *kept, const char *key, const char *value)
{
    char receipt_key[QUOTA_RECEIPT_KEY_BYTES];
    (void)snprintf(receipt_key, sizeof receipt_key, QUOTA_RECEIPT_PREFIX "%s", key);
    const char *receipt = config_set_get(kept, receipt_key);
    size_t size = strlen(value);
    return receipt != NULL && strncmp(receipt, value, size) == 0 && receipt[size] == ' ' ? receipt
                                                                                         : "";
}

static void pair_add(void *context, const char *key, const char *value)
{
    struct listing *listing = context;
    struct acl_rule rule;
    if (listing->resource == CATALOG_RESOURCE_USER)
        listing->passwords = hash_add(listing->passwords, slice_of(value));
    else if (listing->resource == CATALOG_RESOURCE_ACL && acl_rule_parse(slice_of(key), &rule))
        item_add(listing, key, 1, value, rule.permission == ACL_DENY && value[0] == '\0');
    else if (listing->resource == CATALOG_RESOURCE_QUOTA &&
             quota_key_find(slice_of(key)) != QUOTA_KEYS)
        item_add(listing, key, hash_add(1, slice_of(value)), quota_mark(listing->kept, key, value),
                 false);
}

static void resource_add(void *context, struct slice name, const struct config_set *kept)
{
    struct listing *listing = context;
    listing->name = name;
    listing->kept = kept;
    listing->passwords = 1;
    config_set_each(kept, pair_add, listing);
    if (listing->resource == CATALOG_RESOURCE_USER)
        item_add(listing, NULL, listing->passwords, "", false);
}

static void resources_add(const struct catalog *catalog, struct listing *listing)
{
    static const enum catalog_resource resources[] = {CATALOG_RESOURCE_ACL, CATALOG_RESOURCE_USER,
                                                      CATALOG_RESOURCE_QUOTA};
    listing->items.count = 0;
    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        listing->resource = resources[i];
        catalog_resource_each(catalog, resources[i], resource_add, listing);
    }
}

static int item_compare(const void *left, const void *right)
{
    const struct ledger_item *a = left, *b = right;
    return (a->id > b->id) - (a->id < b->id);
}

bool ledger_items_list(const struct catalog *catalog, struct arena *arena,
                       struct ledger_items *ret_items)
{
    struct listing listing = {0};
    resources_add(catalog, &listing);
    listing.items.each =
        arena_allocate_array(arena, listing.items.count, sizeof *listing.items.each);
    if (listing.items.each == NULL)
        return false;
    resources_add(catalog, &listing);
    qsort(listing.items.each, listing.items.count, sizeof *listing.items.each, item_compare);
    *ret_items = listing.items;
    return true;
}

const struct ledger_item *ledger_item_find(const struct ledger_items *items, uint64_t id)
{
    return bsearch(&(struct ledger_item){.id = id}, items->each, items->count, sizeof *items->each,
                   item_compare);
}

/* ---- entries ---- */

static int entry_compare(const void *left, const void *right)
{
    const struct ledger_entry *a = left, *b = right;
    return a->sign != b->sign ? a->sign - b->sign : (a->id > b->id) - (a->id < b->id);
}

const struct ledger_entry *ledger_find(const struct ledger *ledger, char sign, uint64_t id)
{
    if (ledger->count == 0)
        return NULL;
    return bsearch(&(struct ledger_entry){.sign = sign, .id = id}, ledger->each, ledger->count,
                   sizeof *ledger->each, entry_compare);
}

static void entry_write(struct text *text, struct ledger_entry entry)
{
    char line[ENTRY_BYTES + 1];
    text_add(text, "%s", note_write(&entry, line, sizeof line));
}

/* `ledger` has room for the text's entries. False: one is malformed, and has ended the text. */
static bool entries_read(struct slice text, struct ledger *ledger)
{
    struct ledger_entry entry;
    enum note_status status;
    while ((status = note_next(&text, &entry)) == NOTE_FOUND)
        ledger->each[ledger->count++] = entry;
    return status == NOTE_ABSENT;
}

static enum error texts_read(const struct slice *texts, size_t count, struct arena *arena,
                             struct ledger *ret_ledger)
{
    size_t most = 0;
    for (size_t i = 0; i < count; i++)
        most += texts[i].size / ENTRY_BYTES;
    *ret_ledger =
        (struct ledger){.each = arena_allocate_array(arena, most, sizeof *ret_ledger->each)};
    if (ret_ledger->each == NULL)
        return ERROR_OUT_OF_MEMORY;
    bool is_whole = true;
    for (size_t i = 0; i < count; i++)
        is_whole &= entries_read(texts[i], ret_ledger);
    qsort(ret_ledger->each, ret_ledger->count, sizeof *ret_ledger->each, entry_compare);
    return is_whole ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
}

bool ledger_parse(struct slice text, struct arena *arena, struct ledger *ret_ledger)
{
    return texts_read(&text, 1, arena, ret_ledger) != ERROR_OUT_OF_MEMORY;
}

static struct catalog_note shard_note(const char *cluster_id, unsigned shard, char kind[KIND_BYTES])
{
    (void)snprintf(kind, KIND_BYTES, NOTE_LEDGER "%x.%s", shard, cluster_id);
    return catalog_cluster_note(kind);
}

enum error ledger_load(const struct catalog *catalog, const char *cluster_id, struct arena *arena,
                       struct ledger *ret_ledger)
{
    struct slice texts[SHARDS];
    char kind[KIND_BYTES];
    for (unsigned i = 0; i < SHARDS; i++)
        texts[i] = slice_of(catalog_note_find(catalog, shard_note(cluster_id, i, kind)));
    return texts_read(texts, SHARDS, arena, ret_ledger);
}

void ledger_store(struct pass_run *run, const char *cluster_id, struct ledger *ledger)
{
    char kind[KIND_BYTES];
    qsort(ledger->each, ledger->count, sizeof *ledger->each, entry_compare);
    for (unsigned shard = 0; shard < SHARDS; shard++) {
        struct text text = {0};
        for (uint32_t i = 0; i < ledger->count; i++)
            if (ledger->each[i].id % SHARDS == shard)
                entry_write(&text, ledger->each[i]);
        if (text.failed)
            pass_abort(run, ERROR_OUT_OF_MEMORY);
        /* The first note stays even without entries, as a sign that there is a ledger. */
        pass_note(run, shard_note(cluster_id, shard, kind),
                  text.size > 0 ? text.bytes
                  : shard == 0  ? ";"
                                : NULL);
        text_done(&text);
    }
}

/* ---- changes ---- */

static bool has_switched_topic(const struct catalog *catalog, const char *mirror)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *topic = catalog_topic_next(catalog, SLICE_NULL); topic != NULL;
         topic = catalog_topic_next(catalog, slice_of(topic->name)))
        if (mirrored_topic_find(catalog, &topic->id, &note) && note.is_switched &&
            strcmp(note.mirror, mirror) == 0)
            return true;
    return false;
}

bool ledger_stands_by(const struct catalog *catalog, const char *cluster_id)
{
    struct mirror_definition definition = {0};
    bool has_mirror = false;
    while (mirror_definition_next(catalog, definition.name, &definition)) {
        if (strcmp(definition.cluster_id, cluster_id) != 0 || definition.is_switched)
            continue;
        if (has_switched_topic(catalog, definition.name))
            return false;
        has_mirror = true;
    }
    return has_mirror;
}

enum error mirror_changes_write(const struct catalog *catalog, struct slice cluster,
                                struct arena *arena, struct text *text)
{
    char cluster_id[MIRROR_CLUSTER_ID_BYTES], kind[KIND_BYTES];
    struct ledger ledger;
    struct ledger_items items;
    (void)snprintf(cluster_id, sizeof cluster_id, "%.*s", SLICE_PRINT(cluster));
    if (catalog_note_find(catalog, shard_note(cluster_id, 0, kind)) == NULL ||
        ledger_stands_by(catalog, cluster_id))
        return ERROR_NONE;
    enum error error = ledger_load(catalog, cluster_id, arena, &ledger);
    if (error != ERROR_NONE)
        return error;
    if (!ledger_items_list(catalog, arena, &items))
        return ERROR_OUT_OF_MEMORY;
    for (const struct ledger_entry *had = ledger.each; had < ledger.each + ledger.count; had++) {
        const struct ledger_item *item = ledger_item_find(&items, had->id);
        if (had->sign == LEDGER_HAD && (item == NULL || item->value != had->value))
            entry_write(
                text, (struct ledger_entry){.sign = item == NULL ? LEDGER_REMOVED : LEDGER_CHANGED,
                                            .id = had->id});
    }
    for (const struct ledger_item *item = items.each; item < items.each + items.count; item++)
        if (item->is_own_denial && ledger_find(&ledger, LEDGER_HAD, item->id) == NULL)
            entry_write(text, (struct ledger_entry){.sign = LEDGER_DENIED, .id = item->id});
    return ERROR_NONE;
}

enum error mirror_inherited_write(const struct catalog *catalog, struct slice cluster,
                                  bool has_failed_over, struct arena *arena, struct slice *ret_text)
{
    char cluster_id[MIRROR_CLUSTER_ID_BYTES];
    struct ledger ledger = {0};
    struct ledger_items items;
    struct text text = {0};
    (void)snprintf(cluster_id, sizeof cluster_id, "%.*s", SLICE_PRINT(cluster));
    enum error error =
        has_failed_over ? ledger_load(catalog, cluster_id, arena, &ledger) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    if (!ledger_items_list(catalog, arena, &items))
        return ERROR_OUT_OF_MEMORY;
    for (const struct ledger_item *item = items.each; item < items.each + items.count; item++) {
        const struct ledger_entry *listed = ledger_find(&ledger, LEDGER_LISTED, item->id);
        if (item->source_id != NULL && strcmp(item->source_id, cluster_id) == 0)
            entry_write(&text, (struct ledger_entry){.sign = LEDGER_COPIED, .id = item->id});
        else if (listed != NULL && listed->value == item->value)
            entry_write(&text, (struct ledger_entry){.sign = LEDGER_SHARED, .id = item->id});
    }
    struct slice copy =
        text.size == 0 ? SLICE_EMPTY : arena_copy(arena, slice_from(text.bytes, text.size));
    bool is_whole = !text.failed && !slice_is_null(copy);
    text_done(&text);
    *ret_text = is_whole ? copy : SLICE_EMPTY;
    return is_whole ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}
