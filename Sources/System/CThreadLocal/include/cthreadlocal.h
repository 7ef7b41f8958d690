// SPDX-License-Identifier: Apache-2.0
#ifndef CTHREADLOCAL_H
#define CTHREADLOCAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Reads the thread-local variables of other threads of this process, without interrupting them. Linux only.

/// Finds the first thread-local word of the calling thread that has the value. The offset is valid for every thread.
bool cthreadlocal_find(uintptr_t value, ptrdiff_t *offset);

struct cthreadlocal_query {
    /// Selects the threads whose variable at `key_offset` is `key`.
    ptrdiff_t key_offset;
    uintptr_t key;
    /// A thread-local pointer, and a field of the object that it points to.
    ptrdiff_t pointer_offset, field_offset;
};

/// Reads the field in up to `capacity` threads; its value is 0 where the pointer is invalid.
///
/// Returns the number of values, or -1 if the system does not permit the access.
ptrdiff_t cthreadlocal_collect(struct cthreadlocal_query query, uint32_t *values, ptrdiff_t capacity);

#endif
