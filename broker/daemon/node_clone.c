/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps this node's note of catalog/clones.h. A clone has the ids of its original, so only its
 * address and the age of its disk tell it apart. */
#include "daemon/node.h"

#include "base/report.h"
#include "catalog/clones.h"

#include <string.h>

void node_clone_prepare(struct node *node)
{
    const struct log_directory *directory = node->data.directory;
    const struct catalog_node *before =
        catalog_node_find(node->catalog, log_directory_identity(directory)->node_id);
    if (before == NULL)
        return;
    int64_t stored = log_directory_registration(directory);
    node->clone.before = *before;
    node->clone.has_before = true;
    /* The copy of a running node has its registration, but not the mark of its clean stop. */
    node->clone.is_behind = (stored != 0 && catalog_disk_is_old(before, stored)) ||
                            (before->shutting_down && !log_directory_was_clean(directory));
}

static void note_stored(struct proposal *proposal)
{
    struct node *node = container_of(proposal, struct node, clone.proposal);
    enum error error = proposal->outcome.error;
    node->clone.is_proposing = false;
    if (error == ERROR_NONE) {
        node->clone.has_before = false;
        node_clone_consider(node); /* The original may have called meanwhile. */
    } else if (!node->core.cluster_stopped) {
        report(REPORT_WARNING, "data_copied", "",
               "reason=\"this node has a new address, and could not store the former one: %s\" "
               "lost=\"the line in .health, if it is a clone\" do=\"make sure that the node at the "
               "former address has no newer data\"",
               error_text(error));
    }
}

void node_clone_consider(struct node *node)
{
    struct node_clone *clone = &node->clone;
    struct broker *broker = &node->core.broker;
    const struct catalog_node *self = catalog_node_find(node->catalog, broker->node_id);
    if (!node->core.is_started || node->core.cluster_stopped || clone->is_proposing ||
        self == NULL || self->epoch != node->core.node_epoch)
        return;
    struct bootstrap_address twin = {0};
    bool has_twin = bootstrap_address_read(slice_of(node->cluster.copy_address), &twin);
    struct clone_signs signs = {.before = clone->has_before ? &clone->before : NULL,
                                .is_behind = clone->is_behind,
                                .twin_host = has_twin ? twin.host : NULL,
                                .twin_port = twin.port};
    struct clone_note note;
    char kind[CLONE_KIND_BYTES], bytes[CLONE_NOTE_BYTES];
    struct catalog_note place = clone_note_place(self->id, kind);
    const char *stored = catalog_note_find(node->catalog, place);
    const char *wanted = clone_note_next(node->catalog, self, &signs, broker->config,
                                         executor_wall_clock_ms(broker->executor), &note)
                             ? note_encode(&clone_note_format, &note, bytes, sizeof bytes)
                             : NULL;
    if (wanted == NULL ? stored == NULL : stored != NULL && strcmp(wanted, stored) == 0) {
        clone->has_before = false;
        return;
    }
    struct catalog_command command = catalog_note_command(place, -1, stored, wanted);
    clone->is_proposing = true;
    clone->proposal.done = note_stored;
    proposal_start(broker, &command, PROPOSAL_WITHOUT_DEADLINE, &clone->proposal);
}
