// SPDX-License-Identifier: Apache-2.0
//
// Adds a round-trip time to connections on 127.0.0.1. It shares the processors with what is measured, so it is one thread
// that wakes once for each read and once for each deadline.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/prctl.h>
#endif

/// Bytes in flight; none for the end of a stream. All have the same delay, so one queue is in deadline order.
struct packet {
    struct packet *next;
    int64_t due;
    int destination;
    size_t length;
    char bytes[];
};

static struct {
    /// For a listener, the port of its server; otherwise 0.
    int server_port;
    int peer;
    int is_shut_down;
} sockets[FD_SETSIZE];

static struct packet *first, **end = &first;
static fd_set watched;
static int highest;

static int64_t now_microseconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (int64_t)time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
    };
}

static int watch(int socket) {
    if (socket < 0) err(1, "cannot open a socket");
    if (socket >= FD_SETSIZE) errx(1, "too many connections");
    setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    memset(&sockets[socket], 0, sizeof sockets[socket]);
    FD_SET(socket, &watched);
    if (socket > highest) highest = socket;
    return socket;
}

static int listen_for(int server_port) {
    int listener = watch(socket(AF_INET, SOCK_STREAM, 0));
    struct sockaddr_in address = loopback(0);
    socklen_t length = sizeof address;
    if (bind(listener, (struct sockaddr *)&address, length) || listen(listener, SOMAXCONN) ||
        getsockname(listener, (struct sockaddr *)&address, &length)) {
        err(1, "cannot listen");
    }
    sockets[listener].server_port = server_port;
    return ntohs(address.sin_port);
}

static void accept_client(int listener) {
    int client = watch(accept(listener, NULL, NULL));
    int server = watch(socket(AF_INET, SOCK_STREAM, 0));
    struct sockaddr_in address = loopback(sockets[listener].server_port);
    if (connect(server, (struct sockaddr *)&address, sizeof address)) err(1, "cannot connect");
    sockets[client].peer = server;
    sockets[server].peer = client;
}

static void receive(int source, int64_t due) {
    static char buffer[65536];
    ssize_t count = read(source, buffer, sizeof buffer);
    size_t length = count > 0 ? (size_t)count : 0;
    if (length == 0) FD_CLR(source, &watched);
    struct packet *packet = malloc(sizeof *packet + length);
    if (!packet) err(1, "cannot queue a packet");
    *packet = (struct packet){.due = due, .destination = sockets[source].peer, .length = length};
    memcpy(packet->bytes, buffer, length);
    *end = packet;
    end = &packet->next;
}

static void deliver_first(void) {
    struct packet *packet = first;
    int destination = packet->destination, source = sockets[destination].peer;
    if (packet->length > 0) {
        // A failure also ends the stream in the other direction, which closes the pair.
        send(destination, packet->bytes, packet->length, 0);
    } else if (sockets[source].is_shut_down) {
        close(source);
        close(destination);
    } else {
        shutdown(destination, SHUT_WR);
        sockets[destination].is_shut_down = 1;
    }
    first = packet->next;
    if (!first) end = &first;
    free(packet);
}

int main(int count, char **arguments) {
    if (count < 4) errx(64, "usage: DelayProxy ROUND_TRIP_MICROSECONDS FILE_FOR_PROXY_PORTS SERVER_PORT...");
    int64_t delay = atoi(arguments[1]) / 2;
    signal(SIGPIPE, SIG_IGN);
#ifdef __linux__
    prctl(PR_SET_TIMERSLACK, 1);
#endif
    FILE *ports = fopen(arguments[2], "w");
    if (!ports) err(1, "%s", arguments[2]);
    for (int index = 3; index < count; index++) fprintf(ports, "%d\n", listen_for(atoi(arguments[index])));
    fclose(ports);
    for (;;) {
        int64_t wait = 0;
        while (first && (wait = first->due - now_microseconds()) <= 0) deliver_first();
        struct timeval timeout = {.tv_sec = wait / 1000000, .tv_usec = wait % 1000000};
        fd_set ready = watched;
        if (select(highest + 1, &ready, NULL, NULL, first ? &timeout : NULL) <= 0) continue;
        int64_t due = now_microseconds() + delay;
        for (int socket = 0; socket <= highest; socket++) {
            if (!FD_ISSET(socket, &ready)) continue;
            if (sockets[socket].server_port) {
                accept_client(socket);
            } else {
                receive(socket, due);
            }
        }
    }
}
