#include "fake_disk.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>
#include <mutex>
#include <utility>

namespace leveret::queue::store {
namespace {

using Operation = FakeDisk::Operation;

constexpr std::uint64_t kDefaultCapacity = std::uint64_t{1} << 40;

struct Node {
  FakeInode inode;
  std::uint64_t open_files = 0;
};
using NodeRef = std::shared_ptr<Node>;
using Names = std::map<std::string, NodeRef>;

// A change of names that is not durable yet.
struct NameChange {
  std::uint64_t serial = 0;
  std::string from;  // renamed or removed; empty: created
  std::string to;    // renamed or created; empty: removed
  NodeRef node;      // created

  void apply(Names* names) const {
    NodeRef moved = node;
    if (!from.empty()) {
      moved = names->at(from);
      names->erase(from);
    }
    if (!to.empty()) (*names)[to] = moved;
  }
};

}  // namespace

struct FakeDisk::State {
  explicit State(std::uint64_t seed) : random(seed) {}

  // REQUIRES: all of them hold `mutex`.

  // 0, or errno of the operation, which does nothing then.
  int begin(Operation operation, bool change);
  // Behind the effects of a change; of a sync, before them. Throws if power is cut here.
  void end();
  std::uint64_t used() const;
  std::uint64_t room() const { return capacity - std::min(capacity, used()); }
  Node* find(const std::string& name);
  // Its serial; the next one to be given out if everything is synced.
  std::uint64_t oldest_unsynced() const;
  void forget_open_files();

  mutable std::mutex mutex;
  Random random;
  Names names;
  Names durable_names;
  std::vector<NameChange> name_changes;
  std::vector<std::weak_ptr<Node>> nodes;  // all that may take space
  std::uint64_t boots = 0;                 // files opened before the last crash or kill are dead
  std::uint64_t serial = 0;                // of the last change
  std::uint64_t capacity = kDefaultCapacity;
  bool copies_on_write = false;
  unsigned refusals = 0;  // percent
  std::vector<Fault> faults;
  std::uint64_t cut_in = 0;  // changes until power is cut; 0: it is not
  bool cut_now = false;      // in this operation
  bool off = false;
  std::optional<Place> misdirected;
  std::uint64_t short_bytes = 0;  // of the fault that begin() reported
  std::array<std::uint64_t, kOperations> counts{};
  std::uint64_t changes = 0;
  std::uint64_t bytes_written = 0;
  std::uint64_t bytes_read = 0;
};

int FakeDisk::State::begin(Operation operation, bool change) {
  if (off) return EIO;
  ++counts[static_cast<std::size_t>(operation)];
  if (change) {
    ++changes;
    ++serial;
    cut_now = cut_in == 1;
    if (cut_in > 0) --cut_in;
  }
  int code = 0;
  for (Fault& fault : faults) {
    if (fault.operation != operation) continue;
    if (fault.nth > 1) {
      --fault.nth;
      continue;
    }
    if (fault.nth == 0) continue;
    code = fault.code;
    short_bytes = fault.short_bytes;
    if (!fault.lasting) fault.nth = 0;
  }
  if (code == 0 && change && refusals > 0 && chance(random, refusals)) {
    code = ENOSPC;
    short_bytes = chance(random, 50) ? below(random, 1000) : 0;
  }
  return code;
}

void FakeDisk::State::end() {
  if (!std::exchange(cut_now, false)) return;
  off = true;
  throw PowerCut{};
}

std::uint64_t FakeDisk::State::used() const {
  std::uint64_t sum = 0;
  for (const auto& [name, node] : names) sum += node->inode.seen().size();
  for (const auto& weak : nodes) {
    const NodeRef node = weak.lock();
    if (!node || node->open_files == 0) continue;
    const bool named = std::any_of(names.begin(), names.end(),
                                   [&](const auto& entry) { return entry.second == node; });
    if (!named) sum += node->inode.seen().size();
  }
  return sum;
}

Node* FakeDisk::State::find(const std::string& name) {
  const auto at = names.find(name);
  return at == names.end() ? nullptr : at->second.get();
}

std::uint64_t FakeDisk::State::oldest_unsynced() const {
  std::uint64_t oldest = serial + 1;
  if (!name_changes.empty()) oldest = std::min(oldest, name_changes.front().serial);
  for (const auto& weak : nodes) {
    const NodeRef node = weak.lock();
    if (node && !node->inode.synced()) oldest = std::min(oldest, node->inode.oldest_unsynced());
  }
  return oldest;
}

void FakeDisk::State::forget_open_files() {
  ++boots;
  cut_in = 0;
  cut_now = false;
  off = false;
  for (const auto& weak : nodes) {
    if (const NodeRef node = weak.lock()) node->open_files = 0;
  }
}

class FakeDisk::OpenFile final : public File {
 public:
  OpenFile(std::shared_ptr<State> state, NodeRef node, std::string name, bool writable)
      : state_(std::move(state)),
        node_(std::move(node)),
        name_(std::move(name)),
        writable_(writable),
        boot_(state_->boots) {
    ++node_->open_files;
  }
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;
  ~OpenFile() override {
    const std::lock_guard lock(state_->mutex);
    if (alive()) --node_->open_files;
  }

  DiskFailure write_at(std::uint64_t offset, std::span<const iovec> parts) override {
    const std::lock_guard lock(state_->mutex);
    std::string data;
    for (const iovec& part : parts) data.append(static_cast<char*>(part.iov_base), part.iov_len);
    if (data.empty()) return std::nullopt;
    if (!alive()) return disk_error("write", name_, EIO);
    if (!writable_) return disk_error("write", name_, EBADF);
    int code = state_->begin(Operation::kWrite, true);
    if (state_->off) return disk_error("write", name_, code);
    if (code != 0) data.resize(std::min(data.size(), std::exchange(state_->short_bytes, 0)));
    // Room for what lies beyond the end, holes too.
    const std::uint64_t end_max = inode().seen().size() + state_->room();
    if (offset + data.size() > end_max) {
      data.resize(end_max > offset ? end_max - offset : 0);
      code = code != 0 ? code : ENOSPC;
    }
    if (state_->copies_on_write && data.size() > state_->room()) {
      data.resize(state_->room());
      code = code != 0 ? code : ENOSPC;
    }
    put(offset, data);
    state_->end();
    if (code != 0) return disk_error("write", name_, code);
    return std::nullopt;
  }

  DiskResult<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    const std::lock_guard lock(state_->mutex);
    if (!alive()) return disk_error("read", name_, EIO);
    if (const int code = state_->begin(Operation::kRead, false)) {
      return disk_error("read", name_, code);
    }
    const std::string& seen = inode().seen();
    if (offset >= seen.size()) return std::size_t{0};
    const std::size_t size = std::min<std::uint64_t>(into.size(), seen.size() - offset);
    if (size > 0) std::memcpy(into.data(), seen.data() + offset, size);
    state_->bytes_read += size;
    return size;
  }

  DiskFailure sync() override {
    const std::lock_guard lock(state_->mutex);
    if (!alive()) return disk_error("sync", name_, EIO);
    const int code = state_->begin(Operation::kSync, true);
    if (state_->off) return disk_error("sync", name_, code);
    state_->end();
    if (code != 0) {
      inode().lose(state_->random);
      return disk_error("sync", name_, code);
    }
    inode().sync();
    return std::nullopt;
  }

  DiskFailure allocate(std::uint64_t size) override {
    const std::lock_guard lock(state_->mutex);
    if (!alive()) return disk_error("allocate", name_, EIO);
    if (size == 0) return std::nullopt;
    if (!writable_) return disk_error("allocate", name_, EBADF);
    int code = state_->begin(Operation::kAllocate, true);
    if (state_->off) return disk_error("allocate", name_, code);
    const std::uint64_t old_size = inode().seen().size();
    if (code == 0 && size > old_size && size - old_size > state_->room()) code = ENOSPC;
    if (code == 0) inode().resize(state_->serial, std::max(size, old_size));
    state_->end();
    if (code != 0) return disk_error("allocate", name_, code);
    return std::nullopt;
  }

  DiskFailure truncate(std::uint64_t size) override {
    const std::lock_guard lock(state_->mutex);
    if (!alive()) return disk_error("truncate", name_, EIO);
    if (!writable_) return disk_error("truncate", name_, EINVAL);
    const int code = state_->begin(Operation::kTruncate, true);
    if (state_->off) return disk_error("truncate", name_, code);
    if (code == 0) inode().resize(state_->serial, size);
    state_->end();
    if (code != 0) return disk_error("truncate", name_, code);
    return std::nullopt;
  }

  DiskResult<std::uint64_t> size() override {
    const std::lock_guard lock(state_->mutex);
    if (!alive() || state_->off) return disk_error("measure", name_, EIO);
    return std::uint64_t{inode().seen().size()};
  }

 private:
  bool alive() const { return boot_ == state_->boots; }
  FakeInode& inode() const { return node_->inode; }

  void put(std::uint64_t offset, std::string_view data) {
    state_->bytes_written += data.size();
    if (!state_->misdirected) {
      inode().write(state_->serial, offset, data);
      return;
    }
    inode().write_seen_only(state_->serial, offset, data);
    const Place place = *std::exchange(state_->misdirected, std::nullopt);
    if (Node* hit = state_->find(place.name)) hit->inode.damage(place.offset, data);
  }

  const std::shared_ptr<State> state_;
  const NodeRef node_;
  const std::string name_;
  const bool writable_;
  const std::uint64_t boot_;
};

FakeDisk::FakeDisk(std::uint64_t seed) : state_(std::make_shared<State>(seed)) {}
FakeDisk::~FakeDisk() = default;

DiskResult<std::unique_ptr<File>> FakeDisk::open(const std::string& name, OpenMode mode) {
  const std::lock_guard lock(state_->mutex);
  const bool create = mode == OpenMode::kCreate;
  const char* action = create ? "create" : "open";
  int code = state_->begin(Operation::kOpen, create);
  if (state_->off) return disk_error(action, name, code);
  const auto at = state_->names.find(name);
  NodeRef node = at == state_->names.end() ? nullptr : at->second;
  if (code == 0 && create && node) code = EEXIST;
  if (code == 0 && !create && !node) code = ENOENT;
  if (code == 0 && create) {
    node = std::make_shared<Node>();
    std::erase_if(state_->nodes, [](const auto& weak) { return weak.expired(); });
    state_->nodes.push_back(node);
    state_->name_changes.push_back({state_->serial, "", name, node});
    state_->name_changes.back().apply(&state_->names);
  }
  state_->end();
  if (code != 0) return disk_error(action, name, code);
  return std::unique_ptr<File>(
      std::make_unique<OpenFile>(state_, std::move(node), name, mode != OpenMode::kRead));
}

DiskFailure FakeDisk::rename(const std::string& from, const std::string& to) {
  const std::lock_guard lock(state_->mutex);
  int code = state_->begin(Operation::kRename, true);
  if (!state_->off) {
    if (code == 0 && state_->find(from) == nullptr) code = ENOENT;
    if (code == 0 && from != to) {
      state_->name_changes.push_back({state_->serial, from, to, nullptr});
      state_->name_changes.back().apply(&state_->names);
    }
    state_->end();
  }
  if (code != 0) return disk_error("rename", from + " to " + to, code);
  return std::nullopt;
}

DiskFailure FakeDisk::remove(const std::string& name) {
  const std::lock_guard lock(state_->mutex);
  int code = state_->begin(Operation::kRemove, true);
  if (!state_->off) {
    if (code == 0 && state_->find(name) == nullptr) code = ENOENT;
    if (code == 0) {
      state_->name_changes.push_back({state_->serial, name, "", nullptr});
      state_->name_changes.back().apply(&state_->names);
    }
    state_->end();
  }
  if (code != 0) return disk_error("remove", name, code);
  return std::nullopt;
}

DiskFailure FakeDisk::sync_directory() {
  const std::lock_guard lock(state_->mutex);
  const int code = state_->begin(Operation::kSyncDirectory, true);
  if (!state_->off) state_->end();
  if (code != 0) return disk_error("sync", "directory", code);
  state_->durable_names = state_->names;
  state_->name_changes.clear();
  return std::nullopt;
}

DiskResult<std::vector<std::string>> FakeDisk::list() {
  const std::lock_guard lock(state_->mutex);
  if (const int code = state_->begin(Operation::kList, false)) {
    return disk_error("list", "directory", code);
  }
  std::vector<std::string> all;
  for (const auto& [name, node] : state_->names) all.push_back(name);
  return all;
}

DiskResult<Disk::Space> FakeDisk::space() {
  const std::lock_guard lock(state_->mutex);
  if (state_->off) return disk_error("measure", "directory", EIO);
  return Space{state_->room(), state_->capacity};
}

void FakeDisk::crash(Random& random, CrashOptions options) {
  const std::lock_guard lock(state_->mutex);
  State& state = *state_;
  // As many unsynced sectors survive as the writeback happened to reach: from none to all.
  const auto percent = static_cast<unsigned>(below(random, 5) * 25);
  std::uint64_t cut = 0;
  switch (options.unsynced) {
    case Unsynced::kFirstFew: {
      const std::uint64_t oldest = state.oldest_unsynced();
      cut = oldest - 1 + below(random, state.serial + 3 - oldest);
      break;
    }
    case Unsynced::kEverything:
      cut = UINT64_MAX;
      break;
    case Unsynced::kRandom:
    case Unsynced::kNothing:
      break;
  }
  const bool reorder = options.unsynced == Unsynced::kRandom;
  std::size_t names_kept = chance(random, percent) ? state.name_changes.size()
                                                   : below(random, state.name_changes.size() + 1);
  if (!reorder) {
    names_kept = static_cast<std::size_t>(
        std::count_if(state.name_changes.begin(), state.name_changes.end(),
                      [&](const NameChange& change) { return change.serial <= cut; }));
  }
  // In the order of creation, so that a seed replays.
  for (const auto& weak : state.nodes) {
    const NodeRef node = weak.lock();
    if (!node) continue;
    if (reorder) {
      node->inode.keep_some(random, percent, options.torn);
    } else {
      node->inode.keep_until(random, cut, options.torn);
    }
  }
  for (std::size_t i = 0; i < names_kept; ++i) state.name_changes[i].apply(&state.durable_names);
  state.name_changes.clear();
  state.names = state.durable_names;
  state.forget_open_files();
}

void FakeDisk::kill() {
  const std::lock_guard lock(state_->mutex);
  state_->forget_open_files();
}

void FakeDisk::crash_after(std::uint64_t changes) {
  const std::lock_guard lock(state_->mutex);
  state_->cut_in = changes;
}

void FakeDisk::fail(const Fault& fault) {
  const std::lock_guard lock(state_->mutex);
  state_->faults.push_back(fault);
}

void FakeDisk::clear_faults() {
  const std::lock_guard lock(state_->mutex);
  state_->faults.clear();
  state_->refusals = 0;
}

void FakeDisk::set_copies_on_write(bool copies) {
  const std::lock_guard lock(state_->mutex);
  state_->copies_on_write = copies;
}

void FakeDisk::set_refusals(unsigned percent) {
  const std::lock_guard lock(state_->mutex);
  state_->refusals = percent;
}

bool FakeDisk::copies_on_write() {
  const std::lock_guard lock(state_->mutex);
  return state_->copies_on_write;
}

void FakeDisk::set_capacity(std::uint64_t bytes) {
  const std::lock_guard lock(state_->mutex);
  state_->capacity = bytes;
}

void FakeDisk::misdirect_next_write(const std::string& to, std::uint64_t offset) {
  const std::lock_guard lock(state_->mutex);
  state_->misdirected = Place{to, offset};
}

void FakeDisk::drop_caches() {
  const std::lock_guard lock(state_->mutex);
  for (const auto& weak : state_->nodes) {
    if (const NodeRef node = weak.lock()) node->inode.drop_cache();
  }
}

std::optional<FakeDisk::Place> FakeDisk::flip_bit(Random& random, const std::string& name) {
  const std::lock_guard lock(state_->mutex);
  std::uint64_t total = 0;
  for (const auto& [each, node] : state_->names) {
    if (name.empty() || each == name) total += node->inode.seen().size();
  }
  if (total == 0) return std::nullopt;
  std::uint64_t offset = below(random, total);
  for (const auto& [each, node] : state_->names) {
    if (!name.empty() && each != name) continue;
    FakeInode& inode = node->inode;
    if (offset >= inode.seen().size()) {
      offset -= inode.seen().size();
      continue;
    }
    const auto flipped = static_cast<char>(inode.seen()[offset] ^ (1 << below(random, 8)));
    inode.write(++state_->serial, offset, {&flipped, 1});
    inode.sync();
    return Place{each, offset};
  }
  return std::nullopt;
}

void FakeDisk::zero_tail(const std::string& name, std::uint64_t bytes) {
  const std::lock_guard lock(state_->mutex);
  FakeInode& inode = state_->names.at(name)->inode;
  const std::uint64_t count = std::min<std::uint64_t>(bytes, inode.seen().size());
  inode.write(++state_->serial, inode.seen().size() - count, std::string(count, '\0'));
  inode.sync();
}

void FakeDisk::cut_tail(const std::string& name, std::uint64_t bytes) {
  const std::lock_guard lock(state_->mutex);
  FakeInode& inode = state_->names.at(name)->inode;
  inode.resize(++state_->serial,
               inode.seen().size() - std::min<std::uint64_t>(bytes, inode.seen().size()));
  inode.sync();
}

void FakeDisk::put(const std::string& name, std::string_view content) {
  const std::lock_guard lock(state_->mutex);
  const auto node = std::make_shared<Node>();
  node->inode.write(++state_->serial, 0, content);
  node->inode.sync();
  state_->nodes.push_back(node);
  state_->names[name] = node;
  state_->durable_names[name] = node;
}

std::optional<std::string> FakeDisk::durable(const std::string& name) const {
  const std::lock_guard lock(state_->mutex);
  const auto at = state_->durable_names.find(name);
  if (at == state_->durable_names.end()) return std::nullopt;
  return at->second->inode.durable();
}

std::uint64_t FakeDisk::count(Operation operation) const {
  const std::lock_guard lock(state_->mutex);
  return state_->counts[static_cast<std::size_t>(operation)];
}

std::uint64_t FakeDisk::changes() const {
  const std::lock_guard lock(state_->mutex);
  return state_->changes;
}

std::uint64_t FakeDisk::bytes_written() const {
  const std::lock_guard lock(state_->mutex);
  return state_->bytes_written;
}

std::uint64_t FakeDisk::bytes_read() const {
  const std::lock_guard lock(state_->mutex);
  return state_->bytes_read;
}

std::uint64_t FakeDisk::bytes_used() const {
  const std::lock_guard lock(state_->mutex);
  return state_->used();
}

}  // namespace leveret::queue::store
