/* SPDX-License-Identifier: Apache-2.0 */
/* Three lanes to the files of the metadata quorum. */
#include "replicate/engine/disk.h"

#include "base/memory.h"
#include "replicate/engine/conflict.h"
#include "replicate/engine/raft_snapshot.h"

#include <string.h>

enum log_job_kind { LOG_APPEND, LOG_TRUNCATE, LOG_TRIM, LOG_RESTART, LOG_SPACE };

/* Something to do with the log, in its turn. */
struct log_job {
    struct list link;
    enum log_job_kind kind;
    struct raft_log_run run;             /* APPEND. */
    struct raft_io_append *append;       /* Its. */
    uint64_t index;                      /* The others: the first dropped, or the first kept. */
    struct raft_io_snapshot_put *stored; /* TRIM, RESTART: the snapshot is then stored. */
};

/* A snapshot to store or to read. */
struct snapshot_job {
    struct list link;
    struct raft_snapshot snapshot; /* With members of its own. */
    struct log_job *trim;          /* For when it is stored; NULL: to read. */
    struct raft_io_snapshot_get *get;
    struct raft_snapshot *got;
    enum error error; /* Of reading. */
};

static int status_of(enum error error)
{
    return error == ERROR_NONE ? 0 : error == ERROR_OUT_OF_MEMORY ? RAFT_NOMEM : RAFT_IOERR;
}

/* ---- votes ---- */

static enum error vote_run(struct lane *lane)
{
    struct disk *disk = container_of(lane, struct disk, vote_lane);
    return votes_store(&disk->files.votes, disk->vote.term, disk->vote.voted_for,
                       disk->vote.synced_index);
}

bool disk_vote_is_stored(const struct disk *disk)
{
    return !disk->vote_changed && !(disk->vote_lane.busy && disk->vote.holds);
}

static void vote_start(struct disk *disk)
{
    if (!(disk->vote_changed || disk->history_changed) || disk->vote_lane.busy)
        return;
    disk->vote.holds = disk->vote_changed;
    disk->vote_changed = disk->history_changed = false;
    disk->files.votes.history = disk->history;
    disk->vote.term = disk->term;
    disk->vote.voted_for = disk->voted_for;
    disk->vote.synced_index = disk->synced_index;
    lane_start(&disk->vote_lane);
}

void disk_vote(struct disk *disk, uint64_t term, uint64_t voted_for)
{
    disk->term = term;
    disk->voted_for = voted_for;
    disk->vote_changed = true;
}

/* A log that has only grown is no reason to write. */
static bool history_differs(const struct history *one, const struct history *other)
{
    return one->committed != other->committed || one->run_count != other->run_count ||
           one->floor_count != other->floor_count ||
           memcmp(one->runs, other->runs, one->run_count * sizeof *one->runs) != 0 ||
           memcmp(one->floors, other->floors, one->floor_count * sizeof *one->floors) != 0;
}

void disk_history(struct disk *disk, const struct history *history, bool first)
{
    disk->vote_changed |= first;
    disk->history_changed |= history_differs(&disk->history, history);
    disk->history = *history;
}

/* ---- the log ---- */

static void space_measure(struct disk *disk)
{
    struct storage_space space;
    if (storage_space(disk->files.storage, &space) != ERROR_NONE)
        return;
    uint64_t room = atomic_load(&disk->room_kib);
    uint64_t wanted = disk->files.log.room_bytes / 1024;
    uint64_t kib = room + space.free_bytes / 1024;
    if (room < wanted / 2 && kib < wanted && kib >= wanted / 2)
        kib = wanted / 2 - 1; /* The room cannot be made: others may take what is free. */
    atomic_store(&disk->space_kib, kib > UINT16_MAX ? UINT16_MAX : (unsigned)kib);
}

/* While nobody else uses the log. */
static void room_measure(struct disk *disk)
{
    atomic_store(&disk->room_kib, (unsigned)(raft_log_room(&disk->files.log) / 1024));
    space_measure(disk);
}

unsigned short disk_space(struct disk *disk, unsigned enough_kib)
{
    if (atomic_load(&disk->space_kib) < enough_kib)
        space_measure(disk);
    return (unsigned short)atomic_load(&disk->space_kib);
}

static enum error log_job_run(struct disk *disk, const struct log_job *job)
{
    struct raft_log *log = &disk->files.log;
    enum error error = ERROR_NONE;
    size_t count = 0;
    switch (job->kind) {
    case LOG_APPEND:
        list_each(struct log_job, other, &disk->log_running, link)
            disk->runs[count++] = other->run;
        return raft_log_append(log, disk->runs, count);
    case LOG_TRUNCATE:
        error = raft_log_truncate(log, job->index);
        break;
    case LOG_TRIM:
        (void)raft_log_trim(log, job->index); /* What stays goes with the next snapshot. */
        return ERROR_NONE;
    case LOG_RESTART:
        error = raft_log_restart(log, job->index);
        break;
    case LOG_SPACE:
        break;
    }
    if (error == ERROR_NONE)
        (void)raft_log_reserve(log); /* On a full disk: when there is space again. */
    return error;
}

static enum error log_run(struct lane *lane)
{
    struct disk *disk = container_of(lane, struct disk, log_lane);
    enum error error =
        log_job_run(disk, container_of(disk->log_running.next, struct log_job, link));
    room_measure(disk);
    return error;
}

static void log_jobs_end(struct list *jobs, int status)
{
    struct list ended;
    list_move(jobs, &ended);
    for (struct list *link; (link = list_take(&ended)) != NULL;) {
        struct log_job *job = container_of(link, struct log_job, link);
        if (job->kind == LOG_APPEND)
            job->append->cb(job->append, status);
        else if (job->stored != NULL)
            job->stored->cb(job->stored, status);
        memory_free(job);
    }
}

/* What is stored as the synced index never exceeds the log: it goes back before the log does. */
static bool may_cut(struct disk *disk, const struct log_job *job)
{
    if (job->kind != LOG_TRUNCATE && job->kind != LOG_RESTART)
        return true;
    if (disk->synced_index >= job->index)
        disk->synced_index = job->index - 1;
    if (disk->vote_lane.busy)
        return false;
    if (disk->files.votes.synced_index < job->index)
        return true;
    disk->vote_changed = true;
    vote_start(disk);
    return false;
}

static struct log_job *first_log_job(struct disk *disk)
{
    return list_empty(&disk->log_jobs) ? NULL
                                       : container_of(disk->log_jobs.next, struct log_job, link);
}

static void log_start(struct disk *disk)
{
    struct log_job *job = first_log_job(disk);
    if (disk->log_lane.busy || !disk_vote_is_stored(disk) || job == NULL || !may_cut(disk, job))
        return;
    int count = 0;
    do {
        list_remove(&job->link);
        list_push(&disk->log_running, &job->link);
        count = job->kind == LOG_APPEND ? count + 1 : DISK_RUNS_MAX;
        job = first_log_job(disk);
    } while (count < DISK_RUNS_MAX && job != NULL && job->kind == LOG_APPEND);
    lane_start(&disk->log_lane);
}

static struct log_job *log_job_new(enum log_job_kind kind, uint64_t index)
{
    struct log_job *job = memory_new(sizeof *job);
    job->kind = kind;
    job->index = index;
    return job;
}

int disk_append(struct disk *disk, struct raft_io_append *request, const struct raft_entry *entries,
                unsigned count)
{
    struct log_job *job = log_job_new(LOG_APPEND, 0);
    job->append = request;
    job->run = (struct raft_log_run){entries, count};
    list_push(&disk->log_jobs, &job->link);
    disk->next_index += count;
    return 0;
}

/* libraft truncates before every append, mostly where the log ends. */
int disk_truncate(struct disk *disk, uint64_t index)
{
    if (index >= disk->next_index)
        return 0;
    struct log_job *job = log_job_new(LOG_TRUNCATE, index);
    list_push(&disk->log_jobs, &job->link);
    disk->next_index = index;
    return 0;
}

void disk_space_look(struct disk *disk)
{
    if (!disk->log_lane.busy && list_empty(&disk->log_jobs))
        list_push(&disk->log_jobs, &log_job_new(LOG_SPACE, 0)->link);
}

/* ---- snapshots ---- */

static enum error snapshot_run(struct lane *lane)
{
    struct disk *disk = container_of(lane, struct disk, snapshot_lane);
    struct snapshot_job *job = disk->snapshot_running;
    const struct raft_files *files = &disk->files;
    if (job->trim != NULL)
        return raft_snapshot_write(files->storage, files->directory, &job->snapshot);
    job->error = raft_snapshot_read(files->storage, files->directory, &job->got);
    return ERROR_NONE; /* The reader asks again; others need not wait for it. */
}

static void snapshot_job_end(struct disk *disk, struct snapshot_job *job, int status)
{
    if (job->trim != NULL && status == 0) {
        if (job->trim->kind == LOG_RESTART)
            disk->next_index = job->trim->index;
        list_push(&disk->log_jobs, &job->trim->link);
    } else if (job->trim != NULL) {
        job->trim->stored->cb(job->trim->stored, status);
        memory_free(job->trim);
    } else if (status != 0 || job->error != ERROR_NONE) {
        raft_snapshot_free(job->got);
        job->get->cb(job->get, NULL, status != 0 ? status : status_of(job->error));
    } else {
        job->get->cb(job->get, job->got, 0);
    }
    raft_configuration_close(&job->snapshot.configuration);
    memory_free(job);
}

static void snapshot_start(struct disk *disk)
{
    struct list *link = disk->snapshot_lane.busy ? NULL : list_take(&disk->snapshot_jobs);
    if (link == NULL)
        return;
    disk->snapshot_running = container_of(link, struct snapshot_job, link);
    lane_start(&disk->snapshot_lane);
}

/* libraft frees the members when the call returns. */
static int members_copy(const struct raft_configuration *from, struct raft_configuration *to)
{
    int status = 0;
    raft_configuration_init(to);
    for (unsigned i = 0; i < from->n && status == 0; i++)
        status = raft_configuration_add(to, from->servers[i].id, from->servers[i].address,
                                        from->servers[i].role);
    return status;
}

int disk_snapshot_put(struct disk *disk, struct raft_io_snapshot_put *request,
                      const struct raft_snapshot *snapshot, unsigned trailing)
{
    struct snapshot_job *job = memory_new(sizeof *job);
    uint64_t first = snapshot->index < trailing ? 1 : snapshot->index - trailing + 1;
    struct log_job *trim = log_job_new(trailing == 0 ? LOG_RESTART : LOG_TRIM, first);
    struct raft_configuration members = {.n = 0};
    if (members_copy(&snapshot->configuration, &members) != 0) {
        raft_configuration_close(&members);
        memory_free(trim);
        memory_free(job);
        return RAFT_NOMEM;
    }
    job->snapshot = *snapshot;
    job->snapshot.configuration = members;
    job->trim = trim;
    trim->stored = request;
    list_push(&disk->snapshot_jobs, &job->link);
    return 0;
}

int disk_snapshot_get(struct disk *disk, struct raft_io_snapshot_get *request)
{
    struct snapshot_job *job = memory_new(sizeof *job);
    job->get = request;
    list_push(&disk->snapshot_jobs, &job->link);
    return 0;
}

/* ---- turning ---- */

void disk_turn(struct disk *disk)
{
    int status = disk->stopping ? RAFT_CANCELED : 0;
    if (lane_ended(&disk->vote_lane))
        disk->stored_history = disk->files.votes.history;
    if (lane_ended(&disk->log_lane)) {
        disk->synced_index = raft_log_next_index(&disk->files.log) - 1;
        log_jobs_end(&disk->log_running, status);
    }
    if (lane_ended(&disk->snapshot_lane)) {
        struct snapshot_job *job = disk->snapshot_running;
        disk->snapshot_running = NULL;
        snapshot_job_end(disk, job, status);
    }
}

void disk_start(struct disk *disk)
{
    vote_start(disk);
    log_start(disk);
    snapshot_start(disk);
}

/* ---- stopping ---- */

void disk_stop(struct disk *disk)
{
    disk->stopping = true;
    lane_stop(&disk->log_lane);
    lane_stop(&disk->snapshot_lane);
    if (disk->vote_lane.busy)
        lane_stop(&disk->vote_lane);
    log_jobs_end(&disk->log_jobs, RAFT_CANCELED);
    for (struct list *link; (link = list_take(&disk->snapshot_jobs)) != NULL;)
        snapshot_job_end(disk, container_of(link, struct snapshot_job, link), RAFT_CANCELED);
}

bool disk_is_idle(struct disk *disk)
{
    const struct votes *votes = &disk->files.votes;
    if (disk->vote_lane.busy || disk->log_lane.busy || disk->snapshot_lane.busy)
        return false;
    if (disk->vote_lane.stopping || votes->version == 0 ||
        (votes->synced_index >= disk->synced_index && !disk->history_changed))
        return true;
    disk->vote_changed = true;
    vote_start(disk);
    lane_stop(&disk->vote_lane); /* It is tried once. */
    return false;
}

/* ---- opening ---- */

static void lane_init(struct lane *lane, const struct disk_options *options, const char *what,
                      enum error (*run)(struct lane *))
{
    lane->monitor = options->monitor;
    lane->executor = options->executor;
    lane->what = what;
    lane->run = run;
    lane->wake = options->wake;
    lane->context = options->context;
}

static enum error files_open(struct raft_files *files, const struct disk_options *options,
                             struct failure *failure)
{
    struct storage *storage = options->storage;
    enum error error =
        raft_files_open(files, storage, options->directory, options->room_bytes, failure);
    if (error == ERROR_NONE && files->votes.history.aside != 0) {
        raft_files_close(files);
        error = conflict_log_move(storage, options->directory, files->votes.history.aside, failure);
        if (error == ERROR_NONE)
            error =
                raft_files_open(files, storage, options->directory, options->room_bytes, failure);
    }
    if (error != ERROR_NONE || !raft_files_are_fresh(files))
        return error;
    /* The log is empty because it was set aside: the member waits for the leader's. */
    char path[CONFLICT_PATH_BYTES];
    error = conflict_find(storage, path);
    files->votes.history.is_old |= error == ERROR_NONE;
    if (error == ERROR_NONE || error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    raft_files_close(files);
    return failure_at(failure, error, "read " CONFLICT_FILE);
}

enum error disk_open(struct disk *disk, const struct disk_options *options, struct failure *failure)
{
    lane_init(&disk->vote_lane, options, "the vote", vote_run);
    lane_init(&disk->log_lane, options, "entries", log_run);
    lane_init(&disk->snapshot_lane, options, "a snapshot", snapshot_run);
    list_init(&disk->log_jobs);
    list_init(&disk->log_running);
    list_init(&disk->snapshot_jobs);
    enum error error = files_open(&disk->files, options, failure);
    if (error != ERROR_NONE)
        return error;
    disk->history = disk->stored_history = disk->files.votes.history;
    room_measure(disk);
    return ERROR_NONE;
}

void disk_close(struct disk *disk)
{
    raft_files_close(&disk->files);
}

/* A founding that a crash cut off is done again. */
int disk_bootstrap(struct disk *disk, const struct raft_configuration *members)
{
    struct raft_files *files = &disk->files;
    if (!raft_files_are_fresh(files))
        return RAFT_CANTBOOTSTRAP;
    struct raft_entry entry = {.term = 1, .type = RAFT_CHANGE};
    int status = raft_configuration_encode(members, &entry.buf);
    if (status != 0)
        return status;
    struct raft_log_run run = {&entry, 1};
    enum error error = votes_store(&files->votes, 1, 0, 0);
    if (error == ERROR_NONE)
        error = raft_log_append(&files->log, &run, 1);
    raft_free(entry.buf.base);
    return status_of(error);
}

int disk_load(struct disk *disk, raft_term *term, raft_id *voted_for,
              struct raft_snapshot **snapshot, raft_index *start_index, struct raft_entry **entries,
              size_t *count)
{
    struct raft_files *files = &disk->files;
    enum error error = raft_files_load(files, snapshot, entries, count);
    if (error != ERROR_NONE)
        return status_of(error);
    *term = disk->term = files->votes.term;
    *voted_for = disk->voted_for = files->votes.voted_for;
    *start_index = files->log.first_index;
    disk->next_index = raft_log_next_index(&files->log);
    disk->synced_index = disk->next_index - 1;
    /* Before anybody can fill the disk. */
    (void)raft_log_reserve(&files->log);
    room_measure(disk);
    return 0;
}
