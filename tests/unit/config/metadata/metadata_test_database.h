#pragma once

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <iterator>
#include <stdlib.h>
#include <string>
#include <utility>
#include <vector>

#include "config/metadata/metadata_database.h"
#include "config/metadata/metadata_recovery.h"

namespace leveret::config {

// A directory that goes with the test; in memory if there is such a file system, where syncs cost
// nothing.
class TestDirectory {
 public:
  TestDirectory() {
    const std::filesystem::path memory = "/dev/shm";
    const bool in_memory = std::filesystem::is_directory(memory);
    std::string path =
        ((in_memory ? memory : std::filesystem::temp_directory_path()) / "leveret-XXXXXX").string();
    EXPECT_NE(::mkdtemp(path.data()), nullptr);
    path_ = path;
  }
  TestDirectory(const TestDirectory&) = delete;
  TestDirectory& operator=(const TestDirectory&) = delete;
  ~TestDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  const std::string& path() const { return path_; }
  std::string file(const std::string& name) const { return path_ + "/" + name; }

  std::string read(const std::string& name) const {
    std::ifstream in(file(name), std::ios::binary);
    return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  }
  void write(const std::string& name, const std::string& bytes) const {
    std::ofstream out(file(name), std::ios::binary | std::ios::trunc);
    out << bytes;
  }
  void clear() const {
    for (const auto& entry : std::filesystem::directory_iterator(path_)) {
      std::filesystem::remove(entry.path());
    }
  }
  // Sorted; without logs that are empty, which come and go.
  std::vector<std::string> names() const {
    std::vector<std::string> all;
    for (const auto& entry : std::filesystem::directory_iterator(path_)) {
      const std::string name = entry.path().filename().string();
      if (!name.ends_with("-wal") || entry.file_size() > 0) all.push_back(name);
    }
    std::sort(all.begin(), all.end());
    return all;
  }

 private:
  std::string path_;
};

inline QueueDefinition queue_named(const std::string& name) {
  QueueDefinition queue;
  queue.vhost = "/";
  queue.name = name;
  return queue;
}

inline BindingDefinition binding_to(const std::string& queue, const std::string& key) {
  BindingDefinition binding;
  binding.vhost = "/";
  binding.source = "amq.topic";
  binding.destination = queue;
  binding.routing_key = key;
  return binding;
}

// Of the format that this program writes.
inline std::int64_t current_version() {
  return 1 + static_cast<std::int64_t>(known_migrations().size());
}

inline MetadataOptions options_for(const TestDirectory& directory) {
  MetadataOptions options;
  options.directory = directory.path();
  return options;
}

struct AllStored : StoredDefinitions {
  std::vector<Stored<BindingDefinition>> bindings;
};

inline AllStored take_all(MetadataDatabase& store) {
  AllStored all{store.take_stored(), {}};
  store.read_bindings([&all](const auto& binding) { all.bindings.push_back(binding); });
  return all;
}

// What a fresh start would find, and that both copies are equal after it.
inline AllStored reopened(const TestDirectory& directory,
                          std::vector<std::string>* notices = nullptr) {
  AllStored stored;
  {
    MetadataDatabase store(options_for(directory));
    if (notices != nullptr) *notices = store.notices();
    stored = take_all(store);
  }
  const Inspection primary = inspect_file(directory.file(kPrimaryFile), current_version());
  const Inspection mirror = inspect_file(directory.file(kMirrorFile), current_version());
  EXPECT_TRUE(primary.sound()) << primary.damage;
  EXPECT_TRUE(mirror.sound()) << mirror.damage;
  EXPECT_EQ(primary.meta, mirror.meta);
  EXPECT_EQ(read_contents(directory.file(kPrimaryFile)),
            read_contents(directory.file(kMirrorFile)));
  return stored;
}

}  // namespace leveret::config
