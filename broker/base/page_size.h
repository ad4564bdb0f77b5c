/* SPDX-License-Identifier: Apache-2.0 */
/* The sizes of the kernel's pages. ARM64 has pages of 4, 16 or 64 KiB. */
#ifndef BROKER_BASE_PAGE_SIZE_H
#define BROKER_BASE_PAGE_SIZE_H

#include <unistd.h>

static inline size_t page_bytes(void)
{
    return (size_t)getpagesize();
}

/* 2, 32 or 512 MiB. No folio of the page cache crosses a multiple of this size. */
static inline size_t huge_page_bytes(void)
{
    return page_bytes() * (page_bytes() / sizeof(void *));
}

#endif
