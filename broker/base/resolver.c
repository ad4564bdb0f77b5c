/* SPDX-License-Identifier: Apache-2.0 */
/* One query to the name servers of resolv.conf(5), if nsswitch.conf(5) uses them. */
#include "base/resolver.h"

#include <netdb.h>
#include <resolv.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* systemd's "resolve" has the same servers behind its address in resolv.conf. */
static bool system_uses_name_servers(void)
{
    static const char separators[] = " \t\n:[]";
    char line[1024], *rest;
    bool uses = true; /* The default. */
    FILE *file = fopen("/etc/nsswitch.conf", "re");
    if (file == NULL)
        return uses;
    while (fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "#")] = '\0';
        const char *word = strtok_r(line, separators, &rest);
        if (word == NULL || strcmp(word, "hosts") != 0)
            continue;
        for (uses = false; !uses && (word = strtok_r(NULL, separators, &rest)) != NULL;)
            uses = strcmp(word, "dns") == 0 || strcmp(word, "resolve") == 0;
    }
    (void)fclose(file);
    return uses;
}

/* Multicast DNS has no server, and denies a name by silence. */
static bool is_multicast(const char *host)
{
    const char *domain = strchr(host, '.');
    return domain != NULL &&
           (strcasecmp(domain, ".local") == 0 || strcasecmp(domain, ".local.") == 0);
}

enum resolver_verdict resolver_ask(const char *host)
{
    struct __res_state state = {0};
    unsigned char answer[NS_PACKETSZ];
    if (is_multicast(host) || !system_uses_name_servers())
        return RESOLVER_DENIES;
    if (res_ninit(&state) != 0)
        return RESOLVER_FAILS;
    bool has_address = res_nsearch(&state, host, ns_c_in, ns_t_a, answer, sizeof answer) >= 0;
    int error = state.res_h_errno;
    res_nclose(&state);
    if (has_address || error == NO_DATA) /* It may have an IPv6 address. */
        return RESOLVER_KNOWS;
    return error == HOST_NOT_FOUND ? RESOLVER_DENIES : RESOLVER_FAILS;
}
