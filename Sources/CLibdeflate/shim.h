#ifndef MASTERGATE_CLIBDEFLATE_SHIM_H
#define MASTERGATE_CLIBDEFLATE_SHIM_H
#include <libdeflate.h>
#endif
