#include "server/runtime/net/inherited_listeners.h"

#include <cstdlib>
#include <fcntl.h>
#include <map>
#include <sstream>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include "protocol/base/mutex.h"

namespace leveret::server {

namespace {

struct InheritedListeners {
  InheritedListeners() {
    const char* list = std::getenv(kListenersVariable);
    std::istringstream numbers(list == nullptr ? "" : list);
    for (int descriptor = -1; numbers >> descriptor; numbers.ignore()) {
      int listens = 0;
      socklen_t flag_size = sizeof listens;
      boost::asio::ip::tcp::endpoint endpoint;
      auto size = static_cast<socklen_t>(endpoint.capacity());
      ::getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &listens, &flag_size);
      if (listens == 0 || ::getsockname(descriptor, endpoint.data(), &size) != 0) continue;
      ::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
      descriptors[endpoint] = descriptor;
    }
  }

  Mutex mutex;
  std::map<boost::asio::ip::tcp::endpoint, int> descriptors LV_GUARDED_BY(mutex);
};

InheritedListeners& inherited_listeners() {
  static InheritedListeners all;
  return all;
}

}  // namespace

int take_inherited_listener(const boost::asio::ip::tcp::endpoint& endpoint) {
  InheritedListeners& all = inherited_listeners();
  const Lock lock(all.mutex);
  const auto found = all.descriptors.extract(endpoint);
  return found ? found.mapped() : -1;
}

bool has_inherited_listeners() {
  InheritedListeners& all = inherited_listeners();
  const Lock lock(all.mutex);
  return !all.descriptors.empty();
}

void close_inherited_listeners() {
  InheritedListeners& all = inherited_listeners();
  const Lock lock(all.mutex);
  for (const auto& [endpoint, descriptor] : all.descriptors) ::close(descriptor);
  all.descriptors.clear();
}

}  // namespace leveret::server
