// Makes opens and reads of chosen files fail. read_faults.py preloads and controls it.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

// Sets errno if the file has a fault in that range. An open counts as a read of byte -1.
static int fails(int fd, long begin, long end) {
  struct stat file;
  char path[4096];
  char fault[64] = {0};
  int code = 0;
  long from = 0;
  long to = 0;
  if (fstat(fd, &file) != 0) return 0;
  snprintf(path, sizeof path, "%s/%lu", FAULTS, (unsigned long)file.st_ino);
  if (readlink(path, fault, sizeof fault - 1) < 0) return 0;
  if (sscanf(fault, "%d %ld %ld", &code, &from, &to) != 3 || end <= from || to <= begin) return 0;
  errno = code;
  return 1;
}

int openat(int directory, const char* name, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const int fd =
      syscall(SYS_openat, directory, name, flags, flags & O_CREAT ? va_arg(rest, int) : 0);
  va_end(rest);
  if (fd < 0 || (flags & O_ACCMODE) != O_RDONLY || !fails(fd, -1, 0)) return fd;
  close(fd);
  return -1;
}

ssize_t pread(int fd, void* into, size_t size, off_t at) {
  return fails(fd, at, at + size) ? -1 : syscall(SYS_pread64, fd, into, size, at);
}

ssize_t pread64(int fd, void* into, size_t size, off64_t at) {
  return pread(fd, into, size, at);
}
