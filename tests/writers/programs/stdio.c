/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a payload with C's stdio, or with the system calls of .NET's File.AppendAllText and
 * File.WriteAllText. Usage: stdio stdio|dotnet HOW FILE PAYLOAD. See ../README.md. */
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

static char payload[1 << 20];

static void wait_for_turn(void)
{
    (void)fputs("pause\n", stderr);
    (void)getchar();
}

static bool write_stdio(const char *how, const char *path, size_t size)
{
    FILE *file = stdout;
    if (strcmp(how, "inherited") != 0)
        file = fopen(path, strcmp(how, "replace") == 0 ? "w" : "a");
    if (file == NULL)
        return false;
    wait_for_turn();
    /* Small pieces fill the buffer, as the calls of fprintf(3) do. */
    for (size_t at = 0; at < size; at++)
        if (putc(payload[at], file) == EOF)
            return false;
    if (strcmp(how, "sync") == 0 && (fflush(file) != 0 || fsync(fileno(file)) != 0))
        return false;
    return fclose(file) == 0;
}

/* .NET uses neither O_APPEND nor O_TRUNC, and ignores the results of its locks and its close. */
static bool write_as_dotnet(const char *how, const char *path, size_t size)
{
    struct stat status;
    struct statfs system;
    bool replaces = strcmp(how, "replace") == 0;
    int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (file < 0)
        return false;
    wait_for_turn();
    (void)fstatfs(file, &system);
    (void)flock(file, LOCK_SH | LOCK_NB);
    if ((replaces && ftruncate(file, 0) != 0) || lseek(file, 0, SEEK_CUR) < 0 ||
        (!replaces && fstat(file, &status) != 0))
        return false;
    wait_for_turn();
    for (size_t at = 0; at < size;) {
        ssize_t written =
            pwrite(file, payload + at, size - at, (replaces ? 0 : status.st_size) + (off_t)at);
        if (written < 0)
            return false;
        at += (size_t)written;
    }
    if (strcmp(how, "sync") == 0 && fsync(file) != 0)
        return false;
    (void)flock(file, LOCK_UN);
    (void)close(file);
    return true;
}

int main(int count, char **arguments)
{
    FILE *source = count == 5 ? fopen(arguments[4], "r") : NULL;
    if (source == NULL)
        return 2;
    size_t size = fread(payload, 1, sizeof payload, source);
    (void)fclose(source);
    bool is_stdio = strcmp(arguments[1], "stdio") == 0;
    if ((is_stdio ? write_stdio : write_as_dotnet)(arguments[2], arguments[3], size))
        return 0;
    perror(arguments[3]);
    return 1;
}
