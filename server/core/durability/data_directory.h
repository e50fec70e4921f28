#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

namespace leveret::server {

// The directory with everything that outlives the process, kept from other brokers as long as the
// object lives.
class DataDirectory {
 public:
  // Creates it if it is missing, for this user alone: it holds messages and hashes of passwords.
  // Throws DataDirectoryError with a sentence that names the path and the reason.
  explicit DataDirectory(std::string path) : DataDirectory(std::move(path), Purpose::kServe) {}
  // kInspect, kRepair: for a directory that is there already. Nothing is created but the lock, and
  // the format is not checked. kInspect does with a directory that cannot be written to.
  enum class Purpose : std::uint8_t { kServe, kInspect, kRepair };
  // `in_container`: mode 1777 gets no warning. The image sets it so that any user ID can run.
  DataDirectory(std::string path, Purpose purpose, bool in_container = false);
  ~DataDirectory();
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  void lock(Purpose purpose);
  void check_format();
  [[noreturn]] void fail(const std::string& reason) const;

  const std::string path_;
  int lock_ = -1;
};

class DataDirectoryError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Where data goes if nothing says so: /var/lib/leveret for root and for who may write there, else
// leveret in $XDG_DATA_HOME or ~/.local/share.
std::string default_data_directory();

}  // namespace leveret::server
