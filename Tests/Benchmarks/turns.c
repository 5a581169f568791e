// The load of turns.py: sends the request on standard input to several proxies in short turns.
//
//     turns CLIENTS DEPTH ROUNDS keep|close PORT:PID[:PID]...
//
// The CPU time of a second process, such as Redis, is added to the proxy's.
// Prints one line for each turn: the proxy's index, requests, and in nanoseconds its CPU time, the time passed and the 99th percentile of latency.
// Each __rand_int__ in the request becomes a number below 20,000. All replies of one proxy must have the same length.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { PROXIES_MAX = 16, CLIENTS_MAX = 1000, KEYS = 20000, KEY_DIGITS = 12, PLACES_MAX = 4096, TURN_NANOSECONDS = 25000000 };

struct client { int socket; long awaited, sent_at; };
struct proxy { int port, poll; clockid_t clock, second_clock; long reply_bytes; struct client clients[CLIENTS_MAX]; };

static struct proxy proxies[PROXIES_MAX];
static char request[1 << 20], reply[1 << 18], *places[PLACES_MAX];
static long latencies[1 << 16];
static int request_bytes, place_count, client_count, depth, closes;

static long now(clockid_t clock) {
    struct timespec time;
    if (clock_gettime(clock, &time)) err(1, "a proxy has ended");
    return time.tv_sec * 1000000000L + time.tv_nsec;
}

static long cpu_time(struct proxy *proxy) { return now(proxy->clock) + (proxy->second_clock ? now(proxy->second_clock) : 0); }

static void open_client(struct proxy *proxy, struct client *client) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(proxy->port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    client->socket = socket(AF_INET, SOCK_STREAM, 0);
    // Without TIME_WAIT, which would use up the ports.
    setsockopt(client->socket, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    if (connect(client->socket, (struct sockaddr *)&address, sizeof address)) err(1, "port %d", proxy->port);
    epoll_ctl(proxy->poll, EPOLL_CTL_ADD, client->socket, &(struct epoll_event){EPOLLIN, {.ptr = client}});
}

static void send_request(struct proxy *proxy, struct client *client) {
    for (int place = 0; place < place_count; place++)
        for (int key = rand() % KEYS, digit = KEY_DIGITS; digit-- > 0; key /= 10) places[place][digit] = '0' + key % 10;
    client->sent_at = now(CLOCK_MONOTONIC);
    if (write(client->socket, request, request_bytes) != request_bytes) err(1, "port %d", proxy->port);
    client->awaited = proxy->reply_bytes;
}

static long receive(struct proxy *proxy, struct client *client) {
    long count = read(client->socket, reply, sizeof reply);
    if (count <= 0) errx(1, "port %d has closed a connection", proxy->port);
    return count;
}

static void prepare(struct proxy *proxy, const char *name) {
    int process, second = 0;
    if (sscanf(name, "%d:%d:%d", &proxy->port, &process, &second) < 2 || clock_getcpuclockid(process, &proxy->clock)) errx(1, "%s is not PORT:PID", name);
    if (second && clock_getcpuclockid(second, &proxy->second_clock)) errx(1, "there is no process %d", second);
    proxy->poll = epoll_create1(0);
    for (int index = 0; index < client_count; index++) open_client(proxy, &proxy->clients[index]);
    send_request(proxy, proxy->clients);
    while (poll(&(struct pollfd){proxy->clients->socket, POLLIN, 0}, 1, proxy->reply_bytes ? 100 : 5000) > 0) {
        long count = receive(proxy, proxy->clients);
        if (!proxy->reply_bytes && (reply[0] == '-' || (reply[0] == 'H' && reply[9] != '2'))) errx(1, "port %d: %.80s", proxy->port, reply);
        proxy->reply_bytes += count;
    }
}

static int ascending(const void *one, const void *other) { return (*(long *)one > *(long *)other) - (*(long *)one < *(long *)other); }

static void turn(struct proxy *proxy) {
    long began = now(CLOCK_MONOTONIC), cpu = cpu_time(proxy), answered = 0;
    size_t timed = 0;
    for (int index = 0; index < client_count; index++) send_request(proxy, &proxy->clients[index]);
    for (int busy = client_count; busy > 0;) {
        struct epoll_event events[CLIENTS_MAX];
        int count = epoll_wait(proxy->poll, events, CLIENTS_MAX, 5000);
        if (count <= 0) errx(1, "port %d does not answer", proxy->port);
        int is_over = now(CLOCK_MONOTONIC) - began > TURN_NANOSECONDS;
        for (int index = 0; index < count; index++) {
            struct client *client = events[index].data.ptr;
            client->awaited -= receive(proxy, client);
            if (client->awaited < 0) errx(1, "port %d gives replies of several lengths", proxy->port);
            if (client->awaited > 0) continue;
            answered += depth;
            if (timed < sizeof latencies / sizeof *latencies) latencies[timed++] = now(CLOCK_MONOTONIC) - client->sent_at;
            if (closes) {
                close(client->socket);
                open_client(proxy, client);
            }
            if (is_over) busy--; else send_request(proxy, client);
        }
    }
    long passed = now(CLOCK_MONOTONIC) - began;
    // The kernel adds up a thread's time when it goes to sleep.
    usleep(500);
    cpu = cpu_time(proxy) - cpu;
    qsort(latencies, timed, sizeof *latencies, ascending);
    printf("%d %ld %ld %ld %ld\n", (int)(proxy - proxies), answered, cpu, passed, latencies[timed * 99 / 100]);
}

int main(int argc, char **argv) {
    int count = argc - 5;
    if (count < 1 || count > PROXIES_MAX || atoi(argv[1]) > CLIENTS_MAX) errx(2, "usage: CLIENTS DEPTH ROUNDS keep|close PORT:PID...");
    client_count = atoi(argv[1]);
    depth = atoi(argv[2]);
    closes = !strcmp(argv[4], "close");
    request_bytes = fread(request, 1, sizeof request - 1, stdin);
    for (char *place = request; place_count < PLACES_MAX && (place = strstr(place, "__rand_int__")); place += KEY_DIGITS) places[place_count++] = place;
    for (int index = 0; index < count; index++) prepare(&proxies[index], argv[5 + index]);
    for (int round = atoi(argv[3]); round > 0; round--)
        for (int index = 0, first = rand() % count; index < count; index++) turn(&proxies[(first + index) % count]);
}
