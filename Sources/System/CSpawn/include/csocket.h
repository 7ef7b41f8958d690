// SPDX-License-Identifier: Apache-2.0
#ifndef CSOCKET_H
#define CSOCKET_H

// Stream sockets in Linux's abstract namespace, whose names vanish with their process.
// Each function returns a close-on-exec descriptor, or -1 with errno set.

int csocket_listen(const char *name);

/// Reads on the returned socket time out after two seconds, as do those of `csocket_connect`.
int csocket_accept(int listener);

int csocket_connect(const char *name);

#endif
