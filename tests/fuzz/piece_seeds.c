/* SPDX-License-Identifier: Apache-2.0 */
/* Writes inputs for piece_fuzz into the directory named by its argument: pieces of a log with
 * transactions and several leader epochs. */
#include "log/tier_fixture.h"

#include <stdio.h>

int main(int argc, char **argv)
{
    if (argc != 2)
        return 2;
    struct twins *twins = twins_new(1);
    twins_append(twins, 40);
    twins_settle(twins);
    for (uint32_t i = 0; twins_cut(twins, twins->plain.log, 1000); i++) {
        char path[4096];
        uint8_t description[LOG_PIECE_BYTES];
        struct slice payload = twins_payload(twins, i);
        log_piece_encode(&twins->pieces[i], description);
        (void)snprintf(path, sizeof path, "%s/piece-%u", argv[1], i);
        FILE *file = fopen(path, "wb");
        if (file == NULL || fwrite(description, sizeof description, 1, file) != 1 ||
            fwrite(payload.data, payload.size, 1, file) != 1 || fclose(file) != 0) {
            perror(path);
            return 1;
        }
    }
    twins_free(twins);
    return 0;
}
