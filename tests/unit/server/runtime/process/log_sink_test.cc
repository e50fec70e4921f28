#include "server/runtime/process/log_sink.h"

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <iterator>
#include <memory>
#include <spdlog/logger.h>
#include <string>
#include <sys/stat.h>

namespace leveret::server::log_sink_test {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds kLong{60};

// A log of this test's own, in a folder of its own.
class Log : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(folder_.data()), nullptr);
    logger_.set_pattern("%v");
  }
  void TearDown() override { fs::remove_all(folder_); }

  std::string path(const std::string& name) const { return folder_ + "/" + name; }
  std::string text(const std::string& name) const {
    std::ifstream file(path(name));
    return {std::istreambuf_iterator<char>(file), {}};
  }

  std::string folder_ = fs::temp_directory_path() / "leveret-log-XXXXXX";
  std::shared_ptr<LogSink> sink_ = std::make_shared<LogSink>();
  spdlog::logger logger_{"test", sink_};
};

TEST_F(Log, GoesToTheEndOfItsFile) {
  std::ofstream(path("log")) << "before\n";
  sink_->open(path("log"));
  logger_.info("one");
  logger_.info("two");
  ASSERT_TRUE(sink_->wait_written(kLong));
  EXPECT_EQ(text("log"), "before\none\ntwo\n");
}

TEST_F(Log, CreatesTheFolderOfItsFile) {
  sink_->open(path("var/log/log"));
  logger_.info("one");
  ASSERT_TRUE(sink_->wait_written(kLong));
  EXPECT_EQ(text("var/log/log"), "one\n");
}

TEST_F(Log, WithoutAFileThatCanBeOpenedIsAnError) {
  EXPECT_THROW(sink_->open(folder_), std::runtime_error);
}

// The way of logrotate's copytruncate.
TEST_F(Log, GoesOnAtTheStartOfAFileThatWasEmptied) {
  sink_->open(path("log"));
  logger_.info("one");
  ASSERT_TRUE(sink_->wait_written(kLong));
  fs::resize_file(path("log"), 0);
  logger_.info("two");
  ASSERT_TRUE(sink_->wait_written(kLong));
  EXPECT_EQ(text("log"), "two\n");
}

TEST_F(Log, GoesOnInANewFileOnceTheOldOneIsRenamed) {
  sink_->open(path("log"));
  ASSERT_EQ(::chmod(path("log").c_str(), 0640), 0);
  logger_.info("one");
  ASSERT_TRUE(sink_->wait_written(kLong));
  fs::rename(path("log"), path("log.1"));
  sink_->reopen();
  logger_.info("two");
  ASSERT_TRUE(sink_->wait_written(kLong));
  EXPECT_EQ(text("log.1"), "one\n");
  EXPECT_EQ(text("log"), "two\n");
  struct stat fresh {};
  ASSERT_EQ(::stat(path("log").c_str(), &fresh), 0);
  EXPECT_EQ(fresh.st_mode & 0777, 0640u);
}

TEST_F(Log, StaysInTheOldFileWhileThereIsNoOther) {
  sink_->open(path("log"));
  fs::rename(path("log"), path("log.1"));
  fs::create_directory(path("log"));
  sink_->reopen();
  logger_.info("one");
  ASSERT_TRUE(sink_->wait_written(kLong));
  EXPECT_EQ(text("log.1"), "one\n");
}

// Nobody reads the FIFO while more is logged than may wait.
TEST_F(Log, TellsHowManyLinesWereLostToASlowReader) {
  ASSERT_EQ(::mkfifo(path("log").c_str(), S_IRUSR | S_IWUSR), 0);
  sink_->open(path("log"));
  const std::string filler(1000, '.');
  constexpr std::uint64_t kLines = 3 * LogSink::kWaitingMax / 1000;
  for (std::uint64_t i = 0; i < kLines; ++i) logger_.info("{} {}", i, filler);
  logger_.info("last");
  EXPECT_FALSE(sink_->all_written());
  std::ifstream reader(path("log"));
  std::uint64_t read = 0;
  std::uint64_t missing = 0;
  std::uint64_t next = 0;
  for (std::string line; std::getline(reader, line) && line != "last";) {
    if (const auto at = line.find(" lines of the log are missing"); at != std::string::npos) {
      missing += std::stoull(line);
      next += missing;
      continue;
    }
    ASSERT_EQ(std::stoull(line), next);
    ++next;
    ++read;
  }
  EXPECT_GT(missing, 0u);
  EXPECT_EQ(read + missing, kLines);
  EXPECT_TRUE(sink_->wait_written(kLong));
}

}  // namespace
}  // namespace leveret::server::log_sink_test
