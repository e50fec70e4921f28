#include "server/runtime/net/local_socket.h"

#include <cerrno>
#include <cstddef>
#include <fcntl.h>
#include <fstream>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <system_error>
#include <unistd.h>

#include "protocol/base/assert.h"
#include "protocol/base/base64.h"

namespace leveret::server {
namespace {

std::string control_file(const std::string& data_dir) {
  return data_dir + "/control.lock";
}

std::string random_word() {
  std::string bytes(24, '\0');
  LEVERET_ASSERT(::getentropy(bytes.data(), bytes.size()) == 0);
  return encode_base64url(bytes);
}

// Identifies the user namespace of this process, outside of which its user IDs mean other users.
ino_t user_namespace() {
  struct stat status {};
  return ::stat("/proc/self/ns/user", &status) == 0 ? status.st_ino : 0;
}

// Reads the rest of the control file. Earlier releases have not written it.
bool names_broker_user(std::istream& file, uid_t user) {
  uid_t broker_user = 0;
  ino_t broker_namespace = 0;
  return file >> broker_user >> broker_namespace && broker_user == user &&
         broker_namespace == user_namespace();
}

// `attach`: bind or connect.
bool attach_to(int descriptor, const std::string& name,
               int (*attach)(int, const sockaddr*, socklen_t)) {
  sockaddr_un address{AF_UNIX, {}};
  const std::size_t size = name.copy(address.sun_path + 1, sizeof address.sun_path - 1);
  return attach(descriptor, reinterpret_cast<const sockaddr*>(&address),
                static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + size)) == 0;
}

[[noreturn]] void give_up_socket(int descriptor, int error, const std::string& what) {
  ::close(descriptor);
  throw std::system_error(error, std::generic_category(), what);
}

}  // namespace

LocalSocket listen_locally(const std::string& data_dir, const SpaceLender& lend) {
  const std::string name = "leveret-" + random_word();
  LocalSocket local{::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0),
                    random_word()};
  if (!attach_to(local.descriptor, name, ::bind) || ::listen(local.descriptor, SOMAXCONN) != 0) {
    give_up_socket(local.descriptor, errno, "cannot listen on a local socket");
  }
  const std::string line = name + " " + local.key + " " + std::to_string(::geteuid()) + " " +
                           std::to_string(user_namespace()) + "\n";
  int error = 0;
  const auto write = [&] {
    remove_control_file(data_dir);
    const int file = ::open(control_file(data_dir).c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                            S_IRUSR | S_IWUSR);
    error = file >= 0 && ::write(file, line.data(), line.size()) >= 0 ? 0 : errno;
    ::close(file);
    return error != ENOSPC && error != EDQUOT;
  };
  if (!write() && lend) lend(write);
  if (error != 0) give_up_socket(local.descriptor, error, "cannot write " + control_file(data_dir));
  return local;
}

LocalSocket connect_locally(const std::string& data_dir) {
  const std::string path = control_file(data_dir);
  const std::string nobody = "no broker runs with the data directory " + data_dir;
  std::ifstream file(path);
  if (!file && errno == EACCES)
    throw std::runtime_error("this user may not read " + path + "; use sudo, or --url");
  std::string name;
  LocalSocket local;
  struct stat status {};
  if (!(file >> name >> local.key) || ::stat(path.c_str(), &status) != 0)
    throw std::runtime_error(nobody);
  local.descriptor = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (!attach_to(local.descriptor, name, ::connect))
    give_up_socket(local.descriptor, errno, nobody);
  // Any process can take the socket name of a broker that was killed, and would then receive
  // passwords. So the owner of the socket is checked. Some mounts show another owner for the
  // file than the broker's user, so the file also names that user.
  ucred owner{};
  socklen_t size = sizeof owner;
  if (::getsockopt(local.descriptor, SOL_SOCKET, SO_PEERCRED, &owner, &size) != 0 ||
      (owner.uid != status.st_uid && owner.uid != ::geteuid() &&
       !names_broker_user(file, owner.uid))) {
    give_up_socket(local.descriptor, EPERM, nobody);
  }
  return local;
}

void remove_control_file(const std::string& data_dir) {
  ::unlink(control_file(data_dir).c_str());
}

bool may_have_control_file(const std::string& data_dir) {
  return ::access(control_file(data_dir).c_str(), F_OK) == 0 ||
         (errno == EACCES && ::access(data_dir.c_str(), F_OK) == 0);
}

}  // namespace leveret::server
