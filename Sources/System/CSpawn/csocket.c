// SPDX-License-Identifier: Apache-2.0
#if defined(__linux__)
#define _GNU_SOURCE
#endif

#include "csocket.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#if defined(__linux__)

static int with_timeout(int descriptor) {
    struct timeval timeout = {.tv_sec = 2};
    if (descriptor < 0) return -1;
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    return descriptor;
}

static int open_socket(const char *name, int listens) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = strnlen(name, sizeof address.sun_path - 1);
    memcpy(address.sun_path + 1, name, length);
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + length);
    int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -1;
    int failed = listens ? bind(descriptor, (struct sockaddr *)&address, size) || listen(descriptor, 8)
                         : connect(with_timeout(descriptor), (struct sockaddr *)&address, size);
    if (!failed) return descriptor;
    int error = errno;
    close(descriptor);
    return errno = error, -1;
}

int csocket_listen(const char *name) { return open_socket(name, 1); }
int csocket_connect(const char *name) { return open_socket(name, 0); }
int csocket_accept(int listener) { return with_timeout(accept4(listener, NULL, NULL, SOCK_CLOEXEC)); }

#else

int csocket_listen(const char *name) { return (void)name, errno = ENOTSUP, -1; }
int csocket_connect(const char *name) { return (void)name, errno = ENOTSUP, -1; }
int csocket_accept(int listener) { return (void)listener, errno = ENOTSUP, -1; }

#endif
