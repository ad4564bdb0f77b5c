/* SPDX-License-Identifier: Apache-2.0 */
/* One pass over the state that goes with a mirror's records. The controller runs it at intervals,
 * and during a switch. It writes only the differences. Inside the monitor. */
#ifndef BROKER_MIRROR_STATE_PASS_H
#define BROKER_MIRROR_STATE_PASS_H

#include "base/doubts.h"
#include "base/procedure.h"
#include "catalog/note_kinds.h"
#include "mirror/definition.h"
#include "mirror/source.h"

enum mirror_pass_kind {
    MIRROR_PASS_GROUPS,
    MIRROR_PASS_SECURITY, /* Access rules, quotas, and the list of users. */
    MIRROR_PASS_SCHEMAS,  /* From a registry's URL. `_schemas` is copied as any topic. */
    MIRROR_PASS_KINDS
};

/* Zero-initialised. Its pointers are borrowed until it has ended. It can be started again then. */
struct mirror_pass {
    /* After a cancel it ends soon, and no write of the pass follows its end. */
    struct procedure procedure;
    enum mirror_pass_kind kind;
    struct mirrors *mirrors;
    struct mirror_source *source;
    const struct mirror_definition *definition;
    /* The last pass before these local topics switch: only their offsets are copied, exactly. NULL:
     * an ordinary pass, for all topics of the mirror that are not switched. */
    const struct uuid *switching;
    uint32_t switching_count;
    bool is_urgent; /* An order waits for it. */

    /* For the pass over groups. */
    bool is_forced; /* The topics switch without the source, and `source` is not used. */
    /* Whether the mirror copies this topic of the source, or is about to. A NUL follows. */
    bool (*copies_topic)(const struct mirror_pass *pass, struct slice name);
    /* When the source last agreed with the copy, on the monotonic clock. False: it has not. */
    bool (*is_compared)(const struct mirror_pass *pass, const struct uuid *topic_id,
                        int32_t partition, int64_t *ret_ms);

    /* Results. The texts are bounded, and have a printable line for each finding. */
    enum error error;      /* NONE: everything was copied. */
    uint32_t count;        /* The groups, rules and quotas, or schemas that are mirrored. */
    struct text troubles;  /* The reasons for `error`. They warn, and forbid a switch. */
    struct text obstacles; /* They forbid a switch: a group has members on the source. */
    struct text remarks;   /* Such as the users whose passwords cannot be copied. */
    struct doubts doubts;  /* A planned switch needs the operator to accept them. */
    bool has_collisions;   /* An id of the source means another schema here. */
    int64_t offsets_ms; /* When the offsets that it stored were read, on the wall clock. 0: none. */
    int64_t waited_ms;

    /* The implementation's own. */
    struct group_work *readings; /* Offsets that wait for their records. The newest comes first. */
    struct text marks, earlier_marks; /* moves.c: a uint64_t for each group. */
    bool has_earlier_marks;
};

/* The pass is cancelled with its parent, which may be NULL. */
void mirror_pass_start(struct mirror_pass *pass, struct procedure *parent,
                       procedure_function *done);
/* Between two passes over the groups of one switch. Offsets that differ in the second are an
 * obstacle. */
void mirror_pass_keep_marks(struct mirror_pass *pass);
/* Frees the results; not while it runs. */
void mirror_pass_done(struct mirror_pass *pass);

/* Whether the mirror has begun to import from a registry's URL, and is not switched. */
bool mirror_imports_schemas(const struct catalog *catalog,
                            const struct mirror_definition *definition);

/* For a cluster that this one has stood by for: adds the entries that tell which rules, quotas and
 * passwords were changed here since (ledger.h). It fails as ledger_load does. */
#define MIRROR_CHANGES_KEY "changes"
enum error mirror_changes_write(const struct catalog *catalog, struct slice cluster,
                                struct arena *arena, struct text *text);
/* The entries for the items that this cluster has from that one, in the arena. After a failover
 * they include this cluster's own items that the other one had too. */
enum error mirror_inherited_write(const struct catalog *catalog, struct slice cluster,
                                  bool has_failed_over, struct arena *arena,
                                  struct slice *ret_text);

/* For struct mirror_service. */
bool mirror_schema_importer_next(const struct catalog *catalog, char name[MIRROR_NAME_BYTES]);

#endif
