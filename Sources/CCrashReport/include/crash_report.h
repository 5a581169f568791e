// What the process says when it crashes. It is written in C because a signal handler must not allocate, and Swift does not promise that.
#ifndef MASTERGATE_CRASH_REPORT_H
#define MASTERGATE_CRASH_REPORT_H

#include <stddef.h>

// Handles the signals of a crash from now on. The report begins with `program`.
void mg_crash_install(const char *program);

// Sends the report to `fd` in place of standard error.
void mg_crash_write_to(int fd);

// Gives the calling thread a stack for the report; NULL takes it away.
void mg_crash_use_stack(void *start, size_t size);

#endif
