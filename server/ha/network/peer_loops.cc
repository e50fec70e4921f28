#include "server/ha/network/peer_loops.h"

#include <algorithm>
#include <utility>

#include "queue/store/disk/file_name.h"
#include "queue/store/disk/posix_disk.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/net/listener.h"
#include "server/runtime/process/log_area.h"
#include "server/runtime/process/memory.h"

namespace leveret::server {
namespace {

replication::Sizes sizes_for(queue::store::Disk& disk) {
  replication::Sizes sizes = replication::Sizes::fitting(replication::must(disk.space()).total);
  sizes.window = std::clamp(std::min(available_memory() / 32, sizes.checkpoint), 4 * sizes.entry,
                            sizes.window);
  sizes.cache = sizes.window / 4;
  return sizes;
}

std::unique_ptr<replication::ReservedDisk> with_reserve(queue::store::Disk& disk) {
  auto reserved = std::make_unique<replication::ReservedDisk>(disk, sizes_for(disk).reserve_file());
  reserved->reserve().fill();
  return reserved;
}

}  // namespace

PeerLoops::PeerLoops(const Clock& clock, const std::string& data_dir, const std::string& secret,
                     MonotonicMs tick_ms, Callbacks callbacks, bool is_node)
    : callbacks_(std::move(callbacks)),
      tick_ms_(tick_ms),
      tls_(std::make_shared<TlsContext>(SharedSecret{secret})),
      disk_(std::make_unique<backup::SnapshotDisk>(
          replication::must(queue::store::open_posix_disk(data_dir)))),
      reserved_disk_(is_node ? with_reserve(*disk_) : nullptr),
      loops_(3, clock),
      handshakes_(handshakes_loop(), tls_,
                  {[this](std::shared_ptr<OpenedLink> opened) { links_.accept(std::move(opened)); },
                   std::bind_front(&PeerLoops::takes_tunnel, this),
                   [this](const TunnelRequest& request, std::unique_ptr<Transport> link) {
                     callbacks_.links.tunnel(request.service.known().value(),
                                             tunnels_->open(std::move(link), request));
                   }}),
      // A leader may send a full window at once, which has to fit with its headers.
      links_(replica_loop(), handshakes_, identity_, 2 * sizes_for(*disk_).window,
             [this](const std::string& route, std::string_view message) {
               guarded([&] { callbacks_.links.receive(route, message); });
             }),
      relay_(relay_loop(), tls_, identity_),
      env_{is_node ? static_cast<queue::store::Disk&>(*reserved_disk_) : *disk_,
           clock,
           *log_worker_,
           *apply_worker_,
           *sync_worker_,
           *read_worker_,
           sizes_for(*disk_),
           [this](std::function<void()> task) {
             replica_loop().post([this, task = std::move(task)](Loop&) { guarded(task); });
           },
           queue::store::draw_random,
           [this](const std::string& to, const std::string& message) {
             links_.send(to, Links::Lane::kBulk, message);
           },
           [this](const std::string& what) { fail(what); },
           [this](const std::string& to, const std::string& message) {
             links_.send(to, Links::Lane::kUrgent, message);
           },
           [this](const std::string& target, const std::string& route) {
             links_.heard(target, route);
           },
           [this](const std::string& to, std::string_view head, std::string_view tail) {
             links_.send(to, Links::Lane::kBulk, head, tail);
           }} {}

PeerLoops::~PeerLoops() {
  stop();
}

std::string PeerLoops::listen(const config::PeerAddress& where) {
  const auto accept = [this](int descriptor, const config::Listener&) {
    handshakes_.accept(descriptor);
  };
  listeners_ = open_listeners(ports_loop(), accept, {{where.host, where.port}});
  for (const auto& listener : listeners_) listener->start();
  return listeners_.front()->address();
}

void PeerLoops::start() {
  if (callbacks_.tick) replica_loop().post([this](Loop&) { tick(); });
  replica_loop().start("peers");
  ports_loop().start("ports");
  handshakes_loop().start("handshakes");
  if (!reserved_disk_) return;
  relay_loop().start("relay");
  env_.post([this] { refill_reserve_later(); });
}

void PeerLoops::refill_reserve_later() {
  constexpr MonotonicMs kEveryMs = 1000;
  replica_loop().call_at(replica_loop().now() + kEveryMs, [this](Loop&) {
    env_.run(
        env_.sync_worker, [this] { reserve().fill(); }, [this] { refill_reserve_later(); });
  });
}

void PeerLoops::stop() {
  for (std::uint16_t i = 0; i <= loops_.count(); ++i) {
    loops_.at(i).stop();
    loops_.at(i).join();
  }
  loops_.note_ended();
  for (auto* worker : {&log_worker_, &apply_worker_, &sync_worker_, &read_worker_}) worker->reset();
}

// Ticks that were missed during a pause are not made up. A burst of ticks would start an election
// against a healthy leader.
void PeerLoops::tick() {
  replica_loop().call_at(replica_loop().now() + tick_ms_, [this](Loop&) { tick(); });
  guarded(callbacks_.tick);
}

bool PeerLoops::takes_tunnel(const TunnelRequest& request) const {
  replication::Identity own = *identity_.get();
  // The clients of a former member do not belong to the recovered cluster.
  own.former_ids.clear();
  return replication::admit(own, request.wanted) == replication::Admission::kAccepted &&
         callbacks_.links.takes_tunnels(request.service.known().value());
}

void PeerLoops::guarded(const std::function<void()>& task) {
  try {
    if (!failed_) task();
  } catch (const replication::ReplicaError& error) {
    fail(error.what());
  }
}

void PeerLoops::fail(const std::string& what) {
  if (!std::exchange(failed_, true)) callbacks_.failed(what);
}

// Thousands of sockets may have to be shut down, so this does not run on the consensus thread.
void PeerLoops::drop_tunnels(const replication::Target& follower) {
  handshakes_loop().post(
      [this, node = follower.node, host = links_.source_host_of(follower.text())](Loop&) {
        if (const std::size_t count = tunnels_->drop(node, host); count > 0) {
          log_of(LogArea::kCluster)
              .warn("node {} does not answer; connections closed that came through it: {}", node,
                    count);
        }
      });
}

void PeerLoops::post_to_relay(const std::function<void(Relay&)>& task) {
  relay_loop().post([this, task](Loop&) { task(relay_); });
}

void PeerLoops::call(const std::function<void()>& task) {
  bool done = false;
  call_on(replica_loop(), [&](Loop&) {
    guarded(task);
    done = !failed_;
  });
  if (!done) throw std::runtime_error("replication has failed on this node");
}

}  // namespace leveret::server
