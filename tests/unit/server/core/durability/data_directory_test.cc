#include "server/core/durability/data_directory.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <optional>
#include <sys/stat.h>
#include <unistd.h>

#include "queue/store/disk/format_file.h"

namespace leveret::server::data_directory_test {
namespace {

namespace fs = std::filesystem;

class DataDirectoryTest : public ::testing::Test {
 protected:
  DataDirectoryTest() {
    std::string name = (fs::temp_directory_path() / "leveret-data-XXXXXX").string();
    if (::mkdtemp(name.data()) == nullptr) std::abort();
    root_ = name;
  }
  ~DataDirectoryTest() override { fs::remove_all(root_); }

  static std::string complaint(const std::string& path) {
    try {
      const DataDirectory opened(path);
      return "";
    } catch (const DataDirectoryError& error) {
      return error.what();
    }
  }
  static std::string text_of(const fs::path& path) {
    std::ifstream in(path);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  fs::path root_;
  const std::string tail_ = " (choose another with data_dir or --data-dir)";
};

TEST_F(DataDirectoryTest, IsCreatedWithItsParentsForThisUserAlone) {
  const DataDirectory opened(root_ / "a/b/c/");
  EXPECT_EQ(opened.path(), root_ / "a/b/c");
  for (const char* each : {"a", "a/b", "a/b/c"}) {
    struct stat now {};
    ASSERT_EQ(::stat((root_ / each).c_str(), &now), 0);
    EXPECT_EQ(now.st_mode & 07777, 0700u) << each;
  }
  EXPECT_EQ(text_of(root_ / "a/b/c/FORMAT"), queue::store::format_file_text(1));
  EXPECT_EQ(text_of(root_ / "a/b/c/leveret.lock"), std::to_string(::getpid()) + "\n");
}

TEST_F(DataDirectoryTest, IsOneBrokersAtATime) {
  const std::string path = root_ / "data";
  std::optional<DataDirectory> first(path);
  EXPECT_EQ(complaint(path), "data directory " + path + ": is used by another Leveret, process " +
                                 std::to_string(::getpid()) + tail_);
  first.reset();
  EXPECT_EQ(complaint(path), "");
}

TEST_F(DataDirectoryTest, KeepsItsModeAndFiles) {
  const fs::path path = root_ / "data";
  fs::create_directory(path);
  fs::permissions(path, fs::perms(0750));
  std::ofstream(path / "other") << "x";
  EXPECT_EQ(complaint(path), "");
  EXPECT_EQ(fs::status(path).permissions(), fs::perms(0750));
  EXPECT_EQ(text_of(path / "other"), "x");
}

TEST_F(DataDirectoryTest, MustBeADirectoryBelowDirectories) {
  std::ofstream(root_ / "file") << "x";
  const std::string file = root_ / "file";
  EXPECT_EQ(complaint(file),
            "data directory " + file + ": " + file + " is not a directory" + tail_);
  const std::string below = file + "/data";
  EXPECT_EQ(complaint(below),
            "data directory " + below + ": " + file + " is not a directory" + tail_);
  const std::string deeper = file + "/x/data";
  EXPECT_EQ(complaint(deeper),
            "data directory " + deeper + ": " + file + " is not a directory" + tail_);
}

TEST_F(DataDirectoryTest, OfANewerLeveretIsRefusedAndNotLocked) {
  const fs::path path = root_ / "data";
  fs::create_directory(path);
  std::ofstream(path / "FORMAT") << queue::store::format_file_text(7);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(complaint(path), "data directory " + path.string() +
                                   ": was written by a newer Leveret: format 7, this one reads 2" +
                                   tail_);
  }
}

TEST_F(DataDirectoryTest, WithADamagedFormatIsUsed) {
  const fs::path path = root_ / "data";
  fs::create_directory(path);
  std::ofstream(path / "FORMAT") << "gibberish";
  EXPECT_EQ(complaint(path), "");
  EXPECT_EQ(text_of(path / "FORMAT"), queue::store::format_file_text(1));
}

}  // namespace
}  // namespace leveret::server::data_directory_test
