// SPDX-License-Identifier: Apache-2.0

#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif

#include "internal.h"

#if defined(__linux__)

#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/// The descriptors that the spawner receives for each guardian.
enum { CHANNEL, REPORT, INPUT, OUTPUT, ERROR, DESCRIPTOR_COUNT };

union descriptor_message {
    struct cmsghdr header;
    char space[CMSG_SPACE(DESCRIPTOR_COUNT * sizeof(int))];
};

/// What a guardian reads first. The groups follow, and then the strings: the program, the working directory if there is
/// one, the arguments and the environment. Of the pointers in it, only whether they are NULL has a meaning.
struct packed_request {
    struct cspawn_request request;
    struct cinheritance inheritance;
    size_t argument_count, variable_count, body_size;
};

// MARK: In the spawner and its guardians. They have one thread, and fork has made malloc usable.

static void *receive_bytes(int channel, size_t size) {
    char *bytes = malloc(size);
    for (size_t done = 0; done < size;) {
        ssize_t count = bytes == NULL ? 0 : recv(channel, bytes + done, size - done, 0);
        if (count == 0 || (count < 0 && errno != EINTR)) _exit(127);
        if (count > 0) done += (size_t)count;
    }
    return bytes;
}

/// Lists the next strings of a body, and advances past them.
static char **unpack_strings(char **body, size_t count) {
    char **strings = calloc(count + 1, sizeof *strings);
    if (strings == NULL) _exit(127);
    for (size_t index = 0; index < count; index++, *body += strlen(*body) + 1) strings[index] = *body;
    return strings;
}

static _Noreturn void receive_request(const int *descriptors, const struct cinheritance *inherited) {
    struct packed_request *packed = receive_bytes(descriptors[CHANNEL], sizeof *packed);
    char *body = receive_bytes(descriptors[CHANNEL], packed->body_size);
    struct cspawn_request *request = &packed->request;
    if (request->groups != NULL) request->groups = (const gid_t *)body;
    body += request->group_count * sizeof(gid_t);
    request->program = *unpack_strings(&body, 1);
    request->working_directory = *unpack_strings(&body, request->working_directory != NULL);
    request->arguments = unpack_strings(&body, packed->argument_count);
    request->environment = unpack_strings(&body, packed->variable_count);
    request->standard_input = descriptors[INPUT];
    request->standard_output = descriptors[OUTPUT];
    request->standard_error = descriptors[ERROR];
    packed->inheritance.descriptors = inherited->descriptors;
    if (request->inheritance != NULL) request->inheritance = &packed->inheritance;
    cspawn_become_guardian(request, descriptors[CHANNEL], descriptors[REPORT]);
}

/// Changes no memory but its stack, so that all guardians share its pages.
static _Noreturn void run_spawner(int channel, const struct cinheritance *inheritance) {
    prctl(PR_SET_NAME, "lock-spawner", 0, 0, 0);
    setpgid(0, 0);
    cspawn_close_descriptors(inheritance, channel);
    for (;;) {
        union descriptor_message control = {0};
        struct iovec byte = {.iov_base = &(char){0}, .iov_len = 1};
        struct msghdr message = {.msg_iov = &byte, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
        ssize_t count = recvmsg(channel, &message, MSG_CMSG_CLOEXEC);
        if (count < 0 && errno == EINTR) continue;
        int descriptors[DESCRIPTOR_COUNT];
        if (count != 1 || control.header.cmsg_len != CMSG_LEN(sizeof descriptors)) _exit(0);
        memcpy(descriptors, CMSG_DATA(&control.header), sizeof descriptors);
        pid_t guardian = (pid_t)syscall(SYS_clone, CLONE_PARENT | SIGCHLD, 0, 0, 0, 0);
        if (guardian == 0) {
            close(channel);
            receive_request(descriptors, inheritance);
        }
        for (int index = 0; index < DESCRIPTOR_COUNT; index++) close(descriptors[index]);
        send(channel, &guardian, sizeof guardian, MSG_NOSIGNAL);
    }
}

// MARK: In the supervisor

bool cspawner_start(struct cspawner *spawner, const struct cinheritance *inheritance) {
    int ends[2];
    if (cspawn_open_channel(ends) != 0) return false;
    // Signals stay blocked in the spawner, and in a guardian until it has its handlers.
    sigset_t all, previous;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &previous);
    *spawner = (struct cspawner){.process = fork(), .channel = ends[0]};
    if (spawner->process == 0) run_spawner(ends[1], inheritance);
    pthread_sigmask(SIG_SETMASK, &previous, NULL);
    close(ends[1]);
    if (spawner->process < 0) close(ends[0]);
    return spawner->process > 0;
}

/// Appends the strings to a body, or only measures them if it is NULL; returns their number.
static size_t pack_strings(const char *const *strings, char *body, size_t *size) {
    size_t count = 0;
    for (; strings[count] != NULL; count++) {
        size_t length = strlen(strings[count]) + 1;
        if (body != NULL) memcpy(body + *size, strings[count], length);
        *size += length;
    }
    return count;
}

static void pack_body(struct packed_request *packed, char *body) {
    const struct cspawn_request *request = &packed->request;
    size_t size = request->group_count * sizeof(gid_t);
    if (body != NULL && size > 0) memcpy(body, request->groups, size);
    pack_strings((const char *[]){request->program, request->working_directory, NULL}, body, &size);
    packed->argument_count = pack_strings((const char *const *)request->arguments, body, &size);
    packed->variable_count = pack_strings((const char *const *)request->environment, body, &size);
    packed->body_size = size;
}

static void send_bytes(int channel, const void *bytes, size_t size) {
    for (size_t done = 0; done < size;) {
        ssize_t count = send(channel, (const char *)bytes + done, size - done, MSG_NOSIGNAL);
        if (count < 0 && errno != EINTR) return;
        if (count > 0) done += (size_t)count;
    }
}

static pid_t request_guardian(const struct cspawn_request *request, int channel, int report) {
    int descriptors[DESCRIPTOR_COUNT] = {
        channel, report, request->standard_input, request->standard_output, request->standard_error,
    };
    for (int index = INPUT; index <= ERROR; index++) {
        if (descriptors[index] < 0) descriptors[index] = index - INPUT;
    }
    union descriptor_message control = {
        .header = {.cmsg_len = CMSG_LEN(sizeof descriptors), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS},
    };
    memcpy(CMSG_DATA(&control.header), descriptors, sizeof descriptors);
    struct iovec byte = {.iov_base = &(char){0}, .iov_len = 1};
    struct msghdr message = {.msg_iov = &byte, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    if (sendmsg(request->spawner.channel, &message, MSG_NOSIGNAL) != 1) return -1;
    return cspawn_read_number(request->spawner.channel, request->spawner.process, 0);
}

pid_t cspawner_fork(const struct cspawn_request *request, const int channel[2], int report) {
    struct packed_request packed = {.request = *request};
    if (request->inheritance != NULL) packed.inheritance = *request->inheritance;
    pack_body(&packed, NULL);
    char *body = malloc(packed.body_size);
    pid_t guardian = body == NULL ? -1 : request_guardian(request, channel[1], report);
    if (guardian > 0) {
        pack_body(&packed, body);
        send_bytes(channel[0], &packed, sizeof packed);
        send_bytes(channel[0], body, packed.body_size);
    }
    free(body);
    return guardian > 0 ? guardian : -1;
}

#else

bool cspawner_start(struct cspawner *spawner, const struct cinheritance *inheritance) {
    (void)spawner, (void)inheritance;
    return false;
}

pid_t cspawner_fork(const struct cspawn_request *request, const int channel[2], int report) {
    (void)request, (void)channel, (void)report;
    return -1;
}

#endif
