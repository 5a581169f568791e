// Preloaded by allocations.py: counts the allocations of all threads in the first 8 bytes of the file that ALLOCATIONS_FILE names.
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>

static uint64_t early_count, *shared_count = &early_count;

#define COUNT_ALLOCATION() __atomic_fetch_add(shared_count, 1, __ATOMIC_RELAXED)
#include "../Benchmarks/CMeasurement/measurement.c"

__attribute__((constructor)) static void share_count(void) {
    shared_count = mmap(NULL, sizeof *shared_count, PROT_READ | PROT_WRITE, MAP_SHARED, open(getenv("ALLOCATIONS_FILE"), O_RDWR), 0);
}
