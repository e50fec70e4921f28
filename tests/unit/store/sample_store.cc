#include "tests/unit/store/sample_store.h"

#include <algorithm>
#include <gtest/gtest.h>

#include "tests/unit/store/disk_words.h"

namespace leveret::queue::store {
namespace {

// Pages of some ten messages, journal files of some twenty.
const SmallBroker::Sizes kSizes{8 * 1024, 24 * 1024, {2 * 1024, 1024}};

config::QueueSettings priorities() {
  config::QueueSettings settings;
  settings.max_priority = 3;
  return settings;
}

void declare_all(SmallBroker& broker) {
  broker.declare(kPlain);
  broker.declare(kPriorities, priorities());
  broker.declare(kShared);
  broker.declare(kEmptied);
}

}  // namespace

void make_sample_store(FakeDisk& disk) {
  SmallBroker broker(disk, kSizes);
  declare_all(broker);
  const auto name = [](const char* prefix, int i) { return prefix + std::to_string(i); };
  for (int i = 0; i < 90; ++i) {
    const std::vector<StoreId> queues =
        i % 3 == 0 ? std::vector<StoreId>{kPlain, kShared} : std::vector<StoreId>{kPlain};
    broker.publish(name("plain", i), queues, {static_cast<std::size_t>(100 + i), 0, true});
    broker.publish(name("priority", i), {kPriorities},
                   {90, static_cast<std::uint8_t>(i % 4), true});
    if (i % 10 == 0) broker.publish(name("transient", i), {kPlain}, {50, 0, false});
    broker.publish(name("emptied", i), {kEmptied});
    broker.get(kEmptied);
    broker.ack(kEmptied);
    if (i == 70) {
      broker.page_out(kPlain);
      broker.page_out(kPriorities);
      broker.save_state();
    }
  }
  // Settled behind the state: some of them in pages.
  for (int i = 0; i < 25; ++i) {
    broker.get(kPlain);
    broker.get(kPriorities);
  }
  broker.ack(kPlain);
  broker.ack(kPriorities);
  disk.kill();
}

void copy_files(FakeDisk& from, FakeDisk& to) {
  for (const std::string& name : store_files(from)) to.put(name, content(from, name));
}

Names names_in(FakeDisk& disk) {
  FakeDisk copy;
  copy_files(disk, copy);
  SmallBroker broker(copy, kSizes);
  declare_all(broker);
  Names names;
  for (StoreId id : {kPlain, kPriorities, kShared, kEmptied}) {
    for (const std::string& name : broker.drain(id)) {
      names[id].push_back(name.substr(0, name.find(' ')));
    }
    std::sort(names[id].begin(), names[id].end());
  }
  return names;
}

void start_with_spare_copies(FakeDisk& disk) {
  SmallBroker::Sizes sizes = kSizes;
  sizes.use_spare_copies = true;
  SmallBroker broker(disk, sizes);
  declare_all(broker);
  broker.save_state();
}

Verification verified(Disk& disk) {
  auto result = verify(disk, nullptr);
  EXPECT_TRUE(result);
  return std::move(*result);
}

void flip(FakeDisk& disk, const std::string& name, std::uint64_t offset) {
  std::string bytes = content(disk, name);
  bytes[offset] = static_cast<char>(bytes[offset] ^ (1 << offset % 8));
  disk.put(name, bytes);
}

std::vector<std::string> store_files(FakeDisk& disk) {
  return *disk.list();
}

std::uint64_t file_size(FakeDisk& disk, const std::string& name) {
  return content(disk, name).size();
}

}  // namespace leveret::queue::store
