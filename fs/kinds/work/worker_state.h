/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of an open `next` or `take`, shared by worker.c and worker_reading.c only. */
#ifndef FS_WORK_WORKER_STATE_H
#define FS_WORK_WORKER_STATE_H

#include "fs/kinds/work/membership.h"
#include "fs/kinds/work/place.h"
#include "fs/kinds/work/worker.h"

struct past_job {
    bool is_due; /* It is to be found again before anything else is given. */
    int32_t partition;
    int64_t offset;
    uint64_t begin;
    uint64_t given;
};

struct worker {
    struct tree *tree;
    struct inode *inode;      /* One reference. */
    struct principal *caller; /* Who opened the file: see fs/tree/ask.h. */
    struct uuid topic_id;
    char *names;   /* Of `.tx`: its group and topic; NULL: they are the inode's. */
    bool is_tx;    /* `.tx` commits for it, with what it writes. */
    bool has_lost; /* Of `.tx`: another reader has a partition, and records of it were given. */
    bool takes;    /* Commits before it gives. */
    const struct record_format *format; /* How it gives records; NULL: their values. */
    bool closing;
    struct membership membership;
    bool is_member; /* Until it has left. */
    struct list places;
    uint32_t places_ending;
    struct list waiting;  /* struct worker_op: reads, in their order. */
    struct list acks;     /* struct worker_op: writes that wait for the commit. */
    struct job *job;      /* Begun; NULL: none. */
    struct past_job past; /* The one that was begun in another life of the program. */
    uint64_t file;        /* As the kernel names it; 0: nothing is written down. */
    size_t given;         /* Of its line. */
    uint64_t begin;       /* Where in the file it begins. */
    enum error error;     /* For good. */
    struct ask ask;       /* Committed offsets: read after an assignment, written later. */
    bool seeking;         /* They are being read. */
    struct timer retry;
};

/* A read(2) or a write(2). */
struct worker_op {
    struct op op;
    struct list link;
    struct worker *worker;
    size_t size;
    uint64_t position; /* Of a read. */
    uint8_t *bytes;    /* Of a read: the answer. */
    bool would_wait;   /* And the file is open with O_NONBLOCK. */
};

/* Answers readers as far as there are records. */
void worker_serve(struct worker *worker);

/* Writes down what the next program needs, once worker_keep was called. */
void worker_note(struct worker *worker);

/* A record that was given whole counts as done. */
void worker_confirm(struct worker *worker);

/* Commits what was confirmed since; one request at a time. */
void worker_commit(struct worker *worker);
/* Whether something is confirmed and not committed yet. */
bool worker_owes_commit(const struct worker *worker);

#endif
