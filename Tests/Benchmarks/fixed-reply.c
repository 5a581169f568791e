// The least that an answer from memory can cost: a server that answers each read with the same 64 bytes, and looks at nothing.
//
//     clang -O2 -o fixed-reply Tests/Benchmarks/fixed-reply.c
//     python3 Tests/Benchmarks/turns.py --only get,ping1 .build/release/mastergate './fixed-reply {port} {redis}'
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { EVENTS_MAX = 256, VALUE_BYTES = 64 };

static void watch(int poll, int socket) { epoll_ctl(poll, EPOLL_CTL_ADD, socket, &(struct epoll_event){EPOLLIN, {.fd = socket}}); }

int main(int argc, char **argv) {
    if (argc < 2) errx(2, "usage: PORT");
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(argv[1])), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int listener = socket(AF_INET, SOCK_STREAM, 0), poll = epoll_create1(0);
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 4096)) err(1, "port %s", argv[1]);
    watch(poll, listener);
    char request[4096], reply[VALUE_BYTES + 7] = "$64\r\n";
    memset(reply + 5, 'x', VALUE_BYTES);
    memcpy(reply + 5 + VALUE_BYTES, "\r\n", 2);
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        for (int index = 0, count = epoll_wait(poll, events, EVENTS_MAX, -1); index < count; index++) {
            int socket = events[index].data.fd;
            if (socket == listener) watch(poll, accept4(listener, NULL, NULL, SOCK_NONBLOCK));
            else if (recv(socket, request, sizeof request, 0) <= 0) close(socket);
            else send(socket, reply, sizeof reply, MSG_NOSIGNAL);
        }
    }
}
