// Preloaded into a node by test_healing.py. The directory MACHINE has a symbolic link for each fault:
// "clock" names the seconds that the wall clock is ahead, and a host name names its IP address.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int read_fault(const char* name, char value[64]) {
  char path[4096];
  snprintf(path, sizeof path, "%s/%s", getenv("MACHINE"), name);
  memset(value, 0, 64);
  return readlink(path, value, 63) > 0;
}

static long clock_lead_s;

__attribute__((constructor)) static void read_clock_lead(void) {
  char value[64];
  if (read_fault("clock", value)) clock_lead_s = atol(value);
}

int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = (int)syscall(SYS_clock_gettime, clock, now);
  if (clock == CLOCK_REALTIME) now->tv_sec += clock_lead_s;
  return result;
}

int getaddrinfo(const char* host, const char* service, const struct addrinfo* hints,
                struct addrinfo** found) {
  __typeof__(getaddrinfo)* next = dlsym(RTLD_NEXT, "getaddrinfo");
  char address[64];
  if (host == NULL || strstr(host, ".test") == NULL) return next(host, service, hints, found);
  return read_fault(host, address) ? next(address, service, hints, found) : EAI_NONAME;
}
