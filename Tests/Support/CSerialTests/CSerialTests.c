// SPDX-License-Identifier: Apache-2.0
#include <stdlib.h>

// Makes a plain `swift test` serial, which a manifest cannot request. Swift Testing would otherwise start hundreds of servers at
// once, and tests of deadlines would fail.
__attribute__((constructor)) static void run_tests_serially(void) {
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0);
}
