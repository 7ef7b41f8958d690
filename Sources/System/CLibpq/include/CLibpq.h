// SPDX-License-Identifier: Apache-2.0
#ifndef CLIBPQ_H
#define CLIBPQ_H

// What is used of libpq (https://www.postgresql.org/docs/current/libpq.html), with the names and values of its header
// libpq-fe.h, which version 5 of the library keeps.
//
// It is loaded when it is needed, and not at the start of the program: it brings twenty other libraries along, and a
// host that never talks to PostgreSQL need not have it.

/// Loads libpq. No other function may be called before this one has succeeded.
///
/// Returns NULL, or why it cannot be loaded.
const char *redlock_load_libpq(void);

typedef unsigned int Oid;
typedef struct pg_conn PGconn;
typedef struct pg_result PGresult;
typedef struct pg_cancel PGcancel;
typedef void (*PQnoticeReceiver)(void *argument, const PGresult *result);

typedef enum { CONNECTION_OK, CONNECTION_BAD } ConnStatusType;
typedef enum { PQERRORS_TERSE, PQERRORS_DEFAULT, PQERRORS_VERBOSE } PGVerbosity;
typedef enum { PQTRANS_IDLE, PQTRANS_ACTIVE, PQTRANS_INTRANS, PQTRANS_INERROR } PGTransactionStatusType;
typedef enum {
    PGRES_EMPTY_QUERY,
    PGRES_COMMAND_OK,
    PGRES_TUPLES_OK,
    PGRES_COPY_OUT,
    PGRES_COPY_IN,
    PGRES_BAD_RESPONSE,
    PGRES_NONFATAL_ERROR,
    PGRES_FATAL_ERROR,
    PGRES_COPY_BOTH,
    PGRES_SINGLE_TUPLE,
    PGRES_PIPELINE_SYNC,
    PGRES_PIPELINE_ABORTED
} ExecStatusType;

/// Fields of an error or a notice: PG_DIAG_SQLSTATE, PG_DIAG_MESSAGE_PRIMARY and PG_DIAG_SOURCE_FUNCTION.
static const int redlock_diagnostic_sqlstate = 'C';
static const int redlock_diagnostic_message = 'M';
static const int redlock_diagnostic_source_function = 'R';

typedef struct pgNotify {
    char *relname;
    int be_pid;
    char *extra;
    struct pgNotify *next;
} PGnotify;

typedef struct {
    char *keyword;
    char *envvar;
    char *compiled;
    char *val;
    char *label;
    char *dispchar;
    int dispsize;
} PQconninfoOption;

/// The functions: what each returns, its name, its parameters, and these as they are passed on.
#define LIBPQ_FUNCTIONS(FUNCTION)                                                                                      \
    FUNCTION(PGconn *, PQconnectdbParams, (const char *const *keywords, const char *const *values, int expand),        \
             (keywords, values, expand))                                                                               \
    FUNCTION(void, PQreset, (PGconn *connection), (connection))                                                        \
    FUNCTION(PGVerbosity, PQsetErrorVerbosity, (PGconn *connection, PGVerbosity level), (connection, level))           \
    FUNCTION(void, PQfinish, (PGconn *connection), (connection))                                                       \
    FUNCTION(PQconninfoOption *, PQconninfoParse, (const char *text, char **error), (text, error))                     \
    FUNCTION(void, PQconninfoFree, (PQconninfoOption *options), (options))                                             \
    FUNCTION(char *, PQhost, (const PGconn *connection), (connection))                                                 \
    FUNCTION(char *, PQport, (const PGconn *connection), (connection))                                                 \
    FUNCTION(int, PQsocket, (const PGconn *connection), (connection))                                                  \
    FUNCTION(ConnStatusType, PQstatus, (const PGconn *connection), (connection))                                       \
    FUNCTION(PGTransactionStatusType, PQtransactionStatus, (const PGconn *connection), (connection))                   \
    FUNCTION(char *, PQerrorMessage, (const PGconn *connection), (connection))                                         \
    FUNCTION(PQnoticeReceiver, PQsetNoticeReceiver, (PGconn *connection, PQnoticeReceiver receiver, void *argument),   \
             (connection, receiver, argument))                                                                         \
    FUNCTION(PGcancel *, PQgetCancel, (PGconn *connection), (connection))                                              \
    FUNCTION(int, PQcancel, (PGcancel *cancel, char *error, int size), (cancel, error, size))                          \
    FUNCTION(void, PQfreeCancel, (PGcancel *cancel), (cancel))                                                         \
    FUNCTION(int, PQlibVersion, (void), ())                                                                            \
    FUNCTION(int, PQbackendPID, (const PGconn *connection), (connection))                                              \
    FUNCTION(int, PQserverVersion, (const PGconn *connection), (connection))                                           \
    FUNCTION(int, PQsetnonblocking, (PGconn *connection, int value), (connection, value))                              \
    FUNCTION(int, PQflush, (PGconn *connection), (connection))                                                         \
    FUNCTION(int, PQconsumeInput, (PGconn *connection), (connection))                                                  \
    FUNCTION(int, PQisBusy, (PGconn *connection), (connection))                                                        \
    FUNCTION(PGnotify *, PQnotifies, (PGconn *connection), (connection))                                               \
    FUNCTION(int, PQsendQuery, (PGconn *connection, const char *query), (connection, query))                           \
    FUNCTION(int, PQsendQueryParams,                                                                                   \
             (PGconn *connection, const char *query, int count, const Oid *types, const char *const *values,           \
              const int *lengths, const int *formats, int answer_format),                                              \
             (connection, query, count, types, values, lengths, formats, answer_format))                               \
    FUNCTION(int, PQsendPrepare,                                                                                       \
             (PGconn *connection, const char *name, const char *query, int count, const Oid *types),                   \
             (connection, name, query, count, types))                                                                  \
    FUNCTION(int, PQsendQueryPrepared,                                                                                 \
             (PGconn *connection, const char *name, int count, const char *const *values, const int *lengths,          \
              const int *formats, int answer_format),                                                                  \
             (connection, name, count, values, lengths, formats, answer_format))                                       \
    FUNCTION(PGresult *, PQgetResult, (PGconn *connection), (connection))                                              \
    FUNCTION(ExecStatusType, PQresultStatus, (const PGresult *result), (result))                                       \
    FUNCTION(char *, PQresultErrorField, (const PGresult *result, int field), (result, field))                         \
    FUNCTION(char *, PQcmdStatus, (PGresult *result), (result))                                                        \
    FUNCTION(char *, PQcmdTuples, (PGresult *result), (result))                                                        \
    FUNCTION(int, PQntuples, (const PGresult *result), (result))                                                       \
    FUNCTION(int, PQnfields, (const PGresult *result), (result))                                                       \
    FUNCTION(char *, PQfname, (const PGresult *result, int column), (result, column))                                  \
    FUNCTION(Oid, PQftype, (const PGresult *result, int column), (result, column))                                     \
    FUNCTION(int, PQgetisnull, (const PGresult *result, int row, int column), (result, row, column))                   \
    FUNCTION(char *, PQgetvalue, (const PGresult *result, int row, int column), (result, row, column))                 \
    FUNCTION(void, PQclear, (PGresult *result), (result))                                                              \
    FUNCTION(void, PQfreemem, (void *memory), (memory))

/// The functions of libpq 14 and later: check PQlibVersion before you call them.
#define LIBPQ_14_FUNCTIONS(FUNCTION)                                                                                   \
    FUNCTION(int, PQenterPipelineMode, (PGconn *connection), (connection))                                             \
    FUNCTION(int, PQpipelineSync, (PGconn *connection), (connection))                                                  \
    FUNCTION(int, PQexitPipelineMode, (PGconn *connection), (connection))

// Their symbols have names of their own, so that a program can be linked with libpq as well.
#define DECLARE(result, name, parameters, arguments) result name parameters __asm__("redlock_" #name);
LIBPQ_FUNCTIONS(DECLARE)
LIBPQ_14_FUNCTIONS(DECLARE)
#undef DECLARE

#endif
