/* SPDX-License-Identifier: Apache-2.0 */
/* The inode table: chained buckets that double with what they hold. */
#include "fs/tree/inode.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/hash.h"
#include "base/memory.h"
#include "fs/tree/kept.h"

#include <stdio.h>

/* splitmix64's; never 0 nor the root's. */
static uint64_t mix(uint64_t hash)
{
    hash = hash_mix(hash);
    return hash <= INODE_ROOT_NUMBER ? hash + 2 : hash;
}

uint64_t inode_number_in(const struct inode *inode, uint64_t life)
{
    return life == 0 ? inode->identity : mix(inode->identity + life);
}

static bool is_in_topic(const struct inode_key *key)
{
    enum inode_scope scope = key->class->scope;
    for (const struct inode *up = key->parent; up != NULL && scope == SCOPE_NONE; up = up->parent)
        scope = up->class->scope;
    return scope == SCOPE_TOPIC || scope == SCOPE_DELETED_TOPIC;
}

/* FNV-1a with a final mix: equal on every node and in every life. In a topic's directory the
 * topic's id stands for the path, and the class tells its views apart. Log shippers remember those
 * numbers, so they must not change between releases. */
static uint64_t hash_identity(const struct inode_key *key, const struct uuid *topic_id)
{
    uint64_t hash = FNV_START;
    uint64_t parent = key->parent == NULL ? 0 : key->parent->identity;
    hash = fnv_add(hash, slice_from(key->class->name, strlen(key->class->name) + 1));
    hash = fnv_add(hash, slice_from(topic_id->bytes, sizeof topic_id->bytes));
    if (!is_in_topic(key))
        hash = fnv_add(hash, slice_from(&parent, sizeof parent));
    /* A view's file has one number for all users: see user_inode.h. */
    size_t size = key->class->format == NULL
                      ? key->name.size
                      : strnlen((const char *)key->name.data, key->name.size);
    hash = fnv_add(hash, slice_from(key->name.data, size));
    return mix(hash);
}

static struct list *buckets_new(size_t count)
{
    struct list *buckets = memory_allocate_array(count, sizeof buckets[0]);
    for (size_t i = 0; buckets != NULL && i < count; i++)
        list_init(&buckets[i]);
    return buckets;
}

enum error inode_table_init(struct inode_table *table)
{
    struct list *buckets = buckets_new(INODE_BUCKETS_MIN);
    if (buckets == NULL)
        return ERROR_OUT_OF_MEMORY;
    *table = (struct inode_table){.buckets = buckets, .bucket_count = INODE_BUCKETS_MIN};
    return ERROR_NONE;
}

const struct inode_ops *inode_ops_of(const struct inode *inode)
{
    static const struct inode_ops none;
    return inode->class->attributes != NULL ? inode->class->attributes : &none;
}

/* Its places in the hand-over store and in the notifier are a guess. */
static size_t inode_bytes(const struct inode *inode)
{
    return 2 * (sizeof *inode + inode_ops_of(inode)->state_size) + 4 * inode->name_size;
}

static void inode_free(struct inode_table *table, struct inode *inode)
{
    account_set(ACCOUNT_FILES, &table->bytes, table->bytes - inode_bytes(inode));
    if (inode_ops_of(inode)->done != NULL)
        inode_ops_of(inode)->done(inode);
    memory_free(inode->error);
    memory_free(inode->file_name);
    memory_free(inode->name);
    memory_free(inode);
}

void inode_table_close(struct inode_table *table)
{
    for (size_t i = 0; i < table->bucket_count; i++) {
        list_each(struct inode, inode, &table->buckets[i], bucket)
            if (inode_ops_of(inode)->close != NULL)
                inode_ops_of(inode)->close(inode);
    }
}

void inode_table_done(struct inode_table *table)
{
    for (size_t i = 0; i < table->bucket_count; i++)
        list_each_safe(struct inode, other, &table->buckets[i], bucket)
            inode_free(table, other);
    memory_free(table->buckets);
    *table = (struct inode_table){0};
}

/* Keeps chains short; when memory is refused they stay long. */
static void inode_table_grow(struct inode_table *table)
{
    struct list *buckets = buckets_new(table->bucket_count * 2);
    if (buckets == NULL)
        return;
    size_t mask = table->bucket_count * 2 - 1;
    for (size_t i = 0; i < table->bucket_count; i++) {
        struct list *link;
        while ((link = list_take(&table->buckets[i])) != NULL) {
            struct inode *inode = container_of(link, struct inode, bucket);
            list_push(&buckets[inode->identity & mask], link);
        }
    }
    memory_free(table->buckets);
    table->buckets = buckets;
    table->bucket_count *= 2;
}

static bool inode_is(const struct inode *inode, const struct inode_key *key,
                     const struct uuid *topic_id, uint64_t identity)
{
    return inode->identity == identity && inode->class == key->class &&
           inode->parent == key->parent && uuid_equals(&inode->topic_id, topic_id) &&
           inode->name_size == key->name.size &&
           memcmp(inode->name, key->name.data, key->name.size) == 0;
}

/* Of several the last one made: when the kernel forgot the one that names led to, it takes its
 * place again. */
static struct inode *inode_find(struct inode_table *table, const struct inode_key *key,
                                const struct uuid *topic_id, uint64_t identity, pid_t holder)
{
    struct inode *found = NULL;
    list_each(struct inode, inode, &table->buckets[identity & (table->bucket_count - 1)], bucket) {
        if (inode->holder != holder || inode->is_removed || inode->named != NULL ||
            !inode_is(inode, key, topic_id, identity))
            continue;
        if (!inode->replaced)
            return inode;
        if (found == NULL || inode->generation > found->generation)
            found = inode;
    }
    if (found != NULL)
        found->replaced = false;
    return found;
}

/* Makes an inode with one reference, which is found from now on. NULL when out of memory. */
static struct inode *inode_new(struct inode_table *table, const struct inode_key *key,
                               const struct uuid *topic_id, uint64_t identity)
{
    size_t state_size = key->class->attributes == NULL ? 0 : key->class->attributes->state_size;
    struct inode *inode = memory_allocate(sizeof *inode + state_size);
    if (inode == NULL)
        return NULL;
    inode->class = key->class;
    inode->name_size = key->name.size;
    account_set(ACCOUNT_FILES, &table->bytes, table->bytes + inode_bytes(inode));
    inode->state = state_size > 0 ? inode + 1 : NULL;
    const char *file_name = key->file_name;
    inode->name = memory_copy_text(key->name.data, key->name.size);
    if (file_name == NULL)
        file_name = inode->name;
    if (file_name != NULL)
        inode->file_name = memory_copy_text(file_name, strlen(file_name));
    if (inode->name == NULL || inode->file_name == NULL) {
        inode_free(table, inode);
        return NULL;
    }
    inode->identity = identity;
    inode->number = identity;
    if (++table->generation == 0)
        table->generation = 1;
    inode->generation = table->generation;
    inode->kernel_number =
        key->parent == NULL ? INODE_ROOT_NUMBER : kernel_number(table->life, inode);
    inode->topic_id = *topic_id;
    inode->index = key->index;
    inode->references = 1;
    if (key->parent != NULL)
        inode->parent = inode_ref(key->parent);
    list_init(&inode->directories);
    list_init(&inode->sibling);
    if (key->parent != NULL && S_ISDIR(key->class->mode))
        list_push(&key->parent->directories, &inode->sibling);
    if (table->count >= table->bucket_count)
        inode_table_grow(table);
    list_push(&table->buckets[identity & (table->bucket_count - 1)], &inode->bucket);
    table->count++;
    return inode;
}

struct inode *inode_get(struct inode_table *table, const struct inode_key *key)
{
    const struct uuid none = UUID_ZERO;
    const struct uuid *topic_id = key->topic_id;
    if (topic_id == NULL)
        topic_id = key->parent == NULL ? &none : &key->parent->topic_id;
    uint64_t identity = key->parent == NULL ? INODE_ROOT_NUMBER : hash_identity(key, topic_id);
    struct inode *inode = inode_find(table, key, topic_id, identity, 0);
    return inode != NULL ? inode_ref(inode) : inode_new(table, key, topic_id, identity);
}

static struct inode_key key_of(const struct inode *inode)
{
    return (struct inode_key){inode->class, inode->parent,     NULL,
                              inode->index, inode_name(inode), inode->file_name};
}

static struct inode *sibling_new(struct inode_table *table, struct inode *inode, pid_t holder)
{
    struct inode_key key = key_of(inode);
    struct inode *fresh = inode_new(table, &key, &inode->topic_id, inode->identity);
    if (fresh == NULL)
        return NULL;
    fresh->number = inode->number;
    fresh->holder = holder;
    fresh->first = inode_ref(inode->first != NULL ? inode->first : inode);
    return fresh;
}

struct inode *inode_renew(struct inode_table *table, struct inode *inode)
{
    struct inode *fresh = sibling_new(table, inode, inode->holder);
    if (fresh != NULL)
        inode->replaced = true;
    return fresh;
}

struct inode *inode_for_writer(struct inode_table *table, struct inode *inode)
{
    struct inode *own = sibling_new(table, inode, inode->holder);
    if (own != NULL)
        own->named = inode_ref(inode);
    return own;
}

void inode_set_removed(struct inode *inode)
{
    inode->is_removed = true;
    list_remove(&inode->sibling);
}

struct inode *inode_directory_named(const struct inode *parent, const char *file_name)
{
    list_each(struct inode, inode, &parent->directories, sibling)
        if (strcmp(inode->file_name, file_name) == 0)
            return inode;
    return NULL;
}

struct inode *inode_of_holder(struct inode_table *table, struct inode *inode, pid_t holder)
{
    ASSERT(holder != 0);
    struct inode_key key = key_of(inode);
    struct inode *own = inode_find(table, &key, &inode->topic_id, inode->identity, holder);
    own = own != NULL ? inode_ref(own) : sibling_new(table, inode, holder);
    inode_unref(table, inode, 1);
    return own;
}

struct inode *inode_shared(const struct inode *inode)
{
    return inode->first != NULL ? inode->first : (struct inode *)inode;
}

struct inode *inode_ref(struct inode *inode)
{
    ASSERT(inode->references > 0);
    inode->references++;
    return inode;
}

void inode_unref(struct inode_table *table, struct inode *inode, uint64_t count)
{
    while (inode != NULL) {
        ASSERT(inode->references >= count);
        inode->references -= count;
        if (inode->references > 0)
            return;
        struct inode *parent = inode->parent;
        inode_unref(table, inode->named, 1); /* It has no `named` itself, */
        inode_unref(table, inode->first, 1); /* and this one has no `first`. */
        list_remove(&inode->bucket);
        list_remove(&inode->sibling);
        kept_inode_gone(table->kept, inode);
        ASSERT(table->count > 0);
        table->count--;
        inode_free(table, inode);
        inode = parent;
        count = 1;
    }
}

const char *inode_path(const struct inode *inode, char *out, size_t size)
{
    const struct inode *chain[16];
    size_t depth = 0;
    for (; inode != NULL && inode->parent != NULL && depth < 16; inode = inode->parent)
        chain[depth++] = inode;
    size_t used = 0;
    out[0] = '\0';
    while (depth > 0 && used < size) {
        depth--;
        int added = snprintf(out + used, size - used, "%s%s", chain[depth]->file_name,
                             depth > 0 ? "/" : "");
        used += added < 0 ? 0 : (size_t)added;
    }
    return out;
}
