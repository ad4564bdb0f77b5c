/* SPDX-License-Identifier: Apache-2.0 */
/* Copies subjects with their ids from a registry behind a URL into the node's own, for a mirror.
 * An imported version has the mirror's name in its record. Inside the monitor.
 *
 *   registry_export_start (the source's subject) ... -> registry_import_start (the differences) */
#ifndef BROKER_REGISTRY_IMPORT_H
#define BROKER_REGISTRY_IMPORT_H

#include "registry/registry.h"

struct schema_record;

struct exported_version {
    int32_t number, id;
    bool is_deleted;
    struct text line; /* See schema_record_parse. Empty: it was not fetched. */
};

/* Zero-initialised. The caller owns it until `done`, and then calls registry_export_done. */
struct registry_export {
    struct slice subject; /* Null, or a context's prefix: only the settings. */
    atomic_bool *is_cancelled;
    bool is_guess; /* The source does not list the subject. It counts only if it is an alias. */
    bool is_paced; /* Nobody waits for it, so it leaves the registry's quota to others. */
    void (*done)(struct registry_export *export);
    void *context;

    /* Results. Both lists hold struct exported_version, ascending. */
    enum error error;
    struct schema_problem problem;
    struct text known, versions;
    bool is_unreadable; /* A guess that the login may not read. */
    struct text config; /* A line too. Empty: the source has none. */
    enum registry_mode mode;
    bool has_mode; /* False: the source does not tell the subject's mode. */
    bool has_more; /* Some new versions were left for the next export. */
};

/* Versions that `local` has imported already are not fetched again. OUT_OF_MEMORY: `done` does not
 * come. */
enum error registry_export_start(struct registry *remote, const struct registry *local,
                                 const char *mirror, struct registry_export *export);
void registry_export_done(struct registry_export *export);
/* NULL: the list lacks it. */
struct exported_version *exported_version_find(const struct text *list, int32_t number);

bool registry_version_is_imported(const struct registry_version *version, const char *mirror);

/* One write. Of the request only `done`, `error` and `message` count. */
struct registry_import {
    struct registry_request request;
    /* Not NULL: it stores only this version, which was set aside, and needs no mirror. */
    const struct schema_record *lost;
    const char *mirror;
    const struct registry_export *exports; /* Those with an error are passed over. */
    uint32_t export_count;
    const atomic_bool *is_cancelled;
    /* Results. The caller frees the text, which has a NUL behind each sentence. */
    struct text conflicts;
    bool has_changes; /* Repeat it until there are none. */
};

void registry_import_start(struct registry *registry, struct registry_import *import);

#endif
