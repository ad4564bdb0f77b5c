/* SPDX-License-Identifier: Apache-2.0 */
/* Reading and writing meta.properties. */
#include "log/properties.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    PROPERTIES_VERSION = 1,         /* Apache Kafka's. */
    PROPERTIES_VERSION_JOURNAL = 4, /* While the directory needs its journal. */
};

enum { SEEN_VERSION = 1, SEEN_CLUSTER = 2, SEEN_NODE = 4, SEEN_DIRECTORY = 8 };

/* Java writes a backslash before '=', ':', '#' and '!'. */
static bool name_read(char *value, struct cluster_name *ret_name)
{
    size_t size = 0;
    for (const char *at = value; *at != '\0'; at++) {
        if (*at != '\\')
            value[size++] = *at;
    }
    return size > 0 && cluster_name_read(slice_from(value, size), ret_name);
}

/* Without a uuid of its own, cluster.id is the uuid. Apache Kafka may have written another text
 * there: the uuid is derived from it, so that every start finds the same. */
static void cluster_id_settle(struct log_identity *identity)
{
    const char *name = identity->cluster_name.text;
    if (!uuid_is_zero(&identity->cluster_id))
        return;
    if (uuid_from_text(name, &identity->cluster_id)) {
        identity->cluster_name = (struct cluster_name){0};
        return;
    }
    for (uint32_t at = 0; at < UUID_BYTES; at += 4)
        store_be32(identity->cluster_id.bytes + at, crc32c(at, name, strlen(name)));
}

/* A line "key=value" of a Java properties file, as far as ids and numbers need it. */
static void property_read(char *line, struct properties *found, unsigned *seen, bool *sound)
{
    struct log_identity *identity = &found->identity;
    line += strspn(line, " \t");
    if (*line == '\0' || *line == '#' || *line == '!')
        return;
    char *value = strchr(line, '=');
    if (value == NULL) {
        *sound = false;
        return;
    }
    *value++ = '\0';
    int used = 0;
    int number = 0;
    bool is_number = sscanf(value, "%9d%n", &number, &used) == 1 && value[used] == '\0';
    if (strcmp(line, "version") == 0) {
        *sound = *sound && is_number &&
                 (number == PROPERTIES_VERSION_ZOOKEEPER || number == PROPERTIES_VERSION ||
                  number == PROPERTIES_VERSION_JOURNAL);
        found->version = number;
        *seen |= SEEN_VERSION;
    } else if (strcmp(line, "cluster.id") == 0) {
        *sound = *sound && name_read(value, &identity->cluster_name);
        *seen |= SEEN_CLUSTER;
    } else if (strcmp(line, "topicfs.cluster.uuid") == 0) {
        *sound = *sound && uuid_from_text(value, &identity->cluster_id);
    } else if (strcmp(line, "node.id") == 0 || strcmp(line, "broker.id") == 0) {
        *sound = *sound && is_number && number >= 0;
        identity->node_id = number;
        *seen |= SEEN_NODE;
    } else if (strcmp(line, "directory.id") == 0) {
        *sound = *sound && uuid_from_text(value, &identity->directory_id);
        *seen |= SEEN_DIRECTORY;
    } else if (strcmp(line, "topicfs.journal.id") == 0) {
        *sound = *sound && sscanf(value, "%16" SCNx64, &found->journal.id) == 1;
    } else if (strcmp(line, "topicfs.journal.files") == 0) {
        *sound = *sound && is_number && number > 0 && number <= JOURNAL_FILES_MAX;
        found->journal.file_count = (uint32_t)number;
    }
}

static enum error properties_parse(char *text, size_t size, struct properties *ret_found)
{
    struct properties found = {0};
    unsigned seen = 0;
    bool sound = strlen(text) == size;
    char *rest = text;
    char *line;
    while (sound && (line = strsep(&rest, "\n")) != NULL) {
        size_t length = strlen(line);
        if (length > 0 && line[length - 1] == '\r')
            line[length - 1] = '\0';
        property_read(line, &found, &seen, &sound);
    }
    /* Kafka before 3.7 had no directory.id, and before 2.4 no cluster.id. */
    bool is_of_zookeeper = found.version == PROPERTIES_VERSION_ZOOKEEPER;
    unsigned needed = SEEN_VERSION | SEEN_NODE | (is_of_zookeeper ? 0 : SEEN_CLUSTER);
    if (!sound || (seen & needed) != needed)
        return ERROR_MALFORMED;
    found.is_journal_given_up = found.version == PROPERTIES_VERSION && found.journal.id != 0;
    if ((seen & SEEN_CLUSTER) != 0)
        cluster_id_settle(&found.identity);
    if (found.version != PROPERTIES_VERSION_JOURNAL)
        found.journal.id = 0;
    else if (found.journal.id == 0 || found.journal.file_count == 0)
        return ERROR_MALFORMED;
    *ret_found = found;
    return ERROR_NONE;
}

/* Needs no free block. A disk writes one sector as a whole, and the first comment pads the text. */
static enum error text_overwrite(struct storage *storage, const char *text, size_t size)
{
    char sector[512];
    struct storage_file *file = NULL;
    uint64_t old_size = 0;
    enum error error = storage_open(storage, PROPERTIES_NAME, STORAGE_WRITE, &file);
    if (error == ERROR_NONE)
        error = storage_size(file, &old_size);
    if (error == ERROR_NONE && (old_size < size || old_size > sizeof sector))
        error = ERROR_TOO_LARGE;
    if (error == ERROR_NONE) {
        memset(sector, '#', sizeof sector);
        memcpy(sector + old_size - size, text, size);
        error = storage_write(file, 0, sector, (size_t)old_size);
    }
    if (error == ERROR_NONE)
        error = storage_sync(file);
    storage_close(file);
    /* A killed process may have renamed the file without the sync. */
    return error == ERROR_NONE ? storage_sync_directory(storage, "") : error;
}

enum error properties_store(struct storage *storage, const struct log_identity *identity,
                            const struct journal_mark *mark)
{
    char cluster[UUID_TEXT_BYTES];
    char own[UUID_TEXT_BYTES];
    char text[600], journal[200] = "", named[60] = "";
    struct cluster_name shown = cluster_name_shown(&identity->cluster_name, &identity->cluster_id);
    uuid_to_text(&identity->cluster_id, cluster);
    uuid_to_text(&identity->directory_id, own);
    if (strcmp(shown.text, cluster) != 0)
        (void)snprintf(named, sizeof named, "topicfs.cluster.uuid=%s\n", cluster);
    if (mark->id != 0)
        (void)snprintf(journal, sizeof journal,
                       "# Until a clean stop the newest records may be in topicfs.journal.* only.\n"
                       "topicfs.journal.files=%" PRIu32 "\ntopicfs.journal.id=%016" PRIx64 "\n",
                       mark->file_count, mark->id);
    int size = snprintf(text, sizeof text,
                        "#\ncluster.id=%s\ndirectory.id=%s\nnode.id=%" PRId32 "\n%s%sversion=%d\n",
                        shown.text, own, identity->node_id, named, journal,
                        mark->id != 0 ? PROPERTIES_VERSION_JOURNAL : PROPERTIES_VERSION);
    ASSERT(size > 0 && (size_t)size < sizeof text);
    enum error error = storage_write_whole(storage, PROPERTIES_NAME, text, (size_t)size);
    /* A start must be able to end the journal on a full disk. */
    if ((error == ERROR_DISK_FULL || error == ERROR_DISK_QUOTA) && mark->id == 0 &&
        text_overwrite(storage, text, (size_t)size) == ERROR_NONE)
        return ERROR_NONE;
    return error;
}

enum error properties_read_any(struct storage *storage, struct properties *ret_found)
{
    char *text;
    size_t size;
    enum error error =
        storage_read_whole(storage, PROPERTIES_NAME, PROPERTIES_BYTES_MAX, &text, &size);
    if (error != ERROR_NONE)
        return error;
    error = properties_parse(text, size, ret_found);
    memory_free(text);
    return error;
}

enum error properties_read(struct storage *storage, struct properties *ret_found)
{
    enum error error = properties_read_any(storage, ret_found);
    if (error == ERROR_NONE && ret_found->version == PROPERTIES_VERSION_ZOOKEEPER)
        return ERROR_MALFORMED;
    return error;
}
