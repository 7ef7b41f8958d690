// SPDX-License-Identifier: Apache-2.0
#ifndef CBUILD_H
#define CBUILD_H

/// The commit that this program was built from, as make told the compiler; empty where it did not.
const char *cbuild_commit(void);

#endif
