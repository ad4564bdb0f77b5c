/* SPDX-License-Identifier: Apache-2.0 */
/* A good read of one piece says nothing of another, so each is remembered by itself. */
#include "backup/tiers/damages.h"

#include "base/memory.h"
#include "base/report.h"
#include "partition/tiering.h"

#include <stdio.h>

enum { DAMAGES_MAX = 1000 }; /* Further ones are only reported. */

struct damage {
    struct backup_damage shown;
    struct log_piece piece;
    bool has_led; /* When the read failed. */
};

static struct damage *damage_of(struct backup_damage *shown)
{
    return container_of(shown, struct damage, shown);
}

/* The link to the piece's entry, or the end of the list. */
static struct backup_damage **link_of(struct backup *backup, const struct log_piece *piece,
                                      uint32_t *ret_index)
{
    struct backup_damage **link = &backup->service.status.damages;
    for (*ret_index = 0; *link != NULL && !uuid_equals(&damage_of(*link)->piece.id, &piece->id);
         ++*ret_index)
        link = &(*link)->next;
    return link;
}

static void damage_remove(struct backup_damage **link)
{
    struct damage *damage = damage_of(*link);
    *link = damage->shown.next;
    memory_free(damage);
}

static void damage_report(struct partition_reporter *reporter, const struct partition *partition,
                          const struct log_piece *piece, const char *where)
{
    char why[REPORT_LINE_BYTES], detail[sizeof why + 200];
    (void)snprintf(detail, sizeof detail,
                   "from=%lld end=%lld why=\"%s\" lost=\"these records, until the object is put "
                   "back\" do=\"run topicfs backup verify\"",
                   (long long)piece->base_offset, (long long)piece->end_offset,
                   report_escape(where, strlen(where), why, sizeof why));
    reporter->report(reporter, REPORT_ERROR, "piece_damaged", partition_topic(partition),
                     partition_index(partition), detail);
}

void damages_note(struct backup *backup, const struct log_piece *piece,
                  const struct failure *failure)
{
    uint32_t index;
    struct backup_damage **link = link_of(backup, piece, &index);
    if (*link != NULL) {
        (*link)->failure = *failure;
        return;
    }
    struct partition *partition = partition_of_piece(backup->broker->partitions, piece);
    if (partition == NULL || backup->is_stopped)
        return;
    partition_retain_soon(partition); /* The manifest may have another piece in its place. */
    if (backup->reporter != NULL)
        damage_report(backup->reporter, partition, piece, failure->where);
    if (index >= DAMAGES_MAX)
        return;
    struct damage *damage = memory_new(sizeof *damage);
    *damage = (struct damage){.shown = {.topic_id = partition_topic_id(partition),
                                        .partition = partition_index(partition),
                                        .failure = *failure},
                              .piece = *piece,
                              .has_led = partition_leads(partition)};
    *link = &damage->shown;
}

void damages_forget(struct backup *backup, const struct log_piece *piece)
{
    uint32_t index;
    struct backup_damage **link = link_of(backup, piece, &index);
    if (*link != NULL)
        damage_remove(link);
}

/* Clients read from the next leader, so none would show here that the object is back. While it is
 * missing, that leader and the controller's check name it. */
static bool is_handed_on(const struct damage *damage, const struct partition *partition)
{
    return damage->has_led && damage->shown.failure.code == ERROR_NOT_FOUND &&
           partition_role(partition) == PARTITION_FOLLOWER;
}

void damages_review(struct backup *backup)
{
    for (struct backup_damage **link = &backup->service.status.damages; *link != NULL;) {
        const struct partition *partition =
            backup->is_stopped ? NULL
                               : partition_table_find_id(backup->broker->partitions,
                                                         &(*link)->topic_id, (*link)->partition);
        if (partition == NULL || is_handed_on(damage_of(*link), partition) ||
            partition_has_dropped_piece(partition, &damage_of(*link)->piece))
            damage_remove(link);
        else
            link = &(*link)->next;
    }
}
