/* SPDX-License-Identifier: Apache-2.0 */
/* Lets several processes append to one file, each through its own descriptor; prints one line of
 * JSON with the number of lines that each has written.
 *
 *   drive_writers FILE WRITERS MILLISECONDS BYTES
 *
 * A line has its writer's number in four digits, a space, its own number in nine, and then x's. */
#include "histogram.h"
#include "measure.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { WRITERS_MAX = 256, LINE_BYTES_MIN = 16, LINE_BYTES_MAX = 4096 };

struct writer {
    uint64_t began_ns, ended_ns;
    struct histogram latencies;
};

/* It lies in memory that all processes share. */
struct run {
    const char *path;
    uint64_t duration_ns;
    size_t line_bytes;
    pthread_barrier_t all_are_open;
    struct writer writers[WRITERS_MAX];
};

static void write_lines(struct run *run, unsigned number)
{
    struct writer *writer = &run->writers[number];
    char line[LINE_BYTES_MAX];
    int fd = open(run->path, O_WRONLY | O_APPEND | O_CLOEXEC);
    /* A writer whose open has failed must still let the others go. */
    (void)pthread_barrier_wait(&run->all_are_open);
    if (fd < 0)
        fail("open %s", run->path);
    memset(line, 'x', run->line_bytes);
    line[run->line_bytes - 1] = '\n';
    writer->began_ns = measure_now_ns();
    do {
        int length = snprintf(line, sizeof line, "%04u %09lu", number,
                              (unsigned long)writer->latencies.count);
        line[length] = 'x';
        uint64_t before_ns = measure_now_ns();
        if (write(fd, line, run->line_bytes) != (ssize_t)run->line_bytes)
            fail("write %s", run->path);
        writer->ended_ns = measure_now_ns();
        histogram_add(&writer->latencies, writer->ended_ns - before_ns);
    } while (writer->ended_ns - writer->began_ns < run->duration_ns);
    if (close(fd) != 0)
        fail("close %s", run->path);
}

static void run_writers(struct run *run, unsigned count)
{
    pthread_barrierattr_t between_processes;
    if (pthread_barrierattr_init(&between_processes) != 0 ||
        pthread_barrierattr_setpshared(&between_processes, PTHREAD_PROCESS_SHARED) != 0 ||
        pthread_barrier_init(&run->all_are_open, &between_processes, count) != 0)
        fail("no barrier");
    for (unsigned number = 0; number < count; number++) {
        pid_t child = fork();
        if (child < 0)
            fail("fork");
        if (child == 0) {
            write_lines(run, number);
            _exit(0);
        }
    }
    for (unsigned number = 0; number < count; number++) {
        int status;
        if (wait(&status) < 0 || status != 0)
            fail("a writer has failed");
    }
}

static void print_result(const struct run *run, unsigned count)
{
    static struct histogram latencies;
    uint64_t began_ns = UINT64_MAX, ended_ns = 0;
    printf("{\"lines\": [");
    for (unsigned number = 0; number < count; number++) {
        const struct writer *writer = &run->writers[number];
        printf("%s%lu", number > 0 ? ", " : "", (unsigned long)writer->latencies.count);
        histogram_merge(&latencies, &writer->latencies);
        began_ns = writer->began_ns < began_ns ? writer->began_ns : began_ns;
        ended_ns = writer->ended_ns > ended_ns ? writer->ended_ns : ended_ns;
    }
    printf("], \"seconds\": %.6f, ", (double)(ended_ns - began_ns) / 1e9);
    histogram_print_ms(&latencies);
    printf("}\n");
}

int main(int argc, char **argv)
{
    if (argc != 5)
        fail("usage: drive_writers FILE WRITERS MILLISECONDS BYTES");
    long count = measure_number(argv[2]), line_bytes = measure_number(argv[4]);
    if (count < 1 || count > WRITERS_MAX)
        fail("1 to %d writers are wanted", WRITERS_MAX);
    if (line_bytes < LINE_BYTES_MIN || line_bytes > LINE_BYTES_MAX)
        fail("lines of %d to %d bytes are wanted", LINE_BYTES_MIN, LINE_BYTES_MAX);
    struct run *run =
        mmap(NULL, sizeof *run, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (run == MAP_FAILED)
        fail("shared memory");
    run->path = argv[1];
    run->duration_ns = (uint64_t)measure_number(argv[3]) * 1000000;
    run->line_bytes = (size_t)line_bytes;
    run_writers(run, (unsigned)count);
    print_result(run, (unsigned)count);
    return 0;
}
