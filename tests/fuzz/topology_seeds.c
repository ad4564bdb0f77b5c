/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the first inputs of topology_fuzz into the directory that is its argument. */
#include "group/streams/topology.h"
#include "group/topology_text.h"

#include <stdio.h>

static const char *const texts[] = {
    "0 <a >r; 1 ~r $s",
    "0 <a >x; 1 <b >y; 2 ~x ~y:3 $s =r0r1",
    "0 <a <b $a =s0s1",
    "0 <a ~y >x =s0r0; 1 <b ~x >y >z =s0r0; 2 ~z",
};

int main(int count, char **arguments)
{
    for (size_t i = 0; count == 2 && i < sizeof texts / sizeof texts[0]; i++) {
        struct arena arena;
        struct slice bytes;
        char reason[TOPOLOGY_REASON_BYTES], path[4096];
        arena_init(&arena, 1 << 20);
        if (topology_encode(topology_from_text(&arena, texts[i]), &arena, &bytes, reason) !=
            ERROR_NONE)
            return 1;
        (void)snprintf(path, sizeof path, "%s/topology-%zu", arguments[1], i);
        FILE *file = fopen(path, "wb");
        if (file == NULL)
            return 1;
        bool written = fputs("\3\3\2\3", file) >= 0 && fwrite(bytes.data, bytes.size, 1, file) == 1;
        if (fclose(file) != 0 || !written)
            return 1;
        arena_done(&arena);
    }
    return count == 2 ? 0 : 2;
}
