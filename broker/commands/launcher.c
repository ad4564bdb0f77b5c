/* SPDX-License-Identifier: Apache-2.0 */
/* Starts a program of the archive with the archive's own C library, wherever it was unpacked.
 *
 *   bin/NAME -- exec --> lib/names/NAME -- loads --> libexec/NAME and lib/
 *   this launcher        a link to bin/.loader
 *
 * The kernel names the process after the link, so ps and pgrep show NAME. /proc/self/exe is the
 * loader in bin/, so a program finds the launchers of the others beside itself. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static _Noreturn void refuse(const char *subject, const char *reason)
{
    (void)fprintf(stderr, "topicfs: %s: %s\n", subject, reason);
    exit(127);
}

static char *join(const char *first, const char *second, const char *third)
{
    char *joined;
    if (asprintf(&joined, "%s%s%s", first, second, third) < 0)
        refuse(first, "out of memory");
    return joined;
}

static void variable_set(const char *name, const char *value)
{
    if (setenv(name, value, 1) != 0)
        refuse(name, strerror(errno));
}

/* Debian's OpenSSL and libcurl look only where Debian keeps the certificate authorities. */
static void authorities_choose(const char *top)
{
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch, Alpine */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL, Fedora */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* Their older releases */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",                                 /* A minimal Alpine */
    };
    if (getenv("SSL_CERT_FILE") != NULL || getenv("SSL_CERT_DIR") != NULL)
        return;
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (access(files[i], F_OK) == 0) {
            variable_set("SSL_CERT_FILE", files[i]);
            return;
        }
    }
    char *own = join(top, "/share/", "ca-certificates.crt");
    variable_set("SSL_CERT_FILE", own);
    free(own);
}

/* The system's time zones come first, because they get updates. */
static void zones_choose(const char *top)
{
    if (getenv("TZDIR") != NULL || access("/usr/share/zoneinfo/Europe", F_OK) == 0)
        return;
    char *own = join(top, "/share/", "zoneinfo");
    variable_set("TZDIR", own);
    free(own);
}

/* The modules of iconv(3) fit only the archive's C library. Other commands start programs of the
 * host, which must not inherit the variable. */
static void encodings_choose(const char *top, const char *command)
{
    if (strcmp(command, "load") != 0)
        return;
    char *own = join(top, "/lib/", "gconv");
    variable_set("GCONV_PATH", own);
    free(own);
}

/* Returns the launcher's name, and writes the top directory of the archive. */
static const char *archive_find(char ret_top[PATH_MAX])
{
    ssize_t size = readlink("/proc/self/exe", ret_top, PATH_MAX - 1);
    if (size <= 0)
        refuse("/proc/self/exe", "cannot be read: mount /proc");
    ret_top[size] = '\0';
    char *name = strrchr(ret_top, '/');
    char *folder = name == NULL ? NULL : memrchr(ret_top, '/', (size_t)(name - ret_top));
    if (folder == NULL)
        refuse(ret_top, "was copied out of its archive: make a symbolic link instead");
    *folder = '\0';
    if (strpbrk(ret_top, ":;") != NULL)
        refuse(ret_top, "a search path cannot hold ':' or ';': rename the directory");
    return name + 1;
}

int main(int argc, char **argv)
{
    char top[PATH_MAX], library_flag[] = "--library-path", name_flag[] = "--argv0";
    const char *name = archive_find(top);
    char *program = join(top, "/libexec/", name);
    if (access(program, F_OK) != 0)
        refuse(program, "is missing: keep the archive whole, and link to its programs");
    authorities_choose(top);
    zones_choose(top);
    encodings_choose(top, argc > 1 ? argv[1] : "");

    char *loader = join(top, "/lib/names/", name);
    char *const first[] = {argv[0],   library_flag, join(top, "/", "lib"),
                           name_flag, argv[0],      program};
    const size_t first_count = sizeof first / sizeof first[0];
    char **arguments = calloc(first_count + (size_t)argc, sizeof *arguments);
    if (arguments == NULL)
        refuse(name, "out of memory");
    memcpy(arguments, first, sizeof first);
    memcpy(arguments + first_count, argv + 1, (size_t)argc * sizeof *arguments);
    (void)execv(loader, arguments);
    refuse(loader, strerror(errno));
}
