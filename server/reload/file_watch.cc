#include "server/reload/file_watch.h"

#include <array>
#include <filesystem>
#include <fmt/format.h>
#include <optional>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

#include "config/rabbitmq/rabbitmq_conf.h"
#include "config/yaml/included_definitions.h"
#include "config/yaml/yaml_text.h"

namespace leveret::server {

FileWatch::FileWatch(std::string file)
    : file_(std::move(file)), events_(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) {}

FileWatch::~FileWatch() {
  if (events_ >= 0) ::close(events_);
}

void FileWatch::follow(const config::InputFiles& inputs) {
  inputs_ = config::paths_of(inputs);
  note_writers();
}

std::set<std::string> FileWatch::paths() const {
  std::set<std::string> all = config::rabbitmq_drop_ins(file_);
  all.insert(file_);
  all.insert(inputs_.begin(), inputs_.end());
  return all;
}

std::string FileWatch::stamp() const {
  std::string text;
  for (const std::string& path : paths()) {
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) continue;
    text += fmt::format("{} {} {}.{};", status.st_ino, status.st_size, status.st_ctim.tv_sec,
                        status.st_ctim.tv_nsec);
  }
  return text;
}

void FileWatch::note_writers() {
  if (events_ < 0) return;
  for (const std::string& path : paths())
    ::inotify_add_watch(events_, path.c_str(), IN_MODIFY | IN_CLOSE_WRITE);
  alignas(inotify_event) std::array<char, 4096> buffer{};
  for (ssize_t size = 0; (size = ::read(events_, buffer.data(), buffer.size())) > 0;) {
    for (const char* at = buffer.data(); at < buffer.data() + size;) {
      const auto* event = reinterpret_cast<const inotify_event*>(at);
      const std::pair<int, std::string> file(event->wd, event->len > 0 ? event->name : "");
      open_files_.erase(file);
      // An editor keeps its hidden swap file open.
      if ((event->mask & IN_MODIFY) != 0 && !file.second.starts_with('.')) open_files_.insert(file);
      at += sizeof(inotify_event) + event->len;
    }
  }
}

int FileWatch::poll() {
  // Setting only a file's time looks like a write that never ends.
  constexpr int kOpenPollsMax = 60;
  std::string now = stamp();
  note_writers();
  if (now != stamp_) {
    stamp_ = std::move(now);
    return quiet_polls_ = open_polls_ = 0;
  }
  if (!open_files_.empty() && ++open_polls_ < kOpenPollsMax) return 0;
  open_files_.clear();
  return ++quiet_polls_;
}

std::string find_edited_file(const config::Configuration& configuration) {
  for (const std::string& path : config::paths_of(configuration.inputs)) {
    const auto text = configuration.inputs.find(config::text_input_key(path));
    struct stat status {};
    if (text == configuration.inputs.end() || ::stat(path.c_str(), &status) != 0 ||
        !S_ISREG(status.st_mode) ||
        status.st_ctim.tv_sec + 1 < configuration.as_read.time_ms / 1000)
      continue;
    try {
      if (config::read_text_file(path) != text->second) return path;
    } catch (const config::ConfigError&) {
      return path;
    }
  }
  return "";
}

std::string find_replaced_mount(const config::Configuration& configuration) {
  for (const std::string& path : config::paths_of(configuration.inputs)) {
    struct stat status {};
    // A pipe or a descriptor of a deleted file has no links either, but is no mount.
    if (::lstat(path.c_str(), &status) == 0 && S_ISREG(status.st_mode) && status.st_nlink == 0)
      return path;
  }
  return "";
}

config::InputFiles inputs_with_preview(const std::string& previewed, const std::string& text,
                                       const std::string& main_file,
                                       const config::InputFiles& last) {
  namespace fs = std::filesystem;
  const fs::path name = fs::path(previewed).filename();
  std::vector<fs::path> namesakes;
  std::optional<std::string> directory;
  for (const std::string& path : config::paths_of(last)) {
    if (last.contains(config::text_input_key(path))) {
      if (fs::path(path).filename() == name) namesakes.emplace_back(path);
    } else if (last.contains(config::list_input_key(path)) &&
               (fs::path(path) / "").lexically_normal().parent_path().filename() ==
                   fs::path(previewed).parent_path().filename()) {
      directory = path;
    }
  }
  if (namesakes.size() == 1) return {{config::text_input_key(namesakes.front()), text}};
  // The main file may lie in a directory that it includes.
  if (!directory || name == fs::path(main_file).filename())
    return {{config::text_input_key(main_file), text}};
  const std::string added = (fs::path(*directory) / name).string();
  return {{config::text_input_key(added), text},
          {config::list_input_key(*directory), config::list_directory(*directory, added)}};
}

}  // namespace leveret::server
