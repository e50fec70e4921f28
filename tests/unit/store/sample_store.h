#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "queue/store/checks/verify.h"
#include "tests/unit/store/fake_disk.h"
#include "tests/unit/store/small_broker.h"

// Stores with something of everything, and looks into them.
namespace leveret::queue::store {

constexpr StoreId kPlain = 1;       // long: most of it in pages
constexpr StoreId kPriorities = 2;  // in pages of several levels
constexpr StoreId kShared = 3;      // all its messages are in kPlain, too
constexpr StoreId kEmptied = 4;

// Journal files, segments and a saved state of a broker that was killed.
void make_sample_store(FakeDisk& disk);

// Names of the messages by queue, as a broker gives them, sorted. The disk is as before.
using Names = std::map<StoreId, std::vector<std::string>>;
Names names_in(FakeDisk& disk);

// Starts a broker as the daemon does, and saves its state.
void start_with_spare_copies(FakeDisk& disk);

// A disk with the same files.
void copy_files(FakeDisk& from, FakeDisk& to);
Verification verified(Disk& disk);
// Flips one bit.
void flip(FakeDisk& disk, const std::string& name, std::uint64_t offset);
std::vector<std::string> store_files(FakeDisk& disk);
std::uint64_t file_size(FakeDisk& disk, const std::string& name);

}  // namespace leveret::queue::store
