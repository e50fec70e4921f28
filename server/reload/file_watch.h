#pragma once

#include <set>
#include <string>
#include <utility>

#include "config/yaml/input_files.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::server {

// Notices changes of the configuration's files by polling. Unlike events, that also works on
// network volumes, and when a symbolic link is swapped, as Kubernetes does. For one thread at a
// time.
class FileWatch {
 public:
  explicit FileWatch(std::string file);
  ~FileWatch();
  FileWatch(const FileWatch&) = delete;
  FileWatch& operator=(const FileWatch&) = delete;

  // Also watches the files and directories that a load has read.
  void follow(const config::InputFiles& inputs);
  // Call it once a second. Returns for how many calls the files have been unchanged and complete.
  int poll();
  bool has_changed_since_poll() const { return stamp() != stamp_; }

 private:
  std::set<std::string> paths() const;
  std::string stamp() const;
  void note_writers();

  const std::string file_;
  const int events_;  // of inotify; -1: only the quiet time tells that a file is complete
  std::set<std::string> inputs_;
  // Files that were written and not closed yet: the watch, and the name in a watched directory.
  std::set<std::pair<int, std::string>> open_files_;
  std::string stamp_;
  int quiet_polls_ = 0;
  int open_polls_ = 0;
};

// Returns a file of the configuration whose text has changed since it was read. Empty: there is
// none.
std::string find_edited_file(const config::Configuration& configuration);
// Returns a file of the configuration that is mounted by itself, and that has been replaced on the
// host. The broker can then only read its old contents. Empty: there is none.
std::string find_replaced_mount(const config::Configuration& configuration);
// Returns the inputs with which a load sees `text` in place of a file. That is the only included
// file with the name of `previewed`, a new file in the included directory with the name of its
// directory, or else the main file. `last`: the inputs of the last load.
config::InputFiles inputs_with_preview(const std::string& previewed, const std::string& text,
                                       const std::string& main_file,
                                       const config::InputFiles& last);

}  // namespace leveret::server
