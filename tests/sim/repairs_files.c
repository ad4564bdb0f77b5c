/* SPDX-License-Identifier: Apache-2.0 */
/* The damage that the scripts of repairs.c do to files. */
#include "sim/repairs.h"

#include "base/assertion.h"
#include "log/file_name.h"
#include "record/batch.h"

#include <stdio.h>
#include <string.h>

enum { NAME_BYTES = 64 };

_Static_assert((int)REPAIR_LOGS <= (int)CLUSTER_PARTITIONS, "cluster.harmed has a place for each");

static void must(enum error error)
{
    ASSERT(error == ERROR_NONE);
}

static void remove_durably(struct cluster_node *node, const char *directory, const char *path)
{
    cluster_say(node->cluster, "node %u loses %s", node->number, path);
    enum error error = storage_remove(simulated_storage_seam(node->disk), path);
    ASSERT(error == ERROR_NONE || error == ERROR_NOT_FOUND);
    must(storage_sync_directory(simulated_storage_seam(node->disk), directory));
}

static void shorten(struct cluster_node *node, const char *path)
{
    struct storage_file *file = NULL;
    uint64_t size = 0;
    if (simulated_storage_contents(node->disk, path, &size) == NULL || size == 0)
        return;
    cluster_say(node->cluster, "node %u loses the end of %s", node->number, path);
    must(storage_open(simulated_storage_seam(node->disk), path, STORAGE_WRITE, &file));
    must(storage_truncate(file, random_below(&node->cluster->random, size)));
    must(storage_sync(file));
    storage_close(file);
}

static bool is_in_base_offset(const uint8_t *bytes, uint64_t size, uint64_t position)
{
    struct batch_header header;
    uint64_t at = 0;
    while (batch_header_read(bytes + at, size - at, &header) == ERROR_NONE &&
           at + header.size <= position)
        at += header.size;
    return position < at + BATCH_LENGTH_AT;
}

static void flip(struct cluster_node *node, const char *path)
{
    struct random *random = &node->cluster->random;
    uint64_t size = 0;
    const uint8_t *bytes = simulated_storage_contents(node->disk, path, &size);
    if (bytes == NULL || size == 0)
        return;
    uint64_t position = random_below(random, size);
    node->cluster->rotten_offsets += is_in_base_offset(bytes, size, position);
    cluster_say(node->cluster, "node %u: byte %u of %s rots", node->number, (unsigned)position,
                path);
    simulated_storage_rot(node->disk, path, position, (unsigned)random_below(random, 8));
}

struct search {
    int64_t offset;
    struct segment_range range;
};

static void segment_met(void *context, const struct storage_entry *entry)
{
    struct search *search = context;
    const char *suffix;
    int64_t base;
    if (!file_name_parse(entry->name, &base, &suffix) || strcmp(suffix, ".log") != 0)
        return;
    if (base <= search->offset && base > search->range.offset)
        search->range.offset = base;
    if (base > search->offset && base < search->range.end)
        search->range.end = base;
}

struct segment_range repairs_harm(struct cluster_node *node, enum repair_log log, int64_t offset,
                                  enum file_harm harm)
{
    static const char *const indexes[] = {".index", ".timeindex", ".lineindex", ".txnindex"};
    enum { INDEXES = sizeof indexes / sizeof *indexes };
    char directory[NAME_BYTES], path[FILE_PATH_BYTES];
    struct random *random = &node->cluster->random;
    struct storage *storage = simulated_storage_seam(node->disk);
    struct search search = {offset, {-1, INT64_MAX}};
    (void)snprintf(directory, sizeof directory, "%s-0", repair_topics[log]);
    if (OUTSIDE(storage_list(storage, directory, segment_met, &search)) != ERROR_NONE ||
        search.range.offset < 0)
        return (struct segment_range){0};
    struct file_place place = {storage, directory, search.range.offset};
    node->cluster->harmed[node->number][log] = true;
    node->cluster->rots++;
    file_path(&place, harm == HARM_LOSE_INDEX ? indexes[random_below(random, INDEXES)] : ".log",
              path);
    if (harm == HARM_FLIP)
        flip(node, path);
    else if (harm == HARM_SHORTEN)
        shorten(node, path);
    else
        remove_durably(node, directory, path);
    bool takes_indexes = harm == HARM_LOSE && random_chance(random, 2, 3);
    for (int i = 0; takes_indexes && i < INDEXES; i++) {
        file_path(&place, indexes[i], path);
        remove_durably(node, directory, path);
    }
    return search.range;
}

static void name_note(void *context, const struct storage_entry *entry)
{
    (void)snprintf(context, NAME_BYTES, "%s", entry->name);
}

/* As an operator does with `rm -r *-delete`. */
static void era_lose(struct cluster_node *node)
{
    static const char folder[] = "topicfs.checksums-delete";
    for (;;) {
        char name[NAME_BYTES] = "", path[FILE_PATH_BYTES];
        must(storage_list(simulated_storage_seam(node->disk), folder, name_note, name));
        if (name[0] == '\0')
            break;
        file_path_in(folder, name, path);
        remove_durably(node, folder, path);
    }
    remove_durably(node, "", folder);
}

void repairs_harm_list(struct cluster_node *node, enum repair_log log)
{
    char directory[NAME_BYTES], path[FILE_PATH_BYTES];
    uint64_t way = random_below(&node->cluster->random, 3);
    (void)snprintf(directory, sizeof directory, "%s-0", repair_topics[log]);
    file_path_in(directory, "topicfs.segments", path);
    node->cluster->harmed[node->number][log] = true;
    if (way == 0)
        remove_durably(node, directory, path);
    else if (way == 1)
        shorten(node, path);
    else
        era_lose(node);
}

bool repairs_have_harmed(const struct cluster_node *node, const char *topic)
{
    for (int log = 0; log < REPAIR_LOGS; log++)
        if (strcmp(topic, repair_topics[log]) == 0)
            return node->cluster->harmed[node->number][log];
    return false;
}
