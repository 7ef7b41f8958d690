// SPDX-License-Identifier: Apache-2.0

#ifndef CSQLITE_SHIM_H
#define CSQLITE_SHIM_H

#include <sqlite3.h>

// Swift sees neither macros that are casts nor functions with any number of parameters.

/// Binds a copy of a text in UTF-8, which may have zero bytes in it.
static inline int redlock_sqlite_bind_text(sqlite3_stmt *statement, int place, const char *text, sqlite3_uint64 count) {
    return sqlite3_bind_text64(statement, place, text, count, SQLITE_TRANSIENT, SQLITE_UTF8);
}

/// Binds a copy of bytes; for none, NULL as the place of the bytes would bind NULL.
static inline int redlock_sqlite_bind_blob(sqlite3_stmt *statement, int place, const void *bytes, sqlite3_uint64 size) {
    return size == 0 ? sqlite3_bind_zeroblob(statement, place, 0)
                     : sqlite3_bind_blob64(statement, place, bytes, size, SQLITE_TRANSIENT);
}

/// Has "name" stand for a column alone: by default it is a text where no column has that name.
static inline int redlock_sqlite_refuse_quoted_texts(sqlite3 *database) {
    int code = sqlite3_db_config(database, SQLITE_DBCONFIG_DQS_DML, 0, (int *)0);
    return code == SQLITE_OK ? sqlite3_db_config(database, SQLITE_DBCONFIG_DQS_DDL, 0, (int *)0) : code;
}

#endif
