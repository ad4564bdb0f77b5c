/* SPDX-License-Identifier: Apache-2.0 */
/* The table of all notes, and the fields of each. Releases have stored these texts, so a format may
 * only gain fields at its end. */
#include "catalog/note_kinds.h"

#include "catalog/clones.h"
#include "catalog/loss_notes.h"
#include "catalog/restoring.h"

const char note_stops_backup[] = "the backup writes no checkpoint and removes nothing";
static const char only_shown[] = "a status lacks its figures";
static const char deleted[] = "the topic counts as deleted";

const struct note_kind note_kinds[] = {
    {NOTE_MANIFEST, NOTE_OF_PARTITION, &manifest_head_format, note_stops_backup},
    {NOTE_GENERATION, NOTE_OF_CLUSTER, &generation_note_format, note_stops_backup},
    {NOTE_HALTED, NOTE_OF_CLUSTER, &generation_note_format, note_stops_backup},
    {NOTE_PARENT, NOTE_OF_CLUSTER, &parent_note_format, note_stops_backup},
    {NOTE_ORIGIN, NOTE_OF_CLUSTER, &origin_note_format, note_stops_backup},
    {NOTE_GAPS, NOTE_OF_CLUSTER, &gaps_format, note_stops_backup},
    {NOTE_BEHIND, NOTE_OF_CLUSTER, &behind_note_format, only_shown},
    {NOTE_AHEAD, NOTE_OF_CLUSTER, &ahead_note_format, "the backup keeps the lost records"},
    {NOTE_ACCEPTED, NOTE_OF_PARTITION, &accepted_note_format,
     "the checkpoints with the lost records expire as usual"},
    {NOTE_EMPTIED, NOTE_OF_PARTITION, &text_note_format, "a log shipper may send records again"},
    {NOTE_MISSING, NOTE_OF_CLUSTER, &text_note_format, only_shown},
    {NOTE_LOST, NOTE_OF_PARTITION, &loss_format, "the disks keep the records that are uploaded"},

    {NOTE_RESTORE, NOTE_OF_CLUSTER, &restore_note_format, note_stops_backup},
    {NOTE_RECOVERED, NOTE_OF_CLUSTER, &recovered_note_format, note_stops_backup},
    {NOTE_RESTORING, NOTE_OF_PARTITION, &restoring_note_format,
     "the partition is closed until it is restored"},
    {NOTE_SKIPPED, NOTE_OF_PARTITION, &manifest_head_format,
     "the offsets of skipped records may be given again"},

    {NOTE_DIFFERS, NOTE_OF_PARTITION, &difference_note_format, "the replicas are compared again"},
    {NOTE_CLONE, NOTE_OF_MIRROR, &clone_note_format, "a clone is not named"},

    {"_schemas", NOTE_OF_CLUSTER, &deletion_note_format, deleted},
    {"__consumer_offsets", NOTE_OF_CLUSTER, &deletion_note_format, deleted},
    {"__transaction_state", NOTE_OF_CLUSTER, &deletion_note_format, deleted},
    {"__share_group_state", NOTE_OF_CLUSTER, &deletion_note_format, deleted},

    {NOTE_MIRROR, NOTE_OF_MIRROR, &definition_note_format,
     "the mirror is paused, and has lost its settings"},
    {NOTE_MIRROR_OPENED, NOTE_OF_MIRROR, &opened_entry_format,
     "a topic that was switched and then deleted may be mirrored again"},
    {NOTE_LEDGER, NOTE_OF_MIRROR, &ledger_entry_format, "rules and quotas are not copied"},
    {NOTE_CONTACT, NOTE_OF_MIRROR, &contact_note_format, only_shown},
    {NOTE_PASSES, NOTE_OF_MIRROR, &passes_note_format, "group offsets are not copied"},
    {NOTE_SCHEMAS, NOTE_OF_MIRROR, &text_note_format, "schemas are not copied"},
    {NOTE_MIRRORED, NOTE_OF_TOPIC, &mirrored_topic_format,
     "the topic refuses producers, and is not copied"},
    {NOTE_OFFSETS, NOTE_OF_TOPIC, &offsets_note_format, "a forced switch trusts no copied offset"},
    {NOTE_DRILL, NOTE_OF_TOPIC, &drill_note_format, "a forced switch counts as a drill"},
    {NOTE_REPEATED, NOTE_OF_TOPIC, &repeated_note_format, only_shown},
    {NOTE_MIRRORED, NOTE_OF_PARTITION, &copy_note_format, "the copy is stopped"},
    {NOTE_FORK, NOTE_OF_PARTITION, &fork_note_format,
     "only a comparison can find where the logs differ"},
    {NOTE_FORCED, NOTE_OF_PARTITION, &mirror_loss_format, only_shown},
    {NOTE_MISSED, NOTE_OF_PARTITION, &mirror_missed_format,
     "the copy counts as incomplete until a rewind"},
    {NOTE_REWINDS, NOTE_OF_PARTITION, &rewinds_note_format,
     "a replica on an old disk may keep records from before a rewind"},
    {0},
};

const struct note_kind *note_kind_of(struct catalog_note place)
{
    enum note_scope scope = uuid_is_zero(&place.topic_id) ? NOTE_OF_CLUSTER
                            : place.partition < 0         ? NOTE_OF_TOPIC
                                                          : NOTE_OF_PARTITION;
    for (const struct note_kind *kind = note_kinds; kind->name != NULL; kind++) {
        if (kind->scope == scope && strcmp(place.kind, kind->name) == 0)
            return kind;
        if (kind->scope == NOTE_OF_MIRROR && scope == NOTE_OF_CLUSTER &&
            strncmp(place.kind, kind->name, strlen(kind->name)) == 0)
            return kind;
    }
    return NULL;
}

/* ---- a field names the text before its value, the struct and the member ---- */

/* clang-format off */
#define MEMBER(tag, member) (((struct tag *)NULL)->member)
#define PLACE(tag, member) \
    .name = #member, .offset = offsetof(struct tag, member), .size = sizeof MEMBER(tag, member)
#define FIELD(type, before, tag, member) {NOTE_FIELD_##type, before, PLACE(tag, member)}
#define RANGE(before, tag, member, from, to) \
    {NOTE_FIELD_NUMBER, before, PLACE(tag, member), .least = (from), .most = (to)}
/* Any number that the member can hold. */
#define NUMBER(before, tag, member) RANGE(before, tag, member, \
    _Generic(MEMBER(tag, member), int32_t: INT32_MIN, int64_t: INT64_MIN, default: 0), \
    _Generic(MEMBER(tag, member), int32_t: INT32_MAX, int64_t: INT64_MAX, uint32_t: UINT32_MAX, \
             bool: 1))
#define LIST(before, tag, array, count, fewest, fields) \
    {NOTE_FIELD_LIST, before, #array, offsetof(struct tag, array), sizeof *MEMBER(tag, array), \
     .least = (fewest), .most = sizeof MEMBER(tag, array) / sizeof *MEMBER(tag, array), \
     .inner = (fields), .count_offset = offsetof(struct tag, count)}
#define OPTIONAL(before, fields) {NOTE_FIELD_OPTIONAL, before, .inner = (fields)}
#define END(closing) {NOTE_FIELD_END, .before = (closing)}
#define FORMAT(tag, layout, empty, ...) \
    static const struct note_field tag##_fields[] = {__VA_ARGS__}; \
    const struct note_format tag##_format = {sizeof(struct tag), tag##_fields, layout, empty}

FORMAT(text_note, NOTE_IN_ORDER, NULL,
    FIELD(REST, "", text_note, text),
    END(""));

FORMAT(deletion_note, NOTE_IN_ORDER, NULL,
    NUMBER("", deletion_note, time_ms),
    FIELD(ID, " ", deletion_note, topic_id),
    END(""));

_Static_assert(sizeof(struct clone_note) <= sizeof(union note_value), "any note fits the union");
FORMAT(clone_note, NOTE_IN_ORDER, NULL,
    NUMBER("", clone_note, named_ms),
    NUMBER(" ", clone_note, has_met),
    FIELD(ID, " ", clone_note, directory_id),
    NUMBER(" ", clone_note, port),
    FIELD(WORD, " ", clone_note, host),
    END(""));

/* ---- the backup ---- */

FORMAT(manifest_head, NOTE_IN_ORDER, NULL,
    {NOTE_FIELD_MANIFEST, "", "head", .size = sizeof(struct manifest_head)},
    END(""));

FORMAT(generation_note, NOTE_IN_ORDER, NULL,
    FIELD(HEX_ID, "", generation_note, id),
    END(""));

FORMAT(parent_note, NOTE_IN_ORDER, NULL,
    FIELD(HEX_ID, "", parent_note, generation),
    NUMBER(" ", parent_note, checkpoint_ms),
    FIELD(TAG, " partial", parent_note, is_partial),
    END(""));

FORMAT(origin_note, NOTE_IN_ORDER, NULL,
    FIELD(HEX_ID, "", origin_note, generation),
    FIELD(WORD, "/checkpoints/", origin_note, checkpoint),
    FIELD(TAG, " hidden", origin_note, hides_producers),
    END(""));

FORMAT(behind_note, NOTE_IN_ORDER, NULL,
    NUMBER("", behind_note, current_ms),
    NUMBER(" ", behind_note, whole_ms),
    NUMBER(" ", behind_note, started_ms),
    END(""));

FORMAT(ahead_note, NOTE_IN_ORDER, NULL,
    FIELD(WORD, "", ahead_note, topic),
    NUMBER("/", ahead_note, partition),
    NUMBER(" has lost records below offset ", ahead_note, end_offset),
    FIELD(WORD, ", which are in checkpoint ", ahead_note, checkpoint),
    END(""));

FORMAT(accepted_note, NOTE_IN_ORDER, NULL,
    NUMBER("", accepted_note, offset),
    NUMBER(" ", accepted_note, end_offset),
    FIELD(WORD, " ", accepted_note, checkpoint),
    END(""));

static const struct note_field gap_fields[] = {
    NUMBER("", gap, after_ms),
    RANGE(" ", gap, before_ms, 1, INT64_MAX),
    END("")};
FORMAT(gaps, NOTE_IN_ORDER, NULL,
    LIST("", gaps, each, count, 1, gap_fields),
    END(""));

static const struct note_field range_fields[] = {
    NUMBER("", loss_range, from_offset),
    NUMBER(" ", loss_range, to_offset),
    END("")};
static const struct note_field node_fields[] = {
    {NOTE_FIELD_NUMBER, "", "tried", .size = sizeof(int32_t), .most = INT32_MAX},
    END("")};
FORMAT(loss, NOTE_IN_ORDER, NULL,
    NUMBER("", loss, flags),
    NUMBER(" ", loss, checksum),
    RANGE(" ", loss, range_count, 1, LOSS_RANGES_MAX),
    LIST(" ", loss, ranges, range_count, 1, range_fields),
    LIST(" ", loss, tried, tried_count, 0, node_fields),
    END(""));

/* ---- the scrub ---- */

static const struct note_field replica_fields[] = {
    {NOTE_FIELD_NUMBER, "", "node", .size = sizeof(int32_t), .most = INT32_MAX},
    END("")};
FORMAT(difference_note, NOTE_IN_ORDER, NULL,
    RANGE("", difference_note, offset, 0, INT64_MAX),
    NUMBER(" ", difference_note, is_open_transaction),
    RANGE(" ", difference_note, having_count, 1, CATALOG_REPLICAS_MAX),
    RANGE(" ", difference_note, lacking_count, 1, CATALOG_REPLICAS_MAX),
    LIST(" ", difference_note, having, having_count, 1, replica_fields),
    LIST(" ", difference_note, lacking, lacking_count, 1, replica_fields),
    END(""));

/* ---- restores ---- */

static const struct note_field refill_fields[] = {
    RANGE("", restore_note, refill_kind, 0, NOTE_RESTORE_KIND_MAX),
    RANGE(" ", restore_note, refill_partition, 0, INT32_MAX),
    END(" ")};
/* `topicfs recover` ends a refill by setting the note to NOTE_RESTORE_REFILLS alone. That text
 * means that no restore is running. */
FORMAT(restore_note, NOTE_IN_ORDER, NOTE_RESTORE_REFILLS,
    FIELD(PREFIX, NOTE_RESTORE_CLOSES, restore_note, closes_all),
    OPTIONAL(NOTE_RESTORE_REFILLS, refill_fields),
    RANGE("", restore_note, state, 0, NOTE_RESTORE_STATE_MAX),
    RANGE(" ", restore_note, attempt, 0, INT32_MAX),
    RANGE(" ", restore_note, flags, 0, INT32_MAX),
    RANGE(" ", restore_note, started_ms, 0, INT64_MAX),
    RANGE(" ", restore_note, bytes, 0, INT64_MAX),
    NUMBER(" ", restore_note, partitions),
    FIELD(HEX_ID, " ", restore_note, generation),
    FIELD(WORD, " ", restore_note, checkpoint),
    RANGE(" ", restore_note, checkpoint_ms, 0, INT64_MAX),
    NUMBER(" ", restore_note, is_whole),
    FIELD(HEX_ID, " ", restore_note, source),
    FIELD(HEX_ID, " ", restore_note, target),
    FIELD(WORD, " ", restore_note, topic),
    FIELD(REST, " ", restore_note, failure),
    END(""));

FORMAT(restoring_note, NOTE_IN_ORDER, NULL,
    RANGE("", restoring_note, bytes, 0, INT64_MAX),
    RANGE(" ", restoring_note, failed_attempt, 0, INT32_MAX),
    FIELD(REST, " ", restoring_note, failure),
    END(""));

FORMAT(recovered_note, NOTE_IN_ORDER, NULL,
    NUMBER("", recovered_note, term),
    NUMBER(" ", recovered_note, index),
    END(""));

/* ---- mirrors ---- */

FORMAT(definition_note, NOTE_BY_KEY, NULL,
    FIELD(REST, "client=", definition_note, client),
    FIELD(REST, "\ntopics=", definition_note, topics),
    FIELD(REST, "\ngroups=", definition_note, groups),
    FIELD(TRUTH, "\nschemas=", definition_note, copies_schemas),
    FIELD(TRUTH, "\nacls=", definition_note, copies_acls),
    FIELD(TRUTH, "\nquotas=", definition_note, copies_quotas),
    RANGE("\nrate=", definition_note, bytes_per_second, 0, MIRROR_RATE_MAX),
    RANGE("\nlag.max.ms=", definition_note, lag_max_ms, 0, INT64_MAX),
    FIELD(REST, "\nstate=", definition_note, state),
    FIELD(REST, "\nsource=", definition_note, cluster_id),
    FIELD(TAG, "\nsource.was.open=true", definition_note, had_open_source),
    FIELD(TAG, "\npaused.for=rules", definition_note, is_paused_for_rules),
    END(""));

/* Applying a restore from the trash writes this note, and every release must get the same text.
 * So new fields must be optional. */
static const struct note_field descent_fields[] = {
    FIELD(ID, "", mirrored_topic, first_id),
    NUMBER(" ", mirrored_topic, source_partitions),
    END("")};
FORMAT(mirrored_topic, NOTE_IN_ORDER, NULL,
    NUMBER("", mirrored_topic, turn),
    NUMBER(" ", mirrored_topic, is_switched),
    NUMBER(" ", mirrored_topic, is_forced),
    NUMBER(" ", mirrored_topic, switched_partitions),
    NUMBER(" ", mirrored_topic, switched_ms),
    FIELD(ID, " ", mirrored_topic, source_id),
    FIELD(WORD, " ", mirrored_topic, mirror),
    OPTIONAL(" ", descent_fields),
    END(""));

FORMAT(copy_note, NOTE_IN_ORDER, NULL,
    NUMBER("", copy_note, turn),
    NUMBER(" ", copy_note, state),
    NUMBER(" ", copy_note, offset),
    NUMBER(" ", copy_note, leader_epoch),
    FIELD(REST, " ", copy_note, remark),
    END(""));

FORMAT(fork_note, NOTE_IN_ORDER, NULL,
    NUMBER("", fork_note, turn),
    NUMBER(" ", fork_note, offset),
    NUMBER(" ", fork_note, adopted_ms),
    END(""));

FORMAT(opened_entry, NOTE_SERIES, ",",
    FIELD(PREFIX, "!", opened_entry, is_forced),
    FIELD(WORD, "", opened_entry, topic),
    END(","));

FORMAT(ledger_entry, NOTE_SERIES, ";",
    FIELD(LETTER, "", ledger_entry, sign),
    FIELD(HASH, " ", ledger_entry, id),
    FIELD(HASH, " ", ledger_entry, value),
    END(";"));

FORMAT(contact_note, NOTE_IN_ORDER, NULL,
    NUMBER("", contact_note, records_ms),
    NUMBER(" ", contact_note, groups_ms),
    NUMBER(" ", contact_note, late_records),
    END(""));

FORMAT(drill_note, NOTE_IN_ORDER, NULL,
    NUMBER("", drill_note, switched_ms),
    END(""));

FORMAT(passes_note, NOTE_IN_ORDER, NULL,
    RANGE("", passes_note, fence, 0, INT64_MAX - 1),
    END(""));

FORMAT(mirror_loss, NOTE_IN_ORDER, NULL,
    NUMBER("", mirror_loss, source_end_offset),
    NUMBER(" ", mirror_loss, records_ms),
    NUMBER(" ", mirror_loss, groups_ms),
    END(""));

FORMAT(mirror_missed, NOTE_IN_ORDER, NULL,
    NUMBER("", mirror_missed, deleted_ms),
    NUMBER(" ", mirror_missed, deleted_offset),
    NUMBER(" ", mirror_missed, deleted_end),
    NUMBER(" ", mirror_missed, compacted_ms),
    NUMBER(" ", mirror_missed, compacted_offset),
    NUMBER(" ", mirror_missed, is_avoidable),
    END(""));

FORMAT(offsets_note, NOTE_IN_ORDER, NULL,
    NUMBER("", offsets_note, turn),
    NUMBER(" ", offsets_note, setbacks),
    END(""));

FORMAT(repeated_note, NOTE_IN_ORDER, NULL,
    NUMBER("", repeated_note, count),
    FIELD(REST, " ", repeated_note, names),
    END(""));

static const struct note_field rewind_fields[] = {
    RANGE("", noted_rewind, epoch, 1, INT32_MAX),
    RANGE(" ", noted_rewind, offset, 0, INT64_MAX),
    END("")};
FORMAT(rewinds_note, NOTE_IN_ORDER, NULL,
    LIST("", rewinds_note, each, count, 1, rewind_fields),
    END(""));
/* clang-format on */
