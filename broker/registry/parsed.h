/* SPDX-License-Identifier: Apache-2.0 */
/* Parsing with references on the pool, and the cache of parsed schemas. */
#ifndef BROKER_REGISTRY_PARSED_H
#define BROKER_REGISTRY_PARSED_H

#include "registry/state.h"

/* A text with all that it refers to. It holds the schemas whose texts it points to. */
struct parsing {
    struct stored_schema *stored; /* NULL for the text of a request. */
    enum schema_format format;
    struct slice text;
    struct schema_source *sources;
    struct stored_schema **held;
    uint32_t count, capacity;
    size_t bytes;
    uint64_t upheaval;
    bool lacks_reference; /* The reference may still come, so the error is not cached. */
    /* Results. They may be there before parsing_run. */
    struct schema *schema;
    enum error error;
    struct schema_problem problem;
};

void parsing_init_stored(struct parsing *parsing, struct registry *registry,
                         struct stored_schema *stored);
/* The text and the references are borrowed until parsing_done. `subject` gives the context. */
void parsing_init(struct parsing *parsing, struct registry *registry, struct slice subject,
                  enum schema_format format, struct slice text, struct slice references);
/* Any thread. */
void parsing_run(struct parsing *parsing);
/* Puts the result for a stored schema into the cache. */
void parsing_keep(const struct parsing *parsing, struct registry *registry);
void parsing_done(struct parsing *parsing);

/* Posts the load's `done`. It takes a hold of its own on `schema`, which may be NULL. */
void load_finish(struct registry_load *load, enum error error, struct schema *schema);

void cache_drop(struct stored_schema *schema);
void cache_empty(struct registry *registry);

#endif
