// SPDX-License-Identifier: Apache-2.0
#include "build.h"

// Here and not in Swift, which takes no text from a build: so a new commit compiles this file alone.
#ifndef REDLOCK_COMMIT
#define REDLOCK_COMMIT ""
#endif

const char *cbuild_commit(void) {
    return REDLOCK_COMMIT;
}
