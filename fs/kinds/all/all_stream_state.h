/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a stream, for all_stream.c and all_stream_memory.c. Inside the monitor. */
#ifndef FS_ALL_STREAM_STATE_H
#define FS_ALL_STREAM_STATE_H

#include "fs/formats/search.h"
#include "fs/kinds/all/all_stream.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/sources/supply.h"

struct all_stream {
    struct tree *tree;
    struct inode *inode; /* One reference. */
    struct all_stream_owner *owner;
    struct client_consumer **consumers;
    uint32_t consumers_open;
    struct merge merge; /* While `merging` a thread of the pool uses it. */
    bool merging;
    size_t merging_bytes; /* The memory of its jobs before that. */
    bool closing;
    bool has_dropped;       /* No step has fetched for the dropped records yet. */
    struct task task;       /* Looks at what has come. */
    size_t piece_bytes_max; /* The most that one fetch has brought. */
    enum error error;       /* For good, but see all_stream_retry. */
    struct search *search;  /* One reference, or NULL. */
    struct schema_set
        search_schemas; /* A search decodes in every view, with its caller's rights. */
    /* The read under way. */
    bool reading;
    bool has_searched;
    uint8_t *out;
    size_t wanted;
    size_t got;
    bool wants_borders;
    bool seeks_first_record; /* The border behind the records of `skip` is still to be noted. */
    struct list borders;
    struct work work;
    struct timer timer; /* Ends it when nothing comes. */
    uint8_t *free_buffer;
};

struct stream_consumer {
    struct client_consumer consumer;
    struct source_supply supply;
    struct schema_cursor schemas; /* These two are for `.decoded` and for a search. */
    struct schema_fetch fetch;
    struct search_room room;
    uint64_t searched_bytes, unclear_records; /* The owner has not been told of them. */
    int64_t counted_to; /* A record below this offset is being fetched a second time. */
};

static inline struct stream_consumer *own_of(struct client_consumer *consumer)
{
    return container_of(consumer, struct stream_consumer, consumer);
}

/* Keeps the jobs below CONSUMERS_BYTES_MAX, and counts the owner's memory. Not while merging. */
void stream_make_room(struct all_stream *stream);

#endif
