// SPDX-License-Identifier: Apache-2.0
#ifndef CTHREADLOCAL_H
#define CTHREADLOCAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Reads the thread-local variables of other threads of this process, without interrupting them. Linux only.

/// Finds the first thread-local word of the calling thread that has the value. The offset is valid for every thread.
bool cthreadlocal_find(uintptr_t value, ptrdiff_t *offset);

/// Reads the word at `offset` in up to `capacity` threads whose word at `key_offset` is `key`.
///
/// Returns the number of values, or -1 if the system does not permit the access.
ptrdiff_t cthreadlocal_collect(ptrdiff_t offset, ptrdiff_t key_offset, uintptr_t key, uintptr_t *values, ptrdiff_t capacity);

#endif
