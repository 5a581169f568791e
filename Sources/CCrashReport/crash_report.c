#include "crash_report.h"

#include <execinfo.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>
#include <unwind.h>

enum { MG_CRASH_FRAMES_MAX = 64, MG_CRASH_SECONDS_MAX = 2 };

static char mg_crash_program[64];
static int mg_crash_fd = STDERR_FILENO;
// 0 until a thread has crashed.
static int mg_crash_signal;

struct mg_crash_frames {
    void *addresses[MG_CRASH_FRAMES_MAX];
    int count;
};

static _Unwind_Reason_Code mg_crash_add_frame(struct _Unwind_Context *context, void *argument) {
    struct mg_crash_frames *frames = argument;
    int is_exact = 0;
    _Unwind_Ptr address = _Unwind_GetIPInfo(context, &is_exact);
    // A return address can be the first one of the next function.
    if (address != 0) frames->addresses[frames->count++] = (void *)(address - !is_exact);
    return frames->count < MG_CRASH_FRAMES_MAX ? _URC_NO_REASON : _URC_END_OF_STACK;
}

static const char *mg_crash_signal_name(int number) {
    switch (number) {
    case SIGSEGV: return "SIGSEGV";
    case SIGBUS: return "SIGBUS";
    case SIGILL: return "SIGILL";
    case SIGTRAP: return "SIGTRAP";
    case SIGFPE: return "SIGFPE";
    default: return "SIGABRT";
    }
}

static void mg_crash_unblock(int number) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    sigprocmask(SIG_UNBLOCK, &set, NULL);
}

// Ends the process by the signal of the crash.
static void mg_crash_end(int unused) {
    signal(mg_crash_signal, SIG_DFL);
    mg_crash_unblock(mg_crash_signal);
    raise(mg_crash_signal);
    // The first process of a container cannot end itself by a signal.
    _exit(128 + mg_crash_signal);
}

static void mg_crash_report(int number) {
    int none = 0;
    // Another thread has crashed first, and will end the process.
    if (!__atomic_compare_exchange_n(&mg_crash_signal, &none, number, 0, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST)) {
        sleep(2 * MG_CRASH_SECONDS_MAX);
        mg_crash_end(0);
    }
    // Standard error may be a pipe that nobody reads.
    signal(SIGALRM, mg_crash_end);
    mg_crash_unblock(SIGALRM);
    alarm(MG_CRASH_SECONDS_MAX);

    char thread[16] = "";
    prctl(PR_GET_NAME, thread);
    char text[512] = "\n";
    strcat(text, mg_crash_program);
    strcat(text, " has crashed with ");
    strcat(text, mg_crash_signal_name(number));
    strcat(text, " in the thread ");
    strcat(text, thread);
    strcat(text, ". Please report this line and the backtrace, which holds no keys or secrets.\n"
                 "To get the functions, pass the offsets in parentheses to: addr2line -f -e \"$(command -v mastergate)\"\n");
    if (write(mg_crash_fd, text, strlen(text)) > 0) {
        // backtrace() would load a library first, which allocates.
        struct mg_crash_frames frames = {.count = 0};
        _Unwind_Backtrace(mg_crash_add_frame, &frames);
        backtrace_symbols_fd(frames.addresses, frames.count, mg_crash_fd);
    }
    mg_crash_end(0);
}

void mg_crash_install(const char *program) {
    const int numbers[] = {SIGSEGV, SIGBUS, SIGILL, SIGTRAP, SIGFPE, SIGABRT};
    const size_t count = sizeof numbers / sizeof numbers[0];
    snprintf(mg_crash_program, sizeof mg_crash_program, "%s", program);
    struct sigaction action = {.sa_handler = mg_crash_report, .sa_flags = SA_ONSTACK};
    // Blocked, a fault within the handler ends the process at once, and a broken pipe does not replace the signal of the crash.
    sigemptyset(&action.sa_mask);
    sigaddset(&action.sa_mask, SIGPIPE);
    for (size_t index = 0; index < count; index++) sigaddset(&action.sa_mask, numbers[index]);
    for (size_t index = 0; index < count; index++) sigaction(numbers[index], &action, NULL);
}

void mg_crash_write_to(int fd) { mg_crash_fd = fd; }

void mg_crash_use_stack(void *start, size_t size) {
    stack_t stack = {.ss_sp = start, .ss_size = size, .ss_flags = start ? 0 : SS_DISABLE};
    sigaltstack(&stack, NULL);
}
