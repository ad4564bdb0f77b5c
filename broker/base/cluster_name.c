/* SPDX-License-Identifier: Apache-2.0 */
/* Checks, shows and compares the names of clusters. */
#include "base/cluster_name.h"

bool cluster_name_read(struct slice text, struct cluster_name *ret_name)
{
    struct cluster_name name = {0};
    if (text.size >= sizeof name.text)
        return false;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if (byte < ' ' || byte > '~' || byte == '"' || byte == '\\')
            return false;
        name.text[i] = (char)byte;
    }
    *ret_name = name;
    return true;
}

struct cluster_name cluster_name_shown(const struct cluster_name *name, const struct uuid *id)
{
    struct cluster_name shown = *name;
    if (shown.text[0] == '\0')
        uuid_to_text(id, shown.text);
    return shown;
}

bool cluster_name_fits(const struct cluster_name *wanted, const struct cluster_name *name,
                       const struct uuid *id)
{
    struct cluster_name shown = cluster_name_shown(name, id);
    return wanted->text[0] == '\0' || strcmp(wanted->text, shown.text) == 0;
}
