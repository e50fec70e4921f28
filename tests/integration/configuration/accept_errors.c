// Preloaded into the daemon: its first calls of accept4() fail with what accept(2) has Linux report of connections that
// came to nothing.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdatomic.h>
#include <sys/socket.h>

static const int errors[] = {ENETDOWN,     EPROTO,     ENOPROTOOPT, EHOSTDOWN,   ENONET,
                             EHOSTUNREACH, EOPNOTSUPP, ENETUNREACH, ECONNABORTED};
static atomic_uint calls;

int accept4(int fd, struct sockaddr* address, socklen_t* size, int flags) {
  unsigned call = atomic_fetch_add(&calls, 1);
  if (call < sizeof errors / sizeof *errors) {
    errno = errors[call];
    return -1;
  }
  return ((int (*)(int, struct sockaddr*, socklen_t*, int))dlsym(RTLD_NEXT, "accept4"))(fd, address, size, flags);
}
