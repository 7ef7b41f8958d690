// SPDX-License-Identifier: Apache-2.0
#include "CLibpq.h"

#include <dlfcn.h>
#include <stddef.h>

static const char *const places[] = {
#if defined(__APPLE__)
    "libpq.5.dylib",
    // Homebrew keeps it where no program looks by itself.
    "/opt/homebrew/opt/libpq/lib/libpq.5.dylib",
    "/usr/local/opt/libpq/lib/libpq.5.dylib",
#else
    "libpq.so.5",
#endif
};

/// The functions of the library, once it is loaded.
static struct {
#define MEMBER(result, name, parameters, arguments) result(*name) parameters;
    LIBPQ_FUNCTIONS(MEMBER)
    LIBPQ_14_FUNCTIONS(MEMBER)
} libpq;

const char *redlock_load_libpq(void) {
    void *library = NULL;
    for (size_t i = 0; library == NULL && i < sizeof places / sizeof *places; i++) {
        library = dlopen(places[i], RTLD_NOW | RTLD_LOCAL);
    }
    if (library == NULL) {
        return dlerror();
    }
#define FIND(result, name, parameters, arguments)                                                                      \
    if ((*(void **)&libpq.name = dlsym(library, #name)) == NULL) {                                                     \
        return dlerror();                                                                                              \
    }
    LIBPQ_FUNCTIONS(FIND)
    if (libpq.PQlibVersion() >= 140000) {
        LIBPQ_14_FUNCTIONS(FIND)
    }
    return NULL;
}

#define PASS_ON(result, name, parameters, arguments)                                                                   \
    result name parameters {                                                                                           \
        return libpq.name arguments;                                                                                   \
    }
LIBPQ_FUNCTIONS(PASS_ON)
LIBPQ_14_FUNCTIONS(PASS_ON)
