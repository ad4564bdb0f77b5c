/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the lines of the principals file, and searches them. */
#include "fs/tree/mappings.h"

#include "base/memory.h"
#include "base/typed_text.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct mapping {
    bool is_group;
    uint32_t id;
    struct principal *principal;
};

struct principal *principal_get(struct list *all, const char *name, size_t size)
{
    list_each(struct principal, principal, all, link)
        if (strlen(principal->name) == size && memcmp(principal->name, name, size) == 0)
            return principal;
    struct principal *principal = memory_allocate(sizeof *principal + size + 1);
    if (principal == NULL)
        return NULL;
    principal->errors = (struct error_list){.is_private = true};
    memcpy(principal->name, name, size);
    list_push(all, &principal->link);
    return principal;
}

static int compare_mappings(const void *left, const void *right)
{
    const struct mapping *a = left, *b = right;
    if (a->is_group != b->is_group)
        return a->is_group ? 1 : -1;
    return (a->id > b->id) - (a->id < b->id);
}

static struct principal *mappings_find(const struct mappings *mappings, bool is_group, uint32_t id)
{
    struct mapping wanted = {.is_group = is_group, .id = id};
    const struct mapping *found = mappings->count == 0
                                      ? NULL
                                      : bsearch(&wanted, mappings->each, mappings->count,
                                                sizeof *mappings->each, compare_mappings);
    return found == NULL ? NULL : found->principal;
}

struct principal *mappings_match(const struct mappings *mappings, uid_t uid, const gid_t *groups,
                                 size_t group_count)
{
    struct principal *found = mappings_find(mappings, false, uid);
    for (size_t i = 0; i < group_count && found == NULL; i++)
        found = mappings_find(mappings, true, groups[i]);
    return found;
}

bool mappings_group_of(const struct mappings *mappings, const struct principal *principal,
                       gid_t *ret_group)
{
    for (size_t i = 0; i < mappings->count; i++) {
        if (mappings->each[i].is_group && mappings->each[i].principal == principal) {
            *ret_group = mappings->each[i].id;
            return true;
        }
    }
    return false;
}

bool mappings_id_parse(struct slice word, uint32_t *ret_id)
{
    uint64_t id = 0;
    for (size_t i = 0; i < word.size && id < UINT32_MAX; i++) {
        if (word.data[i] < '0' || word.data[i] > '9')
            return false;
        id = id * 10 + (uint64_t)(word.data[i] - '0');
    }
    *ret_id = (uint32_t)id;
    return word.size > 0 && id < UINT32_MAX;
}

static bool has_part(struct slice text, const char *part)
{
    return text.size > 0 && memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* Release 0.1 took the rest of a line as the principal, without comments or escapes, and so did the
 * later releases on its data directories. They read a line's escapes only if it had one of these.
 */
static const char *earlier_meaning_problem(struct slice rest, struct slice name)
{
    static const char *const escapes[] = {"\\x0d", "\\x23", "\\x2c", "\\x2f", "\\x3b", "\\x5c"};
    if (name.size != rest.size)
        return "release 0.1 read the comment as a part of the principal: put it on a line of its "
               "own, or write \\x23 for the #";
    for (size_t i = 0; i < sizeof escapes / sizeof escapes[0]; i++)
        if (has_part(rest, escapes[i]))
            return NULL;
    return has_part(rest, "\\x") ? "release 0.1 read no escapes: write the character itself, or "
                                   "\\x5c for the backslash"
                                 : NULL;
}

/* "uid 1000 User:billing"; NULL: it is one, else what is wrong. */
static const char *line_parse(struct principals_file file, struct list *all, struct slice line,
                              struct mapping *ret_mapping)
{
    static const char no_principal[] = "no principal stands at its end, such as User:ann";
    uint8_t bytes[PRINCIPAL_NAME_BYTES - 1];
    struct slice kind = typed_word(&line);
    ret_mapping->is_group = slice_equals_text(kind, "gid");
    if (!ret_mapping->is_group && !slice_equals_text(kind, "uid"))
        return "it begins neither with uid nor with gid";
    if (!mappings_id_parse(typed_word(&line), &ret_mapping->id))
        return "no number stands behind uid or gid";
    struct slice name;
    const char *problem = typed_principal(line, &name);
    if (problem == NULL)
        problem = typed_principal_doubt(name);
    if (problem == NULL && file.earlier_data)
        problem = earlier_meaning_problem(line, name);
    if (problem != NULL)
        return problem;
    if (!typed_unescape(name, bytes, sizeof bytes, &name))
        return no_principal;
    if (name.size <= strlen(PRINCIPAL_PREFIX) || name.size > sizeof bytes ||
        memcmp(name.data, PRINCIPAL_PREFIX, strlen(PRINCIPAL_PREFIX)) != 0 ||
        memchr(name.data, '\0', name.size) != NULL)
        return no_principal;
    ret_mapping->principal = principal_get(all, (const char *)name.data, name.size);
    return ret_mapping->principal == NULL ? error_text(ERROR_OUT_OF_MEMORY) : NULL;
}

enum error mappings_parse(struct principals_file file, struct slice text, struct list *all,
                          struct mappings *ret_mappings, struct failure *failure)
{
    size_t lines = 1;
    for (size_t i = 0; i < text.size; i++)
        lines += text.data[i] == '\n';
    *ret_mappings = (struct mappings){memory_allocate_array(lines, sizeof(struct mapping)), 0, 0};
    if (ret_mappings->each == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "read %s", file.path);
    struct slice line;
    const char *wrong = NULL;
    struct typed_text reader = typed_text_start(text, TYPED_SETTINGS);
    while (wrong == NULL && typed_text_next(&reader, &line)) {
        line = typed_trim(line);
        if (line.size == 0 || line.data[0] == '#')
            continue;
        struct mapping *mapping = &ret_mappings->each[ret_mappings->count++];
        wrong = line_parse(file, all, line, mapping);
        ret_mappings->group_count += mapping->is_group;
    }
    if (wrong != NULL || reader.problem != NULL) {
        memory_free(ret_mappings->each);
        *ret_mappings = (struct mappings){0};
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s, line %u: %s", file.path,
                               reader.line, wrong != NULL ? wrong : reader.problem);
    }
    if (ret_mappings->count > 0)
        qsort(ret_mappings->each, ret_mappings->count, sizeof(struct mapping), compare_mappings);
    return ERROR_NONE;
}

/* A node runs on a full disk too. Its next start then makes the mark. */
void mappings_mark(const char *path, bool maps_users)
{
    if (path[0] == '\0')
        return;
    if (!maps_users) {
        (void)unlink(path);
        return;
    }
    int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file >= 0)
        (void)close(file);
}
