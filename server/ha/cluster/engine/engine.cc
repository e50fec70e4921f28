#include "server/ha/cluster/engine.h"

#include <cstddef>

namespace leveret::cluster {

// The structs and functions of src/lib.rs. Start, State and RaftHeader must match its layout too.
namespace abi {

struct Node;
struct Entry {
  std::uint64_t term, index, size;
  bool changes_members;
};
struct Log {
  const void* context;
  std::uint64_t (*base)(const void*);
  std::uint64_t (*last)(const void*);
  void (*entry)(const void*, std::uint64_t, Entry*);
};
struct Member {
  std::uint64_t id;
  bool votes;
};
struct Sink {
  void* context;
  void (*entry)(void*, const Entry*);
  void (*message)(void*, const RaftHeader*, std::uint64_t, bool);
  std::uint64_t number, apply_up_to;
};
static_assert(sizeof(Engine::Start) == 64 && sizeof(Engine::State) == 40 &&
              sizeof(RaftHeader) == 80);

extern "C" {
Node* lr_new(const Engine::Start*, const Log*, const Member*, std::size_t);
void lr_free(Node*);
bool lr_tick(Node*);
bool lr_step(Node*, const RaftHeader*, const Entry*, std::size_t);
bool lr_propose(Node*, std::uint64_t, bool);
bool lr_ready(Node*, Sink*);
bool lr_persisted(Node*, std::uint64_t);
bool lr_applied(Node*, std::uint64_t);
bool lr_change(Node*, const Member*, bool);
bool lr_transfer(Node*, std::uint64_t);
bool lr_probe(Node*, std::uint64_t);
bool lr_offer_log(Node*, std::uint64_t);
std::uint64_t lr_matched(const Node*, std::uint64_t);
void lr_state(const Node*, Engine::State*);
}

}  // namespace abi

namespace {

using replication::Entry, replication::EntryLog;

abi::Entry head_of(const Entry& entry, std::uint64_t size) {
  return {entry.log_id.term, entry.log_id.index, size, entry.type == Entry::Type::kMembers};
}

abi::Log log_callbacks(const EntryLog& log) {
  return {&log,
          [](const void* context) { return static_cast<const EntryLog*>(context)->base().index; },
          [](const void* context) { return static_cast<const EntryLog*>(context)->last().index; },
          [](const void* context, std::uint64_t index, abi::Entry* into) {
            const EntryLog& entries = *static_cast<const EntryLog*>(context);
            *into = index == entries.base().index
                        ? abi::Entry{entries.base().term, index, 0, false}
                        : head_of(entries.at(index).entry, entries.at(index).size);
          }};
}

void require_success(bool is_valid) {
  if (!is_valid)
    throw replication::ReplicaError("internal error: the consensus engine is in an invalid state");
}

class RaftEngine final : public Engine {
 public:
  explicit RaftEngine(abi::Node* node) : node_(node, abi::lr_free) {
    require_success(node != nullptr);
  }

  void tick() override { require_success(lr_tick(node_.get())); }
  void step(const RaftMessage& message) override {
    std::vector<abi::Entry> heads;
    heads.reserve(message.entries.size());
    for (const Entry& entry : message.entries)
      heads.push_back(head_of(entry, entry.payload->size()));
    require_success(lr_step(node_.get(), &message.header, heads.data(), heads.size()));
  }
  void propose(const Entry& entry) override {
    require_success(
        lr_propose(node_.get(), entry.payload->size(), entry.type == Entry::Type::kMembers));
  }
  std::optional<Ready> ready() override {
    Ready ready;
    abi::Sink sink{&ready,
                   [](void* context, const abi::Entry* entry) {
                     static_cast<Ready*>(context)->entries.push_back({entry->term, entry->index});
                   },
                   [](void* context, const RaftHeader* header, std::uint64_t entries, bool waits) {
                     static_cast<Ready*>(context)->messages.push_back({*header, entries, waits});
                   },
                   0, 0};
    require_success(lr_ready(node_.get(), &sink));
    if (sink.number == 0) return std::nullopt;
    ready.number = sink.number;
    ready.apply_up_to = sink.apply_up_to;
    return ready;
  }
  void persisted(std::uint64_t number) override {
    require_success(lr_persisted(node_.get(), number));
  }
  void applied(std::uint64_t index) override { require_success(lr_applied(node_.get(), index)); }
  void change(const Member& member, bool removes) override {
    const abi::Member plain{member.id, member.votes};
    require_success(lr_change(node_.get(), &plain, removes));
  }
  void transfer(std::uint64_t to) override { require_success(lr_transfer(node_.get(), to)); }
  void probe(std::uint64_t id) override { require_success(lr_probe(node_.get(), id)); }
  void offer_log(std::uint64_t id) override { require_success(lr_offer_log(node_.get(), id)); }
  std::uint64_t matched(std::uint64_t id) const override { return lr_matched(node_.get(), id); }
  State state() const override {
    State now;
    lr_state(node_.get(), &now);
    return now;
  }

 private:
  const std::unique_ptr<abi::Node, void (*)(abi::Node*)> node_;
};

}  // namespace

const char* why_no_engine() {
  return nullptr;
}

std::unique_ptr<Engine> make_engine(const Engine::Start& start, const Members& members,
                                    const EntryLog& log) {
  std::vector<abi::Member> plain;
  plain.reserve(members.all.size());
  for (const Member& member : members.all) plain.push_back({member.id, member.votes});
  const abi::Log callbacks = log_callbacks(log);
  return std::make_unique<RaftEngine>(abi::lr_new(&start, &callbacks, plain.data(), plain.size()));
}

}  // namespace leveret::cluster
