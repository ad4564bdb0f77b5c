/* SPDX-License-Identifier: Apache-2.0 */
/* The units are powers of 1024. */
#include "base/size.h"

#include <ctype.h>

bool size_parse(const char *text, int64_t *ret_bytes)
{
    static const char units[] = "KMGT";
    char *end;
    if (*text < '0' || *text > '9')
        return false;
    long long count = strtoll(text, &end, 10);
    const char *unit = *end == '\0' ? NULL : strchr(units, toupper((unsigned char)*end));
    int shift = unit == NULL ? 0 : 10 * (int)(unit - units + 1);
    if (end[unit != NULL] != '\0' || count > (INT64_MAX / 4) >> shift)
        return false;
    *ret_bytes = count << shift;
    return true;
}
