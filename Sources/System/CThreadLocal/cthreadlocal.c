// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#include "cthreadlocal.h"

#ifdef __linux__
#include <dirent.h>
#include <fcntl.h>
#include <link.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

/// An address at a fixed distance from the static thread-local storage of a thread (0 for the caller); 0 if it has exited.
///
/// glibc keeps the list of robust mutexes in the thread's control block, and registers it with the kernel.
static uintptr_t anchor(long thread) {
    uintptr_t head = 0;
    size_t size = 0;
    return syscall(SYS_get_robust_list, thread, &head, &size) == 0 ? head : 0;
}

struct search {
    uintptr_t value;
    const uintptr_t *address;
};

static int search_module(struct dl_phdr_info *module, size_t size, void *context) {
    (void)size;
    struct search *search = context;
    const uintptr_t *words = module->dlpi_tls_data;
    for (int segment = 0; words && segment < module->dlpi_phnum; segment++) {
        const ElfW(Phdr) *header = &module->dlpi_phdr[segment];
        if (header->p_type != PT_TLS || header->p_align < sizeof *words) continue;
        for (size_t index = 0; index < header->p_memsz / sizeof *words; index++) {
            if (words[index] != search->value) continue;
            search->address = &words[index];
            return 1;
        }
    }
    return 0;
}

bool cthreadlocal_find(uintptr_t value, ptrdiff_t *offset) {
    struct search search = {.value = value};
    uintptr_t base = anchor(0);
    if (!base || !dl_iterate_phdr(search_module, &search)) return false;
    *offset = (ptrdiff_t)((uintptr_t)search.address - base);
    return true;
}

/// A thread may exit at any time. The kernel reports an unmapped address as an error, where a load would crash.
static bool read_memory(int memory, uintptr_t address, void *value, ssize_t size) {
    return pread64(memory, value, (size_t)size, (off64_t)address) == size;
}

ptrdiff_t cthreadlocal_collect(struct cthreadlocal_query query, uint32_t *values, ptrdiff_t capacity) {
    int memory = open("/proc/self/mem", O_RDONLY | O_CLOEXEC);
    if (memory < 0) return -1;
    DIR *threads = opendir("/proc/self/task");
    ptrdiff_t count = threads ? 0 : -1;
    for (struct dirent *entry; threads && count < capacity && (entry = readdir(threads));) {
        long thread = atol(entry->d_name);
        uintptr_t base = thread > 0 ? anchor(thread) : 0, key = 0, object = 0;
        if (!base || !read_memory(memory, base + query.key_offset, &key, sizeof key) || key != query.key) continue;
        if (!read_memory(memory, base + query.pointer_offset, &object, sizeof object)) continue;
        if (!read_memory(memory, object + query.field_offset, &values[count], sizeof *values)) values[count] = 0;
        count++;
    }
    if (threads) closedir(threads);
    close(memory);
    return count;
}
#endif
