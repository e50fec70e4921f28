#include "queue/store/disk/posix_disk.h"

#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "disk_words.h"

namespace leveret::queue::store::posix_disk_test {
namespace {

namespace fs = std::filesystem;

TEST(PosixDisk, SaysWhichDirectoryCannotBeOpened) {
  const TemporaryDirectory directory;
  const auto missing = open_posix_disk(directory.path() + "/none");
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().what, "open " + directory.path() + "/none: No such file or directory");
  std::ofstream(directory.path() + "/file") << "x";
  const auto file = open_posix_disk(directory.path() + "/file");
  ASSERT_FALSE(file);
  EXPECT_EQ(file.error().code, ENOTDIR);
}

TEST(PosixDisk, FilesAreForTheirOwnerAlone) {
  const TemporaryDirectory directory;
  const auto disk = *open_posix_disk(directory.path());
  create(*disk, "a");
  struct stat now {};
  ASSERT_EQ(::stat((directory.path() + "/a").c_str(), &now), 0);
  EXPECT_EQ(now.st_mode & 0777, 0600u);
}

TEST(PosixDisk, ListLeavesOutSubdirectories) {
  const TemporaryDirectory directory;
  fs::create_directory(directory.path() + "/lost+found");
  const auto disk = *open_posix_disk(directory.path());
  create(*disk, "a");
  EXPECT_EQ(*disk->list(), std::vector<std::string>{"a"});
  EXPECT_EQ(*disk->list(), std::vector<std::string>{"a"});
}

TEST(PosixDisk, AllocatedSpaceIsTaken) {
  const TemporaryDirectory directory;
  const auto disk = *open_posix_disk(directory.path());
  const auto file = create(*disk, "a");
  ASSERT_FALSE(file->allocate(1 << 20));
  struct stat now {};
  ASSERT_EQ(::stat((directory.path() + "/a").c_str(), &now), 0);
  EXPECT_GE(now.st_blocks * 512, 1 << 20);
}

TEST(PosixDisk, OpenFilesAreNotInheritedByOtherPrograms) {
  const TemporaryDirectory directory;
  const auto disk = *open_posix_disk(directory.path());
  const auto file = create(*disk, "a");
  int ours = 0;
  for (const auto& entry : fs::directory_iterator("/proc/self/fd")) {
    std::error_code ignored;
    const std::string target = fs::read_symlink(entry.path(), ignored).string();
    if (target.find(directory.path()) != 0) continue;
    ++ours;
    const int flags = ::fcntl(std::stoi(entry.path().filename().string()), F_GETFD);
    EXPECT_NE(flags & FD_CLOEXEC, 0) << target;
  }
  EXPECT_EQ(ours, 2);
}

TEST(PosixDisk, FilesAreClosedWithTheirObjects) {
  const TemporaryDirectory directory;
  const auto open_files = [] {
    return std::distance(fs::directory_iterator("/proc/self/fd"), fs::directory_iterator{});
  };
  const auto before = open_files();
  {
    const auto disk = *open_posix_disk(directory.path());
    const auto file = create(*disk, "a");
    ASSERT_TRUE(disk->list());
    EXPECT_EQ(open_files(), before + 2);
  }
  EXPECT_EQ(open_files(), before);
}

// The limit on file size makes the kernel take part of a write, and then none of it.
class LimitedFileSize {
 public:
  explicit LimitedFileSize(rlim_t bytes) {
    ::getrlimit(RLIMIT_FSIZE, &before_);
    const rlimit limit{bytes, before_.rlim_max};
    ::setrlimit(RLIMIT_FSIZE, &limit);
    handler_ = ::signal(SIGXFSZ, SIG_IGN);
  }
  ~LimitedFileSize() {
    ::setrlimit(RLIMIT_FSIZE, &before_);
    ::signal(SIGXFSZ, handler_);
  }
  LimitedFileSize(const LimitedFileSize&) = delete;
  LimitedFileSize& operator=(const LimitedFileSize&) = delete;

 private:
  rlimit before_{};
  void (*handler_)(int) = nullptr;
};

TEST(PosixDisk, AShortWriteGoesOnAndReportsItsError) {
  const TemporaryDirectory directory;
  const auto disk = *open_posix_disk(directory.path());
  const auto file = create(*disk, "a");
  const LimitedFileSize limit(5000);
  EXPECT_EQ(sentence(write(*file, 0, std::string(8000, 'x'))), "write a: File too large");
  EXPECT_EQ(read_all(*file), std::string(5000, 'x'));
  EXPECT_EQ(code(file->allocate(9000)), EFBIG);
  EXPECT_EQ(*file->size(), 5000u);
}

TEST(PosixDisk, NoSpaceIsToldFromOtherErrors) {
  EXPECT_TRUE((DiskError{ENOSPC, ""}).no_space());
  EXPECT_TRUE((DiskError{EDQUOT, ""}).no_space());
  EXPECT_FALSE((DiskError{EIO, ""}).no_space());
}

}  // namespace
}  // namespace leveret::queue::store::posix_disk_test
