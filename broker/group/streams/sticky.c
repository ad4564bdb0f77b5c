/* SPDX-License-Identifier: Apache-2.0 */
/* Assigns active tasks by even quotas, then standbys by load. Heaps of the processes and of each
 * process's members give the least loaded member in logarithmic time. */
#include "group/streams/sticky.h"

#include "base/arena.h"
#include "base/assertion.h"

#include <stdlib.h>

enum {
    NOBODY = -1,
    COPIES_MAX = STICKY_STANDBYS_MAX + 1,
    BALANCING_PASSES_MAX = 64, /* Bounds the time. A few passes are the rule. */
};

/* A member or a process. A member counts as a process of one. */
struct node {
    uint32_t least; /* The tasks of its least loaded member. */
    uint32_t load, size;
    uint32_t place; /* In its heap. */
};

struct heap {
    struct node **items;
    uint32_t count;
};

/* A member that had a copy of a task. */
struct holder {
    struct holder *next;
    int32_t member;
    bool was_active;
    int64_t offset; /* A running copy has INT64_MAX. */
};

struct task_copies {
    const struct sticky_subtopology *subtopology;
    int32_t partition;
    struct holder *holders; /* Members that had it active come first. */
    int32_t *members;       /* The active copy's, then the standbys'. */
    uint32_t count, wanted;
};

struct sticky {
    const struct sticky_input *input;
    struct arena arena;
    struct task_copies *tasks; /* By subtopology and partition. */
    uint32_t task_count, copy_count;
    uint32_t *first_tasks; /* One for each subtopology. */
    struct node *members, *processes;
    struct heap *members_of, all_processes;
    uint32_t quota, spare; /* Active tasks of each member, and how many members get one more. */
};

/* ---- loads ---- */

static bool is_lighter(const struct node *a, const struct node *b)
{
    if (a->least != b->least)
        return a->least < b->least;
    uint64_t of_a = (uint64_t)a->load * b->size, of_b = (uint64_t)b->load * a->size;
    return of_a != of_b ? of_a < of_b : a < b;
}

static void heap_put(struct heap *heap, struct node *node, uint32_t place)
{
    heap->items[place] = node;
    node->place = place;
}

static void heap_fix(struct heap *heap, struct node *node)
{
    uint32_t place = node->place;
    for (; place > 0 && is_lighter(node, heap->items[(place - 1) / 2]); place = (place - 1) / 2)
        heap_put(heap, heap->items[(place - 1) / 2], place);
    for (uint32_t child = 2 * place + 1; child < heap->count; child = 2 * place + 1) {
        if (child + 1 < heap->count && is_lighter(heap->items[child + 1], heap->items[child]))
            child++;
        if (!is_lighter(heap->items[child], node))
            break;
        heap_put(heap, heap->items[child], place);
        place = child;
    }
    heap_put(heap, node, place);
}

static uint32_t process_of(const struct sticky *sticky, int32_t member)
{
    return sticky->input->members[member].process;
}

static void set_load(struct sticky *sticky, int32_t member, uint32_t load)
{
    struct node *node = &sticky->members[member];
    struct node *process = &sticky->processes[process_of(sticky, member)];
    struct heap *siblings = &sticky->members_of[process_of(sticky, member)];
    process->load = process->load - node->load + load;
    node->load = node->least = load;
    heap_fix(siblings, node);
    process->least = siblings->items[0]->load;
    heap_fix(&sticky->all_processes, process);
}

static int32_t lightest_of(const struct sticky *sticky, const struct node *process)
{
    return (int32_t)(sticky->members_of[process - sticky->processes].items[0] - sticky->members);
}

static bool has_copy(const struct sticky *sticky, const struct task_copies *task, uint32_t process)
{
    for (uint32_t i = 0; i < task->count; i++)
        if (process_of(sticky, task->members[i]) == process)
            return true;
    return false;
}

/* The least loaded member of the processes that have no copy of the task. */
static int32_t lightest_without(const struct sticky *sticky, const struct task_copies *task)
{
    const struct heap *heap = &sticky->all_processes;
    const struct node *best = NULL;
    uint32_t places[COPIES_MAX + 1] = {0};
    for (uint32_t count = 1; count > 0;) {
        uint32_t place = places[--count];
        if (place >= heap->count)
            continue;
        const struct node *process = heap->items[place];
        if (has_copy(sticky, task, (uint32_t)(process - sticky->processes))) {
            places[count++] = 2 * place + 1;
            places[count++] = 2 * place + 2;
        } else if (best == NULL || is_lighter(process, best)) {
            best = process;
        }
    }
    ASSERT(best != NULL);
    return lightest_of(sticky, best);
}

static void add_copy(struct sticky *sticky, struct task_copies *task, int32_t member)
{
    ASSERT(task->count < task->wanted);
    task->members[task->count++] = member;
    set_load(sticky, member, sticky->members[member].load + 1);
}

/* ---- preparing ---- */

static void *take(struct sticky *sticky, size_t count, size_t size)
{
    return arena_allocate_array(&sticky->arena, count, size);
}

/* Nodes without load, in the order of their addresses, are a heap as they are. */
static bool make_heaps(struct sticky *sticky)
{
    const struct sticky_input *input = sticky->input;
    sticky->members = take(sticky, input->member_count, sizeof *sticky->members);
    sticky->processes = take(sticky, input->process_count, sizeof *sticky->processes);
    sticky->members_of = take(sticky, input->process_count, sizeof *sticky->members_of);
    struct node **items =
        take(sticky, input->member_count + input->process_count, sizeof(struct node *));
    if (sticky->members == NULL || sticky->processes == NULL || sticky->members_of == NULL ||
        items == NULL)
        return false;
    for (uint32_t i = 0; i < input->member_count; i++)
        sticky->processes[input->members[i].process].size++;
    sticky->all_processes = (struct heap){items, input->process_count};
    items += input->process_count;
    for (uint32_t i = 0; i < input->process_count; i++) {
        ASSERT(sticky->processes[i].size > 0);
        heap_put(&sticky->all_processes, &sticky->processes[i], i);
        sticky->members_of[i].items = items;
        items += sticky->processes[i].size;
    }
    for (uint32_t i = 0; i < input->member_count; i++) {
        struct heap *heap = &sticky->members_of[input->members[i].process];
        sticky->members[i].size = 1;
        heap_put(heap, &sticky->members[i], heap->count++);
    }
    return true;
}

static bool make_tasks(struct sticky *sticky)
{
    const struct sticky_input *input = sticky->input;
    uint32_t copies =
        input->standby_replicas < STICKY_STANDBYS_MAX ? input->standby_replicas + 1 : COPIES_MAX;
    copies = copies < input->process_count ? copies : input->process_count;
    for (uint32_t i = 0; i < input->subtopology_count; i++)
        sticky->task_count += input->subtopologies[i].task_count;
    sticky->tasks = take(sticky, sticky->task_count, sizeof *sticky->tasks);
    sticky->first_tasks = take(sticky, input->subtopology_count, sizeof *sticky->first_tasks);
    int32_t *members = take(sticky, sticky->task_count, copies * sizeof *members);
    if (sticky->tasks == NULL || sticky->first_tasks == NULL || members == NULL)
        return false;
    uint32_t next = 0;
    for (uint32_t i = 0; i < input->subtopology_count; i++) {
        const struct sticky_subtopology *subtopology = &input->subtopologies[i];
        sticky->first_tasks[i] = next;
        for (uint32_t partition = 0; partition < subtopology->task_count; partition++) {
            struct task_copies *task = &sticky->tasks[next++];
            task->subtopology = subtopology;
            task->partition = (int32_t)partition;
            task->members = members + sticky->copy_count;
            task->wanted = subtopology->is_stateful ? copies : 1;
            sticky->copy_count += task->wanted;
        }
    }
    return true;
}

static int compare_sources(const void *source, const void *subtopology)
{
    return memcmp(source, &((const struct sticky_subtopology *)subtopology)->source, UUID_BYTES);
}

/* NULL: the task is gone. */
static struct task_copies *task_of(const struct sticky *sticky, const struct unit *unit)
{
    const struct sticky_input *input = sticky->input;
    const struct sticky_subtopology *found =
        bsearch(&unit->source, input->subtopologies, input->subtopology_count, sizeof *found,
                compare_sources);
    if (found == NULL || unit->partition < 0 || (uint32_t)unit->partition >= found->task_count)
        return NULL;
    return &sticky->tasks[sticky->first_tasks[found - input->subtopologies] +
                          (uint32_t)unit->partition];
}

static bool add_holder(struct sticky *sticky, const struct unit *unit, struct holder holder)
{
    struct task_copies *task = task_of(sticky, unit);
    if (task == NULL)
        return true;
    holder.next = task->holders;
    task->holders = take(sticky, 1, sizeof holder);
    if (task->holders != NULL)
        *task->holders = holder;
    return task->holders != NULL;
}

static bool note_disks(struct sticky *sticky)
{
    for (uint32_t member = sticky->input->member_count; member-- > 0;) {
        const struct task_offsets *on_disk = &sticky->input->members[member].on_disk;
        for (uint32_t i = 0; i < on_disk->count; i++) {
            struct holder holder = {.member = (int32_t)member, .offset = on_disk->items[i].offset};
            if (!add_holder(sticky, &on_disk->items[i].task, holder))
                return false;
        }
    }
    return true;
}

static bool note_holders(struct sticky *sticky, bool active)
{
    for (uint32_t member = sticky->input->member_count; member-- > 0;) {
        const struct units *previous = sticky->input->members[member].previous;
        for (uint32_t i = 0; i < previous->count; i++) {
            const struct unit *unit = &previous->items[i];
            struct holder holder = {NULL, (int32_t)member, active, INT64_MAX};
            if ((unit->role == UNIT_ACTIVE) == active && !add_holder(sticky, unit, holder))
                return false;
        }
    }
    return true;
}

/* ---- active tasks ---- */

static bool has_room(const struct sticky *sticky, int32_t member)
{
    return sticky->members[member].load < sticky->quota + (sticky->spare > 0);
}

static void activate(struct sticky *sticky, struct task_copies *task, int32_t member)
{
    ASSERT(has_room(sticky, member));
    if (sticky->members[member].load == sticky->quota)
        sticky->spare--;
    add_copy(sticky, task, member);
}

static int32_t last_owner(const struct sticky *sticky, const struct task_copies *task)
{
    for (const struct holder *holder = task->holders; holder != NULL; holder = holder->next)
        if (holder->was_active && has_room(sticky, holder->member))
            return holder->member;
    return NOBODY;
}

/* The members of a process share its state directory, so any of them will do. */
static int32_t member_with_state(const struct sticky *sticky, const struct task_copies *task)
{
    int32_t best = NOBODY;
    int64_t newest = INT64_MIN;
    for (const struct holder *holder = task->holders; holder != NULL; holder = holder->next) {
        int32_t member = holder->member;
        if (!has_room(sticky, member))
            member = lightest_of(sticky, &sticky->processes[process_of(sticky, member)]);
        if (!has_room(sticky, member) || holder->offset < newest)
            continue;
        if (best == NOBODY || holder->offset > newest ||
            sticky->members[member].load < sticky->members[best].load)
            best = member;
        newest = holder->offset;
    }
    return best;
}

static int compare_partitions(const void *a, const void *b)
{
    const struct task_copies *x = *(struct task_copies *const *)a;
    const struct task_copies *y = *(struct task_copies *const *)b;
    if (x->partition != y->partition)
        return x->partition < y->partition ? -1 : 1;
    return x < y ? -1 : x > y;
}

/* Tasks are kept in the order of their partitions and dealt out in the order of their
 * subtopologies. Both spread each subtopology over the members. */
static bool assign_active(struct sticky *sticky)
{
    uint32_t count = sticky->task_count;
    struct task_copies **by_partition = take(sticky, count, sizeof(struct task_copies *));
    if (by_partition == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++)
        by_partition[i] = &sticky->tasks[i];
    qsort(by_partition, count, sizeof(struct task_copies *), compare_partitions);
    sticky->quota = count / sticky->input->member_count;
    sticky->spare = count % sticky->input->member_count;
    for (uint32_t i = 0; i < count; i++) {
        int32_t member = last_owner(sticky, by_partition[i]);
        if (member != NOBODY)
            activate(sticky, by_partition[i], member);
    }
    for (uint32_t i = 0; i < count; i++) {
        struct task_copies *task = by_partition[i];
        int32_t member = task->count == 0 ? member_with_state(sticky, task) : NOBODY;
        if (member != NOBODY)
            activate(sticky, task, member);
    }
    for (struct task_copies *task = sticky->tasks; task < sticky->tasks + count; task++)
        if (task->count == 0)
            activate(sticky, task, lightest_without(sticky, task));
    return true;
}

/* ---- standbys ---- */

/* Moves the standbys of members with more than `above` tasks where that evens the loads. */
static bool move_standbys(struct sticky *sticky, uint32_t above)
{
    bool moved = false;
    for (uint32_t i = 0; i < sticky->task_count; i++) {
        struct task_copies *task = &sticky->tasks[i];
        for (uint32_t turn = 1; turn < task->wanted; turn++) {
            /* Each standby in turn is taken from the front and put back at the end. */
            int32_t from = task->members[1], to = from;
            task->count--;
            memmove(task->members + 1, task->members + 2, (task->count - 1) * sizeof from);
            uint32_t load = sticky->members[from].load;
            if (load > above)
                to = lightest_without(sticky, task);
            if (sticky->members[to].load + 2 <= load) {
                set_load(sticky, from, load - 1);
                add_copy(sticky, task, to);
                moved = true;
            } else {
                task->members[task->count++] = from;
            }
        }
    }
    return moved;
}

static void assign_standbys(struct sticky *sticky)
{
    struct task_copies *end = sticky->tasks + sticky->task_count;
    for (struct task_copies *task = sticky->tasks; task < end; task++)
        for (const struct holder *holder = task->holders; holder != NULL; holder = holder->next)
            if (task->count < task->wanted &&
                !has_copy(sticky, task, process_of(sticky, holder->member)))
                add_copy(sticky, task, holder->member);
    for (struct task_copies *task = sticky->tasks; task < end; task++)
        while (task->count < task->wanted)
            add_copy(sticky, task, lightest_without(sticky, task));
    /* Members above the average give first, so that none gives too many and is then refilled. */
    uint32_t average = sticky->copy_count / sticky->input->member_count;
    (void)move_standbys(sticky, average + 1);
    (void)move_standbys(sticky, average);
    for (int pass = 0; pass < BALANCING_PASSES_MAX; pass++)
        if (!move_standbys(sticky, 0))
            break;
}

static bool give_targets(const struct sticky *sticky)
{
    for (uint32_t i = 0; i < sticky->task_count; i++) {
        const struct task_copies *task = &sticky->tasks[i];
        for (uint32_t copy = 0; copy < task->count; copy++) {
            struct unit unit = {.source = task->subtopology->source,
                                .partition = task->partition,
                                .role = copy == 0 ? UNIT_ACTIVE : UNIT_STANDBY};
            if (!units_add(&sticky->input->members[task->members[copy]].target, unit))
                return false;
        }
    }
    return true;
}

enum error sticky_assign(const struct sticky_input *input)
{
    if (input->member_count == 0 || input->subtopology_count == 0)
        return ERROR_NONE;
    struct sticky sticky = {.input = input};
    arena_init(&sticky.arena, SIZE_MAX / 2);
    bool done = make_heaps(&sticky) && make_tasks(&sticky) && note_disks(&sticky) &&
                note_holders(&sticky, false) && note_holders(&sticky, true) &&
                assign_active(&sticky);
    if (done) {
        assign_standbys(&sticky);
        done = give_targets(&sticky);
    }
    arena_done(&sticky.arena);
    return done ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}
