/* SPDX-License-Identifier: Apache-2.0 */
/* The index of rules and the decisions. */
#include "secure/authorizer.h"

#include "base/arena.h"
#include "base/array.h"
#include "base/search.h"
#include "base/table.h"
#include "secure/address_range.h"
#include "secure/certificate_user.h"
#include "secure/super_users.h"
#include "secure/user_groups.h"

#include <stdlib.h>

#define NONE UINT32_MAX

enum { RULES_BYTES_MAX = 256 << 20, CACHE_SETS_MAX = 8192, CACHE_WAYS = 4 };

struct entry {
    struct acl_pattern pattern;
    struct acl_rule rule;
    struct slice address; /* The host in the node's spelling. */
    struct address_range range;
    bool is_dormant;
};

struct verdict {
    bool has_rules;
    const struct entry *allows, *denies; /* NULL: no rule does. */
};

/* A question to the rules for `Group:` on one pattern. It has no padding, and is compared whole. */
struct question {
    struct user_groups_digest digest;
    uint32_t pattern;
    uint16_t operation;
    char host[ACL_ADDRESS_BYTES];
};

struct answer {
    struct question question;
    struct verdict verdict;
};

/* The rules on one pattern: a run of the entries. */
struct group {
    struct slice name; /* The pattern's. */
    uint32_t first, count;
    uint32_t shorter; /* Of PREFIXED ones: the longest other prefix of this one, or NONE. */
    uint32_t first_for_groups, count_for_groups; /* The entries for `Group:`. */
};

/* Where a resource's groups are. */
struct section {
    uint32_t literal, prefixed, end; /* First groups; literal <= prefixed <= end. */
    uint32_t everything;             /* LITERAL "*", or NONE. */
};

struct authorizer {
    struct arena arena; /* The text. */
    struct entry *entries;
    uint32_t entry_count, entry_capacity;
    struct group *groups; /* Sorted as the entries. */
    uint32_t group_count;
    struct section sections[ACL_USER + 1];
    uint32_t *places;     /* LITERAL groups by their hash, NONE where there is none. */
    uint32_t place_count; /* A power of two, at least twice as many as there are groups. */
    struct answer (*cache)[CACHE_WAYS]; /* It grows with the rules for `Group:`. */
    uint32_t cache_sets;
    bool denies_any_group;
};

struct authorizer *authorizer_new(void)
{
    struct authorizer *authorizer = memory_new(sizeof *authorizer);
    arena_init(&authorizer->arena, RULES_BYTES_MAX);
    return authorizer;
}

void authorizer_free(struct authorizer *authorizer)
{
    if (authorizer == NULL)
        return;
    arena_done(&authorizer->arena);
    memory_free(authorizer->entries);
    memory_free(authorizer->groups);
    memory_free(authorizer->places);
    memory_free(authorizer->cache);
    memory_free(authorizer);
}

enum error authorizer_add(struct authorizer *authorizer, const struct acl_pattern *pattern,
                          const struct acl_rule *rule)
{
    if (!array_room(authorizer->entries, authorizer->entry_capacity, authorizer->entry_count, 1))
        return ERROR_OUT_OF_MEMORY;
    char address[ACL_ADDRESS_BYTES];
    struct entry entry = {.pattern = *pattern, .rule = *rule};
    entry.pattern.name = arena_copy(&authorizer->arena, pattern->name);
    entry.rule.principal = arena_copy(&authorizer->arena, rule->principal);
    entry.rule.host = entry.address = arena_copy(&authorizer->arena, rule->host);
    if (address_range_parse(rule->host, &entry.range) != NULL && acl_rule_address(rule, address))
        entry.address = arena_copy(&authorizer->arena, slice_of(address));
    bool is_for_group = principal_is_group(rule->principal);
    if (slice_is_null(entry.pattern.name) || slice_is_null(entry.rule.principal) ||
        slice_is_null(entry.rule.host) || slice_is_null(entry.address))
        return ERROR_OUT_OF_MEMORY;
    if (is_for_group && authorizer->cache_sets < CACHE_SETS_MAX)
        authorizer->cache_sets += 4;
    authorizer->denies_any_group |= is_for_group && rule->permission == ACL_DENY;
    authorizer->entries[authorizer->entry_count++] = entry;
    return ERROR_NONE;
}

enum error authorizer_add_dormant(struct authorizer *authorizer, const struct acl_pattern *pattern,
                                  const struct acl_rule *rule)
{
    enum error error = authorizer_add(authorizer, pattern, rule);
    if (error == ERROR_NONE)
        authorizer->entries[authorizer->entry_count - 1].is_dormant = true;
    return error;
}

/* ---- sorting ---- */

static int pattern_compare(const struct acl_pattern *a, const struct acl_pattern *b)
{
    if (a->resource != b->resource)
        return a->resource < b->resource ? -1 : 1;
    if (a->type != b->type)
        return a->type < b->type ? -1 : 1;
    return slice_compare(a->name, b->name);
}

static int entry_compare(const void *a, const void *b)
{
    const struct entry *left = a;
    const struct entry *right = b;
    int order = pattern_compare(&left->pattern, &right->pattern);
    return order != 0 ? order : slice_compare(left->rule.principal, right->rule.principal);
}

static const struct acl_pattern *pattern_of(const struct authorizer *authorizer, uint32_t group)
{
    return &authorizer->entries[authorizer->groups[group].first].pattern;
}

static bool is_prefix(struct slice prefix, struct slice name)
{
    return prefix.size <= name.size && memcmp(prefix.data, name.data, prefix.size) == 0;
}

/* The longest pattern from `group` upwards that is a prefix of the name. What is sorted in front of
 * a name has all of the name's prefixes above it. */
static uint32_t prefix_from(const struct authorizer *authorizer, uint32_t group, struct slice name)
{
    while (group != NONE && !is_prefix(authorizer->groups[group].name, name))
        group = authorizer->groups[group].shorter;
    return group;
}

/* Where a LITERAL pattern is, or would be. */
static uint32_t *place_of(const struct authorizer *authorizer, enum acl_resource resource,
                          struct slice name)
{
    const struct section *section = &authorizer->sections[resource];
    uint32_t at;
    HASH_VALUE(name.data, (unsigned)name.size, at);
    for (at += resource;; at++) {
        uint32_t *place = &authorizer->places[at & (authorizer->place_count - 1)];
        bool is_of_resource = *place >= section->literal && *place < section->prefixed;
        if (*place == NONE ||
            (is_of_resource && slice_equals(authorizer->groups[*place].name, name)))
            return place;
    }
}

/* Divides the sorted entries into groups. */
static void groups_make(struct authorizer *authorizer)
{
    struct group *groups = authorizer->groups;
    for (uint32_t i = 0; i < authorizer->entry_count; i++) {
        const struct acl_pattern *pattern = &authorizer->entries[i].pattern;
        uint32_t last = authorizer->group_count - 1;
        if (i > 0 && pattern_compare(pattern, pattern_of(authorizer, last)) == 0) {
            groups[last].count++;
            continue;
        }
        bool follows = i > 0 && pattern->type == ACL_PREFIXED &&
                       pattern_of(authorizer, last)->type == ACL_PREFIXED &&
                       pattern_of(authorizer, last)->resource == pattern->resource;
        groups[authorizer->group_count++] = (struct group){
            .name = pattern->name,
            .first = i,
            .count = 1,
            .shorter = follows ? prefix_from(authorizer, last, pattern->name) : NONE};
    }
    for (struct group *group = groups; group < groups + authorizer->group_count; group++)
        for (uint32_t i = group->first; i < group->first + group->count; i++)
            if (principal_is_group(authorizer->entries[i].rule.principal) &&
                group->count_for_groups++ == 0)
                group->first_for_groups = i;
}

static void sections_make(struct authorizer *authorizer)
{
    uint32_t at = 0;
    for (uint32_t resource = 0; resource <= ACL_USER; resource++) {
        struct section *section = &authorizer->sections[resource];
        *section = (struct section){at, at, at, NONE};
        while (at < authorizer->group_count &&
               (uint32_t)pattern_of(authorizer, at)->resource == resource) {
            if (pattern_of(authorizer, at)->type == ACL_LITERAL)
                section->prefixed = at + 1;
            section->end = ++at;
        }
        for (uint32_t i = section->literal; i < section->prefixed; i++)
            *place_of(authorizer, resource, authorizer->groups[i].name) = i;
        section->everything = *place_of(authorizer, resource, slice_of("*"));
    }
}

enum error authorizer_sort(struct authorizer *authorizer)
{
    uint32_t count = authorizer->entry_count;
    uint32_t place_count = 2;
    while (place_count < 2 * count)
        place_count *= 2;
    memory_free(authorizer->groups);
    memory_free(authorizer->places);
    authorizer->group_count = 0;
    authorizer->groups = memory_allocate_array(count, sizeof *authorizer->groups);
    authorizer->places = memory_allocate_array(place_count, sizeof *authorizer->places);
    authorizer->place_count = place_count;
    memory_free(authorizer->cache);
    authorizer->cache = memory_allocate_array(authorizer->cache_sets, sizeof *authorizer->cache);
    if (authorizer->groups == NULL || authorizer->places == NULL || authorizer->cache == NULL)
        return ERROR_OUT_OF_MEMORY;
    memset(authorizer->places, 0xff, place_count * sizeof *authorizer->places);
    if (count > 0)
        qsort(authorizer->entries, count, sizeof *authorizer->entries, entry_compare);
    groups_make(authorizer);
    sections_make(authorizer);
    return ERROR_NONE;
}

/* ---- deciding ---- */

/* The first entry whose principal is not sorted before this one, or `end`. */
static const struct entry *entry_seek(const struct entry *at, const struct entry *end,
                                      struct slice principal)
{
    while (at < end) {
        const struct entry *middle = at + (end - at) / 2;
        if (slice_compare(middle->rule.principal, principal) < 0)
            at = middle + 1;
        else
            end = middle;
    }
    return at;
}

static void judge_entry(const struct entry *entry, struct slice host, enum acl_operation operation,
                        struct verdict *verdict)
{
    const struct entry **found =
        entry->rule.permission == ACL_ALLOW ? &verdict->allows : &verdict->denies;
    if (*found == NULL && !entry->is_dormant && acl_rule_covers(&entry->rule, operation) &&
        (slice_equals_text(entry->address, "*") || slice_equals(entry->address, host) ||
         address_range_contains(&entry->range, host)))
        *found = entry;
}

static void verdict_add(struct verdict *verdict, struct verdict more)
{
    verdict->allows = verdict->allows != NULL ? verdict->allows : more.allows;
    verdict->denies = verdict->denies != NULL ? verdict->denies : more.denies;
}

/* The rules of the group for one principal. */
static void judge_for(const struct authorizer *authorizer, const struct group *group,
                      struct slice principal, struct slice host, enum acl_operation operation,
                      struct verdict *verdict)
{
    const struct entry *at = authorizer->entries + group->first, *end = at + group->count;
    for (at = entry_seek(at, end, principal);
         at < end && slice_equals(at->rule.principal, principal); at++)
        judge_entry(at, host, operation, verdict);
}

/* The rules and the user's groups are both sorted, so each list can skip ahead to the other. */
static struct verdict judge_user_groups(const struct authorizer *authorizer, uint32_t group,
                                        const struct authorizer_subject *subject,
                                        enum acl_operation operation)
{
    const struct entry *first = authorizer->entries + authorizer->groups[group].first_for_groups;
    const struct entry *end = first + authorizer->groups[group].count_for_groups;
    struct verdict verdict = {.has_rules = true};
    for (const struct entry *at = first; at < end;) {
        struct slice name = user_groups_seek(subject->groups, at->rule.principal);
        if (slice_is_null(name))
            break;
        if (slice_equals(name, at->rule.principal))
            judge_entry(at, subject->host, operation, &verdict);
        at = entry_seek(at + 1, end, name);
    }
    if (!user_groups_are_partial(subject->groups))
        return verdict;
    for (const struct entry *at = first; at < end; at++)
        if (at->rule.permission == ACL_DENY)
            judge_entry(at, subject->host, operation, &verdict);
    return verdict;
}

static struct verdict judge_user_groups_cached(const struct authorizer *authorizer, uint32_t group,
                                               const struct authorizer_subject *subject,
                                               enum acl_operation operation)
{
    struct question question = {.digest = user_groups_digest(subject->groups),
                                .pattern = group,
                                .operation = (uint16_t)operation};
    uint32_t hash;
    if (subject->host.size == 0 || subject->host.size > sizeof question.host)
        return judge_user_groups(authorizer, group, subject, operation);
    memcpy(question.host, subject->host.data, subject->host.size);
    HASH_VALUE(&question, sizeof question, hash);
    struct answer *set = authorizer->cache[hash % authorizer->cache_sets];
    for (size_t i = 0; i < CACHE_WAYS; i++)
        if (memcmp(&set[i].question, &question, sizeof question) == 0)
            return set[i].verdict;
    memmove(set + 1, set, (CACHE_WAYS - 1) * sizeof *set);
    set[0] = (struct answer){question, judge_user_groups(authorizer, group, subject, operation)};
    return set[0].verdict;
}

static void judge(const struct authorizer *authorizer, uint32_t group,
                  const struct authorizer_subject *subject, enum acl_operation operation,
                  struct verdict *verdict)
{
    verdict->has_rules = true;
    judge_for(authorizer, &authorizer->groups[group], subject->principal, subject->host, operation,
              verdict);
    judge_for(authorizer, &authorizer->groups[group], slice_of("User:*"), subject->host, operation,
              verdict);
    if (authorizer->groups[group].count_for_groups > 0 && !slice_is_null(subject->groups))
        verdict_add(verdict, judge_user_groups_cached(authorizer, group, subject, operation));
    /* A stored DENY rule must not stop holding because it lacks Kafka's escapes. */
    char buffer[PRINCIPAL_BYTES_MAX];
    struct slice plain = certificate_user_without_escapes(subject->principal, buffer);
    if (slice_is_null(plain))
        return;
    struct verdict other = {.has_rules = true};
    judge_for(authorizer, &authorizer->groups[group], plain, subject->host, operation, &other);
    other.allows = NULL;
    verdict_add(verdict, other);
}

/* By the rules on the name itself. */
static void judge_literal(const struct authorizer *authorizer,
                          const struct authorizer_subject *subject, enum acl_operation operation,
                          enum acl_resource resource, struct slice name, struct verdict *verdict)
{
    uint32_t group = *place_of(authorizer, resource, name);
    if (group != NONE)
        judge(authorizer, group, subject, operation, verdict);
}

/* By those on every name. */
static void judge_everything(const struct authorizer *authorizer,
                             const struct authorizer_subject *subject, enum acl_operation operation,
                             enum acl_resource resource, struct verdict *verdict)
{
    uint32_t group = authorizer->sections[resource].everything;
    if (group != NONE)
        judge(authorizer, group, subject, operation, verdict);
}

static void judge_prefixes(const struct authorizer *authorizer,
                           const struct authorizer_subject *subject, enum acl_operation operation,
                           enum acl_resource resource, struct slice name, struct verdict *verdict)
{
    const struct section *section = &authorizer->sections[resource];
    uint32_t after = lower_bound(i, section->prefixed, section->end,
                                 slice_compare(authorizer->groups[i].name, name) <= 0);
    uint32_t last = after > section->prefixed ? after - 1 : NONE;
    for (uint32_t at = prefix_from(authorizer, last, name); at != NONE;
         at = authorizer->groups[at].shorter)
        judge(authorizer, at, subject, operation, verdict);
}

static bool is_super(const struct authorizer_subject *subject)
{
    struct slice user;
    for (const char *rest = subject->super_users; super_users_next(&rest, &user);) {
        if (slice_equals(user, subject->principal))
            return true;
    }
    return false;
}

static struct verdict judge_all(const struct authorizer *authorizer,
                                const struct authorizer_subject *subject,
                                enum acl_operation operation, enum acl_resource resource,
                                struct slice name)
{
    struct verdict verdict = {.has_rules = false};
    judge_literal(authorizer, subject, operation, resource, name, &verdict);
    judge_everything(authorizer, subject, operation, resource, &verdict);
    judge_prefixes(authorizer, subject, operation, resource, name, &verdict);
    return verdict;
}

bool authorizer_denies(const struct authorizer *authorizer,
                       const struct authorizer_subject *subject, enum acl_operation operation,
                       enum acl_resource resource, struct slice name)
{
    return !is_super(subject) &&
           judge_all(authorizer, subject, operation, resource, name).denies != NULL;
}

bool authorizer_denies_any_group(const struct authorizer *authorizer)
{
    return authorizer->denies_any_group;
}

struct authorizer_decision authorizer_decide(const struct authorizer *authorizer,
                                             const struct authorizer_subject *subject,
                                             enum acl_operation operation,
                                             enum acl_resource resource, struct slice name)
{
    if (is_super(subject))
        return (struct authorizer_decision){.is_allowed = true, .reason = AUTHORIZER_SUPER_USER};
    struct verdict verdict = judge_all(authorizer, subject, operation, resource, name);
    const struct entry *entry = verdict.denies != NULL ? verdict.denies : verdict.allows;
    if (entry != NULL)
        return (struct authorizer_decision){verdict.denies == NULL, AUTHORIZER_RULE,
                                            &entry->pattern, &entry->rule};
    if (!verdict.has_rules && subject->allows_unruled)
        return (struct authorizer_decision){.is_allowed = true, .reason = AUTHORIZER_UNRULED};
    return (struct authorizer_decision){.reason = AUTHORIZER_NO_MATCH};
}

bool authorizer_allows(const struct authorizer *authorizer,
                       const struct authorizer_subject *subject, enum acl_operation operation,
                       enum acl_resource resource, struct slice name)
{
    return authorizer_decide(authorizer, subject, operation, resource, name).is_allowed;
}

/* Authorizer.authorizeByResourceType: a rule allows it for a pattern, and none denies it for all of
 * that. */
bool authorizer_allows_some(const struct authorizer *authorizer,
                            const struct authorizer_subject *subject, enum acl_operation operation,
                            enum acl_resource resource)
{
    struct verdict everything = {.has_rules = false};
    if (is_super(subject))
        return true;
    judge_everything(authorizer, subject, operation, resource, &everything);
    if (everything.denies != NULL)
        return false;
    if (everything.allows != NULL || (subject->allows_unruled && !everything.has_rules))
        return true;
    const struct section *section = &authorizer->sections[resource];
    for (uint32_t i = section->literal; i < section->end; i++) {
        struct verdict own = {.has_rules = false};
        judge(authorizer, i, subject, operation, &own);
        struct verdict above = {.has_rules = false};
        judge_prefixes(authorizer, subject, operation, resource, authorizer->groups[i].name,
                       &above);
        if (own.allows != NULL && own.denies == NULL && above.denies == NULL)
            return true;
    }
    return false;
}
