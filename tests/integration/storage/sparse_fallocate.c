// Preloaded into the broker: fallocate() makes a file longer and takes no space, as on ZFS.
#include <sys/stat.h>
#include <unistd.h>

int fallocate(int descriptor, int mode, off_t offset, off_t length) {
  (void)mode;
  struct stat status;
  if (fstat(descriptor, &status) != 0) return -1;
  if (status.st_size >= offset + length) return 0;
  return ftruncate(descriptor, offset + length);
}
