// liburing: many sends in one system call.
#pragma once

// First, because liburing.h defines _GNU_SOURCE, which would give the C library other types than in the other modules.
#include <features.h>

#include <liburing.h>

// These flags need Linux 6.1. An older kernel refuses them, and with them the ring.
static inline int mg_ring_open(struct io_uring *ring, unsigned entries) {
    return io_uring_queue_init(entries, ring, IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_SUBMIT_ALL);
}

// With MSG_DONTWAIT, the kernel completes the send during the submission, also if the socket is full.
static inline bool mg_ring_add_send(struct io_uring *ring, int fd, const void *bytes, size_t count, long number) {
    struct io_uring_sqe *entry = io_uring_get_sqe(ring);
    if (!entry) return false;
    io_uring_prep_send(entry, fd, bytes, count, MSG_DONTWAIT | MSG_NOSIGNAL);
    entry->user_data = number;
    return true;
}

// Takes the next completion. Returns false if the ring has failed.
static inline bool mg_ring_take(struct io_uring *ring, long *number, long *result) {
    struct io_uring_cqe *completion;
    int error;
    do error = io_uring_wait_cqe(ring, &completion); while (error == -EINTR);
    if (error) return false;
    *number = completion->user_data;
    *result = completion->res;
    io_uring_cqe_seen(ring, completion);
    return true;
}
