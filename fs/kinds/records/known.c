/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the tables, and sets the pace at which each partition's end is followed. */
#include "fs/kinds/records/known.h"

#include "base/array.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/tree/held_inode.h"
#include "fs/tree/kept.h"
#include "handle/broker.h"

enum { KEY_BYTES_MAX = sizeof(uint64_t) + 1024 /* The longest name that FUSE passes on. */ };

/* ---- topics and partitions ---- */

static struct known_partition *partition_get(struct known_topic *topic, uint32_t index)
{
    if (index >= topic->count &&
        !array_extend(topic->partitions, topic->count, index + 1 + topic->count / 2))
        return NULL;
    struct known_partition *partition = topic->partitions[index];
    if (partition != NULL)
        return partition;
    partition = memory_new(sizeof *partition);
    /* Records may have come while no program ran. */
    partition->watch = (struct end_watch){.ends = &topic->set->ends,
                                          .topic_id = topic->id,
                                          .index = (int32_t)index,
                                          .offset = topic->set->is_resuming ? 0 : -1,
                                          .grown = topic->set->grown};
    partition->topic = topic;
    list_init(&partition->files);
    list_init(&partition->queued);
    topic->partitions[index] = partition;
    return partition;
}

static void partition_pace(struct known_partition *partition)
{
    const struct known_topic *topic = partition->topic;
    enum end_pace closed = topic->set->follows_closed ? PACE_SLOW : PACE_NONE;
    end_watch_pace(&partition->watch,
                   partition->read_files + topic->read_files > 0 ? PACE_QUICK : closed);
}

/* `are_new`: a partition that is not followed yet has just been added to the topic. */
static void topic_pace(struct known_topic *topic, bool are_new)
{
    const struct catalog_topic *listed =
        catalog_topic_find_id(topic->set->tree->broker->catalog, &topic->id);
    bool follows_all = listed != NULL && (topic->set->follows_closed || topic->read_files > 0);
    for (uint32_t i = follows_all ? listed->partition_count : 0; i-- > 0;) {
        struct known_partition *partition = partition_get(topic, i);
        if (partition != NULL && are_new && partition->watch.pace == PACE_NONE)
            partition->watch.offset = 0;
    }
    for (uint32_t i = 0; i < topic->count; i++)
        if (topic->partitions[i] != NULL)
            partition_pace(topic->partitions[i]);
}

static struct known_topic *topic_find(struct known_set *set, const struct uuid *id)
{
    struct known_topic *topic;
    HASH_FIND(hh, set->topics, id, sizeof *id, topic);
    return topic;
}

static struct known_topic *topic_ref(struct known_set *set, const struct uuid *id)
{
    struct known_topic *topic = topic_find(set, id);
    if (topic == NULL) {
        topic = memory_new(sizeof *topic);
        topic->id = *id;
        topic->set = set;
        list_init(&topic->directories);
        list_init(&topic->files);
        HASH_ADD(hh, set->topics, id, sizeof topic->id, topic);
        if (topic->hh.tbl == NULL) {
            memory_free(topic);
            return NULL;
        }
        topic_pace(topic, false);
    }
    topic->references++;
    return topic;
}

static void topic_unref(struct known_topic *topic)
{
    if (topic == NULL || --topic->references > 0)
        return;
    for (uint32_t i = 0; i < topic->count; i++) {
        struct known_partition *partition = topic->partitions[i];
        if (partition == NULL)
            continue;
        ASSERT(list_empty(&partition->files));
        end_watch_pace(&partition->watch, PACE_NONE);
        list_remove(&partition->queued);
        memory_free(partition);
    }
    HASH_DEL(topic->set->topics, topic);
    memory_free(topic->partitions);
    memory_free(topic);
}

static void partition_renew(struct known_topic *topic, uint32_t index)
{
    if (index < topic->count && topic->partitions[index] != NULL)
        end_watch_renew(&topic->partitions[index]->watch);
}

static void partitions_changed(struct catalog_watcher *watcher, const struct catalog_topic *listed,
                               const int32_t *indexes, uint32_t count)
{
    struct known_topic *topic =
        topic_find(container_of(watcher, struct known_set, watcher), &listed->id);
    for (uint32_t i = 0; topic != NULL && i < count; i++)
        partition_renew(topic, (uint32_t)indexes[i]);
}

static void topic_changed(struct catalog_watcher *watcher, const struct catalog_topic *listed)
{
    struct known_topic *topic =
        topic_find(container_of(watcher, struct known_set, watcher), &listed->id);
    if (topic == NULL)
        return;
    for (uint32_t i = 0; i < topic->count; i++)
        partition_renew(topic, i);
    topic_pace(topic, true);
}

/* ---- inodes ---- */

struct list *known_logs(struct known_set *set)
{
    const struct uuid none = UUID_ZERO;
    struct known_topic *topic = topic_find(set, &none);
    return topic == NULL ? NULL : &topic->files;
}

struct list *known_files(struct known_set *set, const struct inode *inode)
{
    const struct known_topic *topic = topic_find(set, &inode->topic_id);
    uint32_t index = (uint32_t)inode->index;
    return topic == NULL || index >= topic->count || topic->partitions[index] == NULL
               ? NULL
               : &topic->partitions[index]->files;
}

bool known_takes(const struct inode *inode)
{
    const struct inode_class *class = inode->class;
    const struct inode *topic = topic_around(inode);
    if (inode->named != NULL) /* No name leads a watcher to it. */
        return false;
    if (topic == NULL || topic->class->scope != SCOPE_TOPIC)
        return inode_is_log(inode);
    if (S_ISDIR(class->mode)) /* Nothing can be read in `.blob`. */
        return inode == topic ||
               (class->list == partitions_list && strcmp(inode->file_name, ".blob") != 0);
    return inode_ops_of(inode)->close == inode_records_close && !inode_is_blob(inode);
}

static size_t key_make(uint64_t directory, const char *name, char ret_key[KEY_BYTES_MAX])
{
    size_t size = strnlen(name, KEY_BYTES_MAX - sizeof directory);
    memcpy(ret_key, &directory, sizeof directory);
    memcpy(ret_key + sizeof directory, name, size);
    return sizeof directory + size;
}

struct known *known_find(struct known_set *set, uint64_t number)
{
    struct known *known;
    HASH_FIND(by_number, set->by_number, &number, sizeof number, known);
    return known;
}

struct known *known_named(struct known_set *set, uint64_t directory, const char *name)
{
    struct known *known;
    char key[KEY_BYTES_MAX];
    size_t size = key_make(directory, name, key);
    HASH_FIND(by_name, set->by_name, key, size, known);
    return known;
}

static struct known *known_new(struct known_set *set, const struct known *fields,
                               const struct uuid *topic_id)
{
    struct known_topic *topic = topic_ref(set, topic_id);
    bool has_place = topic != NULL &&
                     (fields->index < 0 || partition_get(topic, (uint32_t)fields->index) != NULL);
    struct known *known = has_place ? memory_allocate(sizeof *known + fields->key_size) : NULL;
    if (known != NULL) {
        *known = *fields;
        HASH_ADD(by_number, set->by_number, number, sizeof known->number, known);
    }
    if (known == NULL || known->by_number.tbl == NULL) {
        memory_free(known);
        topic_unref(topic);
        return NULL;
    }
    known->topic = topic;
    known->stat.st_nlink = 1;
    known->stat.st_uid = set->tree->uid;
    known->stat.st_gid = set->tree->gid;
    list_init(&known->recent);
    list_init(&known->queued);
    if (known->index >= 0) {
        list_push(&topic->partitions[known->index]->files, &known->link);
        partition_pace(topic->partitions[known->index]);
    } else {
        list_push(S_ISDIR(known->stat.st_mode) ? &topic->directories : &topic->files, &known->link);
    }
    return known;
}

struct known *known_get(struct known_set *set, struct inode *inode)
{
    char key[KEY_BYTES_MAX];
    struct known *known = known_find(set, inode->kernel_number);
    if (known != NULL)
        return known;
    const struct known fields = {
        .number = inode->kernel_number,
        .generation = inode->generation,
        .index = inode_is_partition(inode) ? inode->index : -1,
        .stat = {.st_mode = inode->class->mode, .st_ino = inode->number},
        .is_selector = inode->class->is_selection,
        .key_size = key_make(inode->parent->kernel_number, inode->file_name, key),
    };
    if ((known = known_new(set, &fields, &inode->topic_id)) == NULL)
        return NULL;
    known->inode = inode_ref(inode);
    memcpy(known->key, key, known->key_size);
    if (!S_ISDIR(inode->class->mode) && !inode_is_log(inode))
        records_of(inode)->stated_size = VIEW_SIZE_UNKNOWN;
    return known;
}

static void read_set(struct known *known, bool is_read)
{
    struct known_topic *topic = known->topic;
    if (known->is_read == is_read)
        return;
    known->is_read = is_read;
    uint32_t *count =
        known->index < 0 ? &topic->read_files : &topic->partitions[known->index]->read_files;
    *count = is_read ? *count + 1 : *count - 1;
    if (known->index < 0)
        topic_pace(topic, false);
    else
        partition_pace(topic->partitions[known->index]);
}

/* Where closed files get no events, a watcher relies on any reader of the name. Programs that look
 * the name up at the same time may have different inodes. */
static bool name_is_read(struct known_set *set, const struct inode *inode)
{
    if (set->follows_closed || set->follows_deposed || inode->parent->held_files == 0)
        return false;
    list_each(const struct open_file, file, &set->tree->open_files, link)
        if (file->process != 0 && file->inode->identity == inode->identity)
            return true;
    return false;
}

/* A process that opens a file and then watches its name may get a second inode (held_inode.h). A
 * reader of `.follow` waits in read(2) or poll(2), and needs no quick event. */
static void read_check(struct known_set *set, struct known *known)
{
    const struct inode *inode =
        known->inode == NULL ? NULL : held_inode_shown(set->tree, known->inode);
    bool is_followed = !set->follows_deposed || known->is_deposed || inode != known->inode;
    read_set(known, is_followed && inode != NULL && S_ISREG(inode->class->mode) &&
                        !inode->class->follows &&
                        (partition_file_is_read(set->tree, inode) || name_is_read(set, inode)));
}

static void recent_leave(struct known_set *set, struct known *known)
{
    set->selector_counts[known->was_read] -= !list_empty(&known->recent);
    list_remove(&known->recent);
}

static void name_leave(struct known_set *set, struct known *known)
{
    if (known->has_name)
        HASH_DELETE(by_name, set->by_name, known);
    known->has_name = false;
}

void known_forget(struct known_set *set, struct known *known)
{
    if (known->is_saved)
        kept_drop(set->tree->kept, KEPT_KNOWN, known->number);
    read_set(known, false);
    recent_leave(set, known);
    name_leave(set, known);
    HASH_DELETE(by_number, set->by_number, known);
    list_remove(&known->link);
    list_remove(&known->queued);
    topic_unref(known->topic);
    inode_unref(&set->tree->inodes, known->inode, 1);
    memory_free(known);
}

void known_take_name(struct known_set *set, struct known *known)
{
    struct known *before;
    if (known->has_name)
        return;
    HASH_FIND(by_name, set->by_name, known->key, known->key_size, before);
    if (before != NULL) {
        name_leave(set, before);
        before->is_deposed = true;
        read_check(set, before);
    }
    HASH_ADD_KEYPTR(by_name, set->by_name, known->key, known->key_size, known);
    known->has_name = known->by_name.tbl != NULL;
}

/* A file that was never opened is not handed over, but a watch on it has to go on. */
static void save(struct known_set *set, struct known *known)
{
    struct kept_known value = {.size = sizeof value,
                               .generation = known->generation,
                               .index = known->index,
                               .is_selector = known->is_selector,
                               .was_read = known->was_read};
    memcpy(value.topic_id, known->topic->id.bytes, sizeof value.topic_id);
    kept_put(set->tree->kept, KEPT_KNOWN, known->number, &value, sizeof value);
    known->is_saved = true;
}

static void use_note(struct known_set *set, struct known *known)
{
    bool is_open = known->inode != NULL && known->inode->open_files > 0;
    if (S_ISDIR(known->stat.st_mode))
        return;
    read_check(set, known);
    recent_leave(set, known);
    bool is_first_read = is_open && !known->was_read;
    known->was_read = known->was_read || is_open;
    if ((!known->is_saved || is_first_read) && set->follows_closed)
        save(set, known);
    if (known->is_selector && !is_open && !known->is_read) {
        list_push(&set->selectors[known->was_read], &known->recent);
        set->selector_counts[known->was_read]++;
    }
}

void known_note_use(struct known_set *set, struct known *known)
{
    use_note(set, known);
    for (int i = 0; i < 2; i++)
        while (set->selector_counts[i] > KNOWN_SELECTORS_MAX) {
            struct known *oldest = container_of(set->selectors[i].next, struct known, recent);
            if (oldest->has_name && set->name_drop != NULL)
                set->name_drop(set, oldest->inode);
            known_forget(set, oldest);
        }
}

void known_note_holders(struct known_set *set, const struct known *known)
{
    struct known_topic *topic = known->topic;
    struct list *files = known->index < 0 ? &topic->files : &topic->partitions[known->index]->files;
    list_each(struct known, other, files, link)
        if (other->inode != NULL && (other->inode->holder != 0 || !set->follows_closed) &&
            other->inode->open_files == 0 && other->inode->identity == known->inode->identity)
            use_note(set, other);
}

/* ---- life ---- */

/* The store does not say where a name leads. An open file has more to lose by a wrong guess. */
static void inode_resume(struct known_set *set, struct inode *inode, bool was_read)
{
    struct known *known = known_get(set, inode);
    if (known == NULL)
        return;
    known->was_read = was_read;
    if (inode->open_files > 0 ||
        known_named(set, inode->parent->kernel_number, inode->file_name) == NULL)
        known_take_name(set, known);
    known->is_deposed = inode->replaced;
    known_note_use(set, known);
}

static void saved_resume(void *context, uint64_t number, struct slice value)
{
    struct known_set *set = context;
    struct kept_known was;
    struct uuid topic_id;
    struct inode *inode = kept_inode_of(set->tree->kept, number);
    if (slice_is_null(kept_read(value, &was, sizeof was)) || known_find(set, number) != NULL)
        return;
    if (inode->class != &lost_class) {
        if (known_takes(inode))
            inode_resume(set, inode, was.was_read != 0);
        return;
    }
    memcpy(topic_id.bytes, was.topic_id, sizeof topic_id.bytes);
    const struct known fields = {.number = number,
                                 .generation = was.generation,
                                 .index = was.index,
                                 .stat.st_mode = lost_class.mode,
                                 .is_selector = was.is_selector != 0,
                                 .was_read = was.was_read != 0};
    struct known *known = known_new(set, &fields, &topic_id);
    if (known != NULL)
        known_note_use(set, known);
}

void known_set_start(struct known_set *set)
{
    struct tree *tree = set->tree;
    ends_init(&set->ends, tree);
    list_init(&set->selectors[0]);
    list_init(&set->selectors[1]);
    set->watcher = (struct catalog_watcher){.topic_changed = topic_changed,
                                            .partitions_changed = partitions_changed,
                                            .topic_deleted = topic_changed};
    catalog_watch(tree->broker->catalog, &set->watcher);
    set->is_resuming = true;
    for (size_t i = 0; i < tree->inodes.bucket_count; i++) {
        list_each(struct inode, inode, &tree->inodes.buckets[i], bucket)
            if (inode->is_former && known_takes(inode) &&
                (!inode->class->is_selection || held_inode_shown(tree, inode)->open_files > 0))
                inode_resume(set, inode, true);
    }
    if (tree->kept != NULL && set->follows_closed)
        ledger_left_each(kept_ledger(tree->kept), KEPT_KNOWN, saved_resume, set);
    set->is_resuming = false;
}

void known_set_stop(struct known_set *set)
{
    struct known *known, *next;
    HASH_ITER(by_number, set->by_number, known, next)
    {
        known->is_saved = false; /* The entry stays for the next program. */
        known_forget(set, known);
    }
    ASSERT(set->topics == NULL);
    catalog_unwatch(set->tree->broker->catalog, &set->watcher);
    ends_done(&set->ends);
}
