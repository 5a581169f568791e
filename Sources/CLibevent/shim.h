// libevent's core, and the few system calls that Glibc's Swift module does not offer.
#ifndef MASTERGATE_CLIBEVENT_SHIM_H
#define MASTERGATE_CLIBEVENT_SHIM_H

// Before any event2 header: event-config.h defines _GNU_SOURCE, and another fd_set than SwiftGlibc's would be seen.
#include <sys/types.h>
#include <sys/time.h>

#include <event2/event.h>
#include <event2/event_struct.h>

#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <fcntl.h>
#include <malloc.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

// The bytes that the C library has handed out, over all threads.
static inline size_t mg_allocated_bytes(void) {
#if __GLIBC_PREREQ(2, 33)
    struct mallinfo2 heap = mallinfo2();
    return heap.uordblks + heap.hblkhd;
#else
    struct mallinfo heap = mallinfo();
    return (size_t)(unsigned)heap.uordblks + (unsigned)heap.hblkhd;
#endif
}

// Whether the loop waits for the event. event_pending() asks for more, and through a call.
static inline int mg_event_is_added(const struct event *event) {
    return event->ev_evcallback.evcb_flags & EVLIST_INSERTED;
}

static inline int mg_accept(int fd, struct sockaddr_storage *address, socklen_t *length) {
    return accept4(fd, (struct sockaddr *)address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

static inline int mg_socket(int family) {
    return socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

static inline int mg_message_pair(int *ends) {
    return socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends);
}

static inline int mg_datagram_socket(void) {
    return socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
}

// To a Unix socket; a name that begins with `@` is one of the abstract namespace.
static inline ssize_t mg_send_to_unix(int fd, const char *name, const void *bytes, size_t count) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = strlen(name);
    if (length >= sizeof(address.sun_path)) return -1;
    memcpy(address.sun_path, name, length);
    if (name[0] == '@') address.sun_path[0] = 0;
    return sendto(fd, bytes, count, MSG_NOSIGNAL, (const struct sockaddr *)&address,
                  (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length));
}

static inline int mg_connect(int fd, const struct sockaddr_storage *address, socklen_t length) {
    return connect(fd, (const struct sockaddr *)address, length);
}

static inline int mg_bind(int fd, const struct sockaddr_storage *address, socklen_t length) {
    return bind(fd, (const struct sockaddr *)address, length);
}

static inline int mg_getsockname(int fd, struct sockaddr_storage *address, socklen_t *length) {
    return getsockname(fd, (struct sockaddr *)address, length);
}

static inline int mg_getpeername(int fd, struct sockaddr_storage *address, socklen_t *length) {
    return getpeername(fd, (struct sockaddr *)address, length);
}

// sendto or recvfrom without an address. The C library's functions are cancellation points, which costs two atomic operations each,
// and no thread is ever cancelled. Besides, the processor mispredicts every return from a function that was called before a system call.
static inline __attribute__((always_inline)) ssize_t mg_transfer(long call, long fd, const void *bytes, size_t count, long flags) {
#ifdef __x86_64__
    register long fourth __asm__("r10") = flags, fifth __asm__("r8") = 0, sixth __asm__("r9") = 0;
    long result;
    __asm__ volatile("syscall" : "=a"(result) : "0"(call), "D"(fd), "S"(bytes), "d"(count), "r"(fourth), "r"(fifth), "r"(sixth) : "rcx", "r11", "memory");
    if (result >= 0) return result;
    errno = (int)-result;
    return -1;
#else
    return syscall(call, fd, bytes, count, flags, 0L, 0L);
#endif
}

static inline ssize_t mg_send(int fd, const void *bytes, size_t count) { return mg_transfer(SYS_sendto, fd, bytes, count, MSG_NOSIGNAL); }

static inline ssize_t mg_receive(int fd, void *bytes, size_t count) { return mg_transfer(SYS_recvfrom, fd, bytes, count, 0); }

// By default the kernel lets a thread sleep 50 microseconds longer than it has asked for.
static inline void mg_sleep_exactly(void) { prctl(PR_SET_TIMERSLACK, 1000UL); }

static inline int mg_set_option(int fd, int level, int name, int value) {
    return setsockopt(fd, level, name, &value, sizeof value);
}

// A close that sends RST and throws away what the kernel had not sent yet.
static inline int mg_abort(int fd) {
    struct linger l = {1, 0};
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &l, sizeof l);
    return close(fd);
}

// Whether the peer has closed its side or the connection is broken, whatever still lies unread before that.
static inline int mg_peer_has_left(int fd) {
    const short rdhup = 0x2000;  // POLLRDHUP, which glibc declares with _GNU_SOURCE only
    struct pollfd p = {fd, rdhup, 0};
    return poll(&p, 1, 0) == 1 && (p.revents & (rdhup | POLLHUP | POLLERR)) != 0;
}

// Whether the peer has reset the connection, or has closed both sides of a Unix socket.
static inline int mg_is_broken(int fd) {
    struct pollfd p = {fd, 0, 0};
    return poll(&p, 1, 0) == 1;
}

static inline int mg_is_readable(int fd) {
    struct pollfd p = {fd, POLLIN, 0};
    return poll(&p, 1, 0) == 1;
}

static inline int mg_socket_error(int fd) {
    int error = 0;
    socklen_t length = sizeof error;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &length) == 0 ? error : errno;
}

int pthread_setname_np(pthread_t thread, const char *name);
// The name that top and gdb show; at most 15 characters.
static inline void mg_name_thread(pthread_t thread, const char *name) { pthread_setname_np(thread, name); }

// glibc declares these two with _GNU_SOURCE only, which would change other declarations under Swift's feet.
int pipe2(int ends[2], int flags);
static inline int mg_pipe(int *ends) { return pipe2(ends, O_CLOEXEC); }

// A pipe that never blocks. If the system does not grant the capacity, it keeps its usual one.
static inline int mg_splice_pipe(int *ends, int capacity) {
    const int set_size = 1031;  // F_SETPIPE_SZ
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return -1;
    fcntl(ends[1], set_size, capacity);
    return 0;
}

// One of the two descriptors is a pipe. There is no flag against SIGPIPE, so the process must ignore that signal.
static inline ssize_t mg_splice(int from, int to, size_t count) {
    const long nonblocking = 2;  // SPLICE_F_NONBLOCK
    return syscall(SYS_splice, (long)from, NULL, (long)to, NULL, count, nonblocking);
}

// A second process that goes on in the background; Swift does not let fork be called. -1 on failure, 0 in the child.
static inline int mg_fork(void) { return (int)fork(); }

// To give a file away that was opened by its path alone; both are declared with _GNU_SOURCE only.
static inline int mg_path_only(void) { return 010000000; }
static inline int mg_give_path(int fd, uid_t user, gid_t group) { return fchownat(fd, "", user, group, 0x1000); }

// For a thread that waits for nothing else.
static inline int mg_blocking_eventfd(void) { return eventfd(0, EFD_CLOEXEC); }

int setgroups(size_t count, const gid_t *groups);
// Leaves every group but this one.
static inline int mg_set_only_group(gid_t group) { return setgroups(1, &group); }

static inline int mg_eventfd(void) {
    return eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
}

// Returns a descriptor that becomes readable at this interval; -1 if the system grants none.
static inline int mg_ticking_fd(long milliseconds) {
    struct timespec interval = {milliseconds / 1000, milliseconds % 1000 * 1000000};
    struct itimerspec ticks = {interval, interval};
    int fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    if (fd < 0 || timerfd_settime(fd, 0, &ticks, NULL) == 0) return fd;
    close(fd);
    return -1;
}

// Raises the soft limit of open files to the hard one, and returns what holds then.
static inline unsigned long mg_raise_file_limit(void) {
    struct rlimit r;
    if (getrlimit(RLIMIT_NOFILE, &r) != 0) return 0;
    if (r.rlim_cur < r.rlim_max) {
        rlim_t before = r.rlim_cur;
        r.rlim_cur = r.rlim_max;
        if (setrlimit(RLIMIT_NOFILE, &r) != 0) return before;
    }
    return r.rlim_cur;
}

#endif
