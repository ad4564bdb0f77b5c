/* SPDX-License-Identifier: Apache-2.0 */
/* Marks each function that a program enters, for tests/untested.py. It is linked into programs that
 * were compiled with -finstrument-functions.
 *
 * The marks are a shared mapping of MARKS_DIRECTORY/BUILD_ID, with a byte for each address. So they
 * survive kill -9 and the node's confinement, which gcov's counters do not. A program that cannot
 * open the file, as in a container, marks nothing. */
#include <fcntl.h>
#include <link.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#ifndef MARKS_DIRECTORY
#define MARKS_DIRECTORY "marks"
#endif

enum { NOTE_NAME_BYTES = 4, ID_BYTES_MAX = 32 };

static volatile unsigned char *marks;
static uintptr_t base, size;

static void id_read(const unsigned char *at, const unsigned char *end, char *ret_id)
{
    for (ElfW(Nhdr) note; at + sizeof note <= end;) {
        memcpy(&note, at, sizeof note);
        at += sizeof note + ((note.n_namesz + 3) & ~3U);
        if (note.n_type == NT_GNU_BUILD_ID && note.n_namesz == NOTE_NAME_BYTES)
            for (size_t i = 0; i < note.n_descsz && i < ID_BYTES_MAX; i++)
                (void)snprintf(ret_id + 2 * i, 3, "%02x", at[i]);
        at += (note.n_descsz + 3) & ~3U;
    }
}

/* The first object is the program. */
static int program_read(struct dl_phdr_info *program, size_t info_size, void *ret_id)
{
    (void)info_size;
    base = program->dlpi_addr;
    for (int i = 0; i < program->dlpi_phnum; i++) {
        const ElfW(Phdr) *part = &program->dlpi_phdr[i];
        // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers.
        const unsigned char *bytes = (const unsigned char *)(base + part->p_vaddr);
        if (part->p_type == PT_LOAD && (part->p_flags & PF_X) != 0)
            size = part->p_vaddr + part->p_memsz;
        if (part->p_type == PT_NOTE)
            id_read(bytes, bytes + part->p_memsz, ret_id);
    }
    return 1;
}

__attribute__((constructor)) static void marks_open(void)
{
    char id[2 * ID_BYTES_MAX + 1] = "", path[sizeof MARKS_DIRECTORY + sizeof id];
    (void)dl_iterate_phdr(program_read, id);
    (void)snprintf(path, sizeof path, "%s/%s", MARKS_DIRECTORY, id);
    int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    if (file < 0)
        return;
    (void)fchmod(file, 0666); /* Tests run the program as other users too. */
    void *mapped = MAP_FAILED;
    if (ftruncate(file, (off_t)size) == 0)
        mapped = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    marks = mapped == MAP_FAILED ? NULL : mapped;
    (void)close(file);
}

void function_entered(void *function, void *caller) __asm__("__cyg_profile_func_enter");

void function_entered(void *function, void *caller)
{
    uintptr_t address = (uintptr_t)function - base;
    (void)caller;
    if (marks != NULL && address < size && marks[address] == 0)
        marks[address] = 1;
}
