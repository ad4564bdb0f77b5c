/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the name of a partition's directory. */
#include "log/partition_name.h"

bool partition_name_parse(const char *name, char ret_topic[PARTITION_TOPIC_BYTES],
                          int32_t *ret_partition)
{
    const char *dash = strrchr(name, '-');
    if (dash == NULL || dash == name || dash - name > TOPIC_NAME_BYTES_MAX)
        return false;
    const char *digits = dash + 1;
    size_t count = strspn(digits, "0123456789");
    if (count == 0 || count > 10 || digits[count] != '\0' || (digits[0] == '0' && count > 1))
        return false;
    int64_t number = 0;
    for (size_t i = 0; i < count; i++)
        number = number * 10 + (digits[i] - '0');
    if (number > INT32_MAX)
        return false;
    size_t length = (size_t)(dash - name);
    for (size_t i = 0; i < length; i++) { /* '@': "orders@ID", beside a deleted topic's "orders". */
        if (strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@", name[i]) ==
            NULL)
            return false;
    }
    memcpy(ret_topic, name, length);
    ret_topic[length] = '\0';
    *ret_partition = (int32_t)number;
    return true;
}
